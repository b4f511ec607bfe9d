// Package iceberg keeps the change log as an Apache Iceberg table in an object storage, for those who have a lake. It
// only appends. Package agent runs it; the files with the changes come from the shadow.
//
// The table is laid out as Iceberg's Hadoop catalog does it: metadata/vN.metadata.json are its states, and
// version-hint.text names the last one. A state is created only where there is none with its number yet, and has the
// position up to which changes are in the table. So each change is there once, whoever is killed when.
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
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"foreshadow/sql/history"
)

// Store is the place of the table.
type Store interface {
	Put(ctx context.Context, name, file string) error
	Read(ctx context.Context, name string) (io.ReadCloser, string, error)
	Swap(ctx context.Context, name string, content []byte, tag string) (now string, ok bool, err error)
	Delete(ctx context.Context, name string) error
	String() string
}

// Changes is a file with whole transactions of the change log.
type Changes struct {
	Rows        int64
	First, Last history.LSN
	From, To    time.Time // the earliest and the latest commit
	At          time.Time // when Last was committed
	Stream      string    // on what Last is a position: a timeline, as an agent counts on it
	Broken      bool      // some before First may be missing
}

// Options say what is appended where.
type Options struct {
	Store    Store
	Interval time.Duration
	Dir      string        // for a file on its way
	System   func() string // the primary's identifier, empty while it is not known
	// Changes writes the transactions after the Last of earlier changes, of which At and Stream are known too, to a file;
	// without rows there are none.
	Changes func(ctx context.Context, from Changes, file string) (Changes, error)
	// Has says whether the log has the commit with which earlier changes end.
	Has func(ctx context.Context, last Changes) (bool, error)
	Log *slog.Logger
}

// Table is the table, with one goroutine that appends.
type Table struct {
	Options
	version int       // of the state that was last seen; 0 is none
	hinted  int       // the version that version-hint.text names
	state   *metadata // nil before it was read
	problem atomic.Pointer[error]
}

// keptSnapshots is how many states of the table can be read.
const keptSnapshots = 50

// New gives the table; nothing is asked of the storage yet.
func New(o Options) *Table { return &Table{Options: o} }

// Problem is why the last attempt to append failed; nil if it did not.
func (t *Table) Problem() error {
	if p := t.problem.Load(); p != nil {
		return *p
	}
	return nil
}

// Run appends at every interval until ctx ends. A storage that fails holds nothing else up.
func (t *Table) Run(ctx context.Context) {
	for {
		err := t.Append(ctx)
		if ctx.Err() != nil {
			return
		}
		t.problem.Store(&err)
		if err != nil {
			t.Log.Warn("changes could not be appended to the Iceberg table; it is tried again", "place", t.Store.String(),
				"error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(t.Interval):
		}
	}
}

// Append brings the table up to the change log.
func (t *Table) Append(ctx context.Context) error {
	system := t.System()
	if system == "" {
		return nil // nothing was captured yet
	}
	for {
		more, err := t.append(ctx, system)
		if err != nil {
			t.state = nil // it may have been written all the same
		}
		if err != nil || !more {
			return err
		}
	}
}

func (t *Table) append(ctx context.Context, system string) (more bool, err error) {
	if err := t.look(ctx, system); err != nil {
		return false, err
	}
	last, err := t.state.last()
	if err != nil && t.version > 0 {
		return false, errors.New("the place has a table that is not the agent's")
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
		t.Log.Warn("the Iceberg table may lack changes: they were not captured, or left the agent's log before they were "+
			"appended", "after", last.Last.String(), "before", c.First.String())
		s.Summary[brokenSummary] = last.Last.String()
	}
	next, expired := t.state.follow(s, &c)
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

// brokenSummary is in the summary of a snapshot before which changes may be missing: the position that they follow.
const brokenSummary = "changes-missing-after"

func stateName(version int) string { return fmt.Sprintf("metadata/v%d.metadata.json", version) }

const hintName = "metadata/version-hint.text"

// look finds the table's last state, which another agent may have written.
func (t *Table) look(ctx context.Context, system string) error {
	if t.state == nil {
		b, err := t.read(ctx, hintName)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		t.hinted, _ = strconv.Atoi(strings.TrimSpace(string(b)))
		t.version, t.state = max(t.hinted-1, 0), created(strings.TrimSuffix(t.Store.String(), "/"), system)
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

// adopt goes on with the table of a primary that has another identifier since, as after pg_upgrade: the log of this one
// has what the table ends with.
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

// hint names the last state for readers.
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
