// Package iceberg appends the change log to an Apache Iceberg table in object storage, for use in a data lake. Package
// agent runs it, and the shadow supplies the data files.
//
// The layout is that of Iceberg's Hadoop catalog: metadata/vN.metadata.json holds each version, and version-hint.text
// names the latest. A version is created only if it does not exist yet, and records the LSN of its last change. Each
// change is therefore appended exactly once, even across crashes.
package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
)

// Store is the object storage location of the table.
type Store interface {
	Put(ctx context.Context, name, file string) error
	Read(ctx context.Context, name string) (io.ReadCloser, string, error)
	Swap(ctx context.Context, name string, content []byte, tag string) (now string, ok bool, err error)
	Delete(ctx context.Context, name string) error
	List(ctx context.Context) ([]string, error)
	String() string
}

// Options configures a Table.
type Options struct {
	Store    Store
	Interval time.Duration
	Dir      string        // for temporary files
	System   func() string // the primary's system identifier; empty while unknown
	// Changes writes the transactions after from.Last, from.At and from.Stream to a file. Rows is 0 if there are none.
	Changes func(ctx context.Context, from change.Range, file string) (change.Range, error)
	// Has reports whether the change log contains the last commit of earlier changes.
	Has func(ctx context.Context, last change.Range) (bool, error)
	Log *slog.Logger
}

// Table is the Iceberg table. Only one goroutine may append.
type Table struct {
	Options
	version int       // last seen metadata version; 0 = none
	hinted  int       // the version that version-hint.text names
	state   *metadata // nil until read
	problem atomic.Pointer[error]
}

const keptSnapshots = 50

// New returns a Table without accessing the storage.
func New(o Options) *Table { return &Table{Options: o} }

// Problem returns the error of the last append, if any.
func (t *Table) Problem() error {
	if err := t.problem.Load(); err != nil {
		return *err
	}
	return nil
}

// Run appends periodically until ctx ends. Storage failures do not affect the rest of the agent.
func (t *Table) Run(ctx context.Context) {
	for again := true; again; again = pace.Sleep(ctx, t.Interval) {
		err := t.Append(ctx)
		if ctx.Err() != nil {
			return
		}
		t.problem.Store(&err)
		if err != nil {
			t.Log.Warn("could not append changes to the Iceberg table; retrying", "place", t.Store.String(), "error", err)
		}
	}
}

// Append appends all new changes from the change log.
func (t *Table) Append(ctx context.Context) error {
	system := t.System()
	if system == "" {
		return nil // nothing was captured yet
	}
	for {
		more, err := t.append(ctx, system)
		if err != nil {
			t.state = nil // the write may have succeeded anyway
		}
		if err != nil || !more {
			return err
		}
	}
}

func (t *Table) append(ctx context.Context, system string) (more bool, err error) {
	if err := t.refresh(ctx, system); err != nil {
		return false, err
	}
	last, err := t.state.last()
	if err != nil && t.version > 0 {
		return false, errors.New("the location contains a table that the agent did not create")
	}

	file := filepath.Join(t.Dir, "changes.parquet")
	defer os.Remove(file)
	c, err := t.Changes(ctx, last, file)
	if err != nil || c.Rows == 0 {
		return false, err
	}

	s, err := t.add(ctx, file, &c)
	if err != nil {
		return false, err
	}
	if c.Broken {
		t.Log.Warn("the Iceberg table may lack changes: they were not captured, or expired from the change log before they were "+
			"appended", "after", last.Last.String(), "before", c.First.String())
		s.Summary[brokenSummary] = last.Last.String()
	}

	next, expired := t.state.withSnapshot(s, &c)
	b, err := json.Marshal(next)
	if err != nil {
		return false, err
	}

	_, ok, err := t.Store.Swap(ctx, stateName(t.version+1), b, "")
	if err != nil {
		return false, err
	}
	if !ok {
		return false, errors.New("another agent has appended at the same time")
	}
	t.state, t.version = next, t.version+1
	if err := t.hint(ctx); err != nil {
		return false, err
	}
	return true, t.expire(ctx, expired)
}

// brokenSummary is the snapshot summary key for the LSN after which changes may be missing.
const brokenSummary = "changes-missing-after"

func stateName(version int) string { return fmt.Sprintf("metadata/v%d.metadata.json", version) }

const hintName = "metadata/version-hint.text"

// refresh reads the table's latest metadata, which another agent may have written.
func (t *Table) refresh(ctx context.Context, system string) error {
	if t.state == nil {
		b, err := t.read(ctx, hintName)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		t.hinted, _ = strconv.Atoi(strings.TrimSpace(string(b)))
		t.version, t.state = max(t.hinted-1, 0), newMetadata(strings.TrimSuffix(t.Store.String(), "/"), system)
	}

	for {
		b, err := t.read(ctx, stateName(t.version+1))
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		var m metadata
		if err == nil {
			err = json.Unmarshal(b, &m)
		}
		if err != nil {
			return fmt.Errorf("read the table's state: %w", err)
		}
		t.version, t.state = t.version+1, &m
	}

	if t.version < t.hinted {
		return fmt.Errorf("%s is missing: the table is damaged", stateName(t.hinted))
	}
	if t.state.Properties[systemProperty] != system {
		if err := t.adopt(ctx, system); err != nil {
			return err
		}
	}
	return t.hint(ctx)
}

// adopt continues the table under a new system identifier, as after pg_upgrade, if the change log has its last commit.
func (t *Table) adopt(ctx context.Context, system string) error {
	if last, err := t.state.last(); err == nil {
		if has, err := t.Has(ctx, last); err != nil {
			return err
		} else if has {
			t.state.Properties[systemProperty] = system
			return nil
		}
	}
	return errors.New("the table has the changes of another primary: set another storage.iceberg")
}

// hint writes the latest version to version-hint.text.
func (t *Table) hint(ctx context.Context) error {
	if t.hinted == t.version {
		return nil
	}
	file := filepath.Join(t.Dir, "version-hint.text")
	defer os.Remove(file)
	if err := os.WriteFile(file, []byte(strconv.Itoa(t.version)), 0o600); err != nil {
		return err
	}
	if err := t.Store.Put(ctx, hintName, file); err != nil {
		return err
	}
	t.hinted = t.version
	return nil
}

func (t *Table) read(ctx context.Context, name string) ([]byte, error) {
	r, _, err := t.Store.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// DataFiles lists, in LSN order, the data files that can contain changes between two commits.
func (t *Table) DataFiles(ctx context.Context, first, last history.LSN) (files []string, err error) {
	names, err := t.Store.List(ctx)
	slices.Sort(names)
	var previous uint64
	for _, name := range names {
		var begins uint64
		if _, err := fmt.Sscanf(name, "data/%16x-", &begins); err != nil || begins > uint64(last) {
			continue
		}
		if begins <= uint64(first) && begins > previous { // a failed append can leave a second file with the same start
			files = nil
		}
		files, previous = append(files, name), begins
	}
	return files, err
}
