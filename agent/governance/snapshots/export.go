package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// Trail is the audit log.
type Trail interface {
	ClusterID() string
	// All returns every request, ordered by ID, and the whole audit log.
	All(ctx context.Context) ([]state.Request, []state.AuditEntry, error)
	// Attest records an export's manifest and returns the log up to that entry. log is the result of All.
	Attest(ctx context.Context, c state.Attest, log []state.AuditEntry) ([]state.AuditEntry, error)
}

// unfinishedPrefix is the name prefix of directories in which exports are being written.
const unfinishedPrefix = ".unfinished-"

// Snapshot exports the snapshot created by r to a new directory. It calls each for every table written, and finally for
// the directory.
func (k *Keeper) Snapshot(
	ctx context.Context, trail Trail, by string, r state.Request, folder string, each func(Line) error,
) error {
	return k.o.Sparing(ctx, func(ctx context.Context) error { return k.snapshot(ctx, trail, by, r, folder, each) })
}

func (k *Keeper) snapshot(
	ctx context.Context, trail Trail, by string, r state.Request, folder string, each func(Line) error,
) error {
	plan, at, err := PlanOf(r)
	if err != nil {
		return err
	}
	s, err := k.o.Source(plan.Source.Database)
	if err != nil {
		return err
	}
	held, err := k.checkedRecord(r, plan)
	if err != nil {
		return err
	}
	m := &evidence.Manifest{Kind: evidence.KindSnapshot, Snapshot: &evidence.Snapshot{Name: r.Target.Name, Request: r.ID,
		Source: plan.Source, Tables: held.Tables, Excluded: plan.Excluded}}
	if m.Snapshot.Gaps, err = gapsOf(ctx, s); err != nil {
		return err
	}
	all, log, err := trail.All(ctx)
	if err != nil {
		return err
	}
	requests := slices.DeleteFunc(all, func(o state.Request) bool { return o.ID != r.ID && o.ID != r.Policy })
	m.Audit.Entries = provenEntries(log, requests)
	total := int64(0)
	return k.export(folder, func(dir string) error {
		w, err := newWriter(dir)
		if err != nil {
			return err
		}
		defer w.close()
		m.Versions = w.versions
		for i, p := range plan.Tables {
			t := &held.Tables[i]
			if err := w.table(ctx, s, p, at, t, &held); err != nil {
				return err
			}
			total += t.Rows
			if err := each(Line{t.Schema + "." + t.Name, "written", t.Rows, t.Folder}); err != nil {
				return err
			}
		}
		schema, err := s.Schema(ctx)
		if err == nil {
			err = durable.WriteFile(filepath.Join(dir, "schema.sql"), []byte(schema), 0o600)
		}
		return err
	}, func(dir string) error { return k.seal(ctx, trail, by, dir, m, requests, log) }, func(path string) error {
		return each(Line{"", "signed", total, path})
	})
}

// maxProvenExports is the number of earlier exports for which a snapshot export proves that the audit log extends their
// checkpoints.
const maxProvenExports = 100

// provenEntries selects the audit entries of a snapshot's request and of recent exports. An export's entry is the last
// one of its checkpoint, so its proof shows whether the log extends that checkpoint. If a policy approved the snapshot,
// the policy's request is first in requests, and all entries from its activation to the claim are included.
func provenEntries(log []state.AuditEntry, requests []state.Request) (seqs []uint64) {
	first, last, exports := uint64(1), uint64(0), 0
	if len(requests) > 1 {
		first, last = evidence.PolicyEntryRange(log, requests[0].ID, requests[1].ID)
	}
	about := func(e state.AuditEntry) bool {
		return first <= e.Seq && e.Seq <= last ||
			!exported(e) && slices.ContainsFunc(requests, func(r state.Request) bool { return r.ID == e.Request })
	}
	for _, e := range slices.Backward(log) {
		if exported(e) {
			exports++
		}
		if about(e) || exported(e) && exports <= maxProvenExports {
			seqs = append(seqs, e.Seq)
		}
	}
	slices.Reverse(seqs)
	return seqs
}

// Trail exports the audit log and all requests to a new directory.
func (k *Keeper) Trail(ctx context.Context, trail Trail, by, folder string, each func(Line) error) error {
	return k.o.Sparing(ctx, func(ctx context.Context) error { return k.trail(ctx, trail, by, folder, each) })
}

func (k *Keeper) trail(ctx context.Context, trail Trail, by, folder string, each func(Line) error) error {
	requests, log, err := trail.All(ctx)
	if err != nil {
		return err
	}
	m := &evidence.Manifest{Kind: evidence.KindAudit, Versions: versions(),
		Audit: evidence.Audit{Entries: []uint64{uint64(len(log))}}}
	return k.export(folder, func(dir string) error {
		text, err := evidence.Canonical(evidence.Entries(log))
		if err == nil {
			err = durable.WriteFile(filepath.Join(dir, evidence.AuditFile), text, 0o600)
		}
		if err == nil {
			text, err = evidence.Canonical(k.o.Refusals(0))
		}
		if err == nil {
			err = durable.WriteFile(filepath.Join(dir, evidence.RefusalsFile), text, 0o600)
		}
		return err
	}, func(dir string) error { return k.seal(ctx, trail, by, dir, m, requests, log) }, func(path string) error {
		return each(Line{"", "signed", int64(len(log)), path})
	})
}

// export writes and seals a temporary directory and then renames it, so that a partial export never looks complete.
func (k *Keeper) export(folder string, write, seal, done func(dir string) error) (err error) {
	to := filepath.Join(k.o.Exports, folder)
	const longest = 200
	if folder != filepath.Base(to) || folder[0] == '.' || len(folder) > longest || strings.ContainsFunc(folder, control) {
		return sqlerr.New(sqlerr.InvalidParameterValue, "\"%s\" is not a valid directory name", folder).
			WithHint("Exports are written to %s. Give the name of a new directory there, without slashes.", k.o.Exports)
	}
	if _, err := os.Lstat(to); err == nil {
		return sqlerr.New(sqlerr.DuplicateObject, "directory \"%s\" already exists", folder).
			WithHint("Choose another name, or remove %s first.", to)
	}
	if err := os.MkdirAll(k.o.Exports, 0o700); err != nil {
		return fmt.Errorf("create the exports directory: %w", err)
	}
	dir, err := os.MkdirTemp(k.o.Exports, unfinishedPrefix)
	if err != nil {
		return fmt.Errorf("create the directory of an export: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }() // no effect after the rename
	for _, step := range []func(string) error{write, seal, syncTree} {
		if err := step(dir); err != nil {
			return err
		}
	}
	if err := durable.Rename(dir, to); err != nil {
		return fmt.Errorf("rename an export: %w", err)
	}
	return done(to)
}

func control(r rune) bool { return r < ' ' || r == 0x7f }

// syncTree syncs all files and directories under dir.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return durable.Sync(name)
	})
}

// PublicKey returns the key that verifies this agent's exports.
func (k *Keeper) PublicKey() (string, error) {
	key, err := k.key()
	if err != nil {
		return "", err
	}
	return key.Public, nil
}

func (k *Keeper) key() (*evidence.Key, error) {
	k.keyMu.Lock()
	defer k.keyMu.Unlock()
	return evidence.OpenKey(filepath.Join(k.o.Dir, "key"), "foreshadow/"+k.o.Agent)
}

func (k *Keeper) seal(
	ctx context.Context, trail Trail, by, dir string, m *evidence.Manifest, requests []state.Request,
	log []state.AuditEntry,
) error {
	key, err := k.key()
	if err != nil {
		return err
	}
	m.Audit.Cluster, m.ExportedAt = trail.ClusterID(), time.Now().UTC().Format(time.RFC3339)
	c := state.Attest{By: by, Key: key.Public}
	if m.Snapshot != nil {
		c.Request = m.Snapshot.Request
	}
	_, err = evidence.Seal(dir, m, requests, key, func(hash string) ([]state.AuditEntry, error) {
		c.Manifest = hash
		log, err := trail.Attest(ctx, c, log)
		if old := keyBefore(log, key.Public); old != "" {
			k.o.Log.Warn("exports are signed with a new key; was the old one lost?", "old", old, "new", key.Public)
		}
		return log, err
	})
	return err
}

// keyBefore returns the key that signed this agent's previous export, if it differs from the current one.
func keyBefore(log []state.AuditEntry, now string) string {
	agent, _, _ := strings.Cut(now, "+")
	for _, e := range slices.Backward(log[:max(0, len(log)-1)]) {
		_, key, signed := strings.Cut(e.Detail, " key ")
		if name, _, _ := strings.Cut(key, "+"); !signed || name != agent || !exported(e) {
			continue
		}
		if key == now {
			return ""
		}
		return key
	}
	return ""
}

func exported(e state.AuditEntry) bool {
	return e.Action == state.ExportSnapshot || e.Action == state.ExportAudit
}

func gapsOf(ctx context.Context, s Source) ([]evidence.Gap, error) {
	rows, err := readAll(ctx, s.Shadow, "SELECT coalesce(relation, ''), from_lsn, to_lsn, reason FROM gaps ORDER BY ALL")
	gaps := make([]evidence.Gap, len(rows))
	for i, r := range rows {
		from, _ := r[1].(int64)
		to, _ := r[2].(int64)
		reason, _ := r[3].(string)
		gaps[i] = evidence.Gap{Table: r[0].(string), From: history.LSN(from).String(), To: history.LSN(to).String(),
			Reason: reason}
	}
	return gaps, err
}

// versions returns the software versions to record in an export.
func versions() map[string]string {
	v := map[string]string{"foreshadow": "unknown"}
	if info, ok := debug.ReadBuildInfo(); ok {
		v["foreshadow"], v["go"] = info.Main.Version, info.GoVersion
	}
	return v
}

// writer writes tables. It uses a separate DuckDB, which is allowed to read the export's files.
type writer struct {
	dir      string
	db       *duckdb.DB
	versions map[string]string
}

func spillDir(dir string) string { return dir + ".sorting" }

func (w *writer) close() {
	w.db.Close()
	_ = os.RemoveAll(spillDir(w.dir)) // otherwise removed at the next start
}

func newWriter(dir string) (*writer, error) {
	db, err := scratch(spillDir(dir))
	if err != nil {
		return nil, err
	}
	w := &writer{dir, db, versions()}
	c, err := db.Connect()
	if err == nil {
		w.versions["duckdb"], _, err = duckdb.One[string](c, "SELECT version()")
		c.Close()
	}
	if err != nil {
		db.Close()
		return nil, err
	}
	return w, nil
}

// table writes a table's files, and fails if its rows have changed since the snapshot was created.
func (w *writer) table(
	ctx context.Context, s Source, p evidence.Planned, at history.LSN, t *evidence.Table, of *record,
) error {
	folder := filepath.Join(w.dir, filepath.FromSlash(t.Folder))
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return fmt.Errorf("create the directory of a table: %w", err)
	}
	ctx, done := s.Shadow.Reading(ctx)
	defer done()
	sql, n, err := exportQuery(ctx, s.Shadow, p, at, of.Labeled)
	if err != nil {
		return err
	}
	file := filepath.Join(folder, evidence.RowsFile)
	if _, err := s.Shadow.Write(ctx, sql, file); err != nil {
		return err
	}
	c, err := w.db.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	defer c.Within(ctx)()
	rows := hashed(rowTexts(numbered(file), n, "n"), of.Secret, "n")
	if err := c.Exec("COPY (SELECT salt FROM (" + rows + ") ORDER BY n) TO " +
		quote.Standard(filepath.Join(folder, evidence.SaltsFile)) + " (FORMAT parquet)"); err != nil {
		return err
	}
	sorted, err := c.Query(ctx, "SELECT hash FROM ("+rows+") ORDER BY hash", nil, nil)
	if err != nil {
		return err
	}
	defer sorted.Close()
	to, err := os.OpenFile(filepath.Join(folder, evidence.HashesFile), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the hashes of a table: %w", err)
	}
	count, hash, err := writeHashes(ctx, sorted, to)
	if err = errors.Join(err, to.Close()); err != nil {
		return err
	}
	if count != t.Rows || hash != t.Hash {
		return sqlerr.New(sqlerr.Internal, "table \"%s.%s\" has different rows than when the snapshot was created", t.Schema,
			t.Name).WithHint("VERIFY SNAPSHOT names all such tables.")
	}
	return nil
}
