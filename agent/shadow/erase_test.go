package shadow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/objectstore/storetest"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func eraseItems(ctx context.Context, d *DB, s table.Selection, progress func(string)) error {
	return d.Erasing().Erase(ctx, d.Erasing().Tables(10, "public", "items"), s, table.Erased{Request: 7, Hash: "h"}, progress)
}

// secretRow selects the row of storeSecrets by its last key.
var secretRow = table.Selection{Columns: []string{"id"}, Keys: [][]string{{"9"}}}

// storeSecrets stores a row that has "SECRET" in all of its versions. Its key changes from 1 to 8 and 9, its table gets
// a new generation, and another row reuses its first key.
func storeSecrets(t *testing.T, d *DB, padding int) {
	t.Helper()
	rel, wider := items(), items()
	wider.Columns[1].Name = "text"
	wider.Columns = append(wider.Columns, change.Column{Name: "more", TypeOID: types.Text, TypMod: -1, AttNum: 4})
	load(t, d, rel, 10, row("1", "SECRET a", "1"), row("2", "other", "1"))
	put(t, d, 20, change.Change{Op: change.Update, Relation: rel, After: row("1", "SECRET"+strings.Repeat("b", padding), "2")},
		change.Change{Op: change.Update, Relation: rel, After: row("2", "other"+strings.Repeat("b", padding), "2")})
	mustSucceed(t, d.Checkpoint(t.Context()))
	put(t, d, 30, change.Change{Op: change.Update, Relation: rel, Before: row("1", "-", "-"), After: row("8", "SECRET c", "3")},
		change.Change{Op: change.Insert, Relation: rel, After: row("1", "reuse", "3")})
	put(t, d, 40, change.Change{Op: change.Update, Relation: wider, Before: row("8", "-", "-", "-"), After: row("9", "SECRET d", "4", "~")})
	put(t, d, 50, change.Change{Op: change.Delete, Relation: wider, Before: row("9", "-", "-", "-")},
		change.Change{Op: change.Update, Relation: wider, After: row("1", "reuse", "5", "~")})
}

// filesWithSecret returns the files and objects that contain "SECRET", in their bytes or after decoding.
func filesWithSecret(t *testing.T, dir string, storage *storetest.Server) (names []string) {
	t.Helper()
	files := map[string][]byte{}
	mustSucceed(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[path], err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the shadow is running
			delete(files, path)
			return nil
		}
		return err
	}))
	if storage != nil {
		storage.Objects(func(objects map[string][]byte) {
			for name, content := range objects {
				files["s3:"+name] = content
			}
		})
	}

	db, err := duckdb.Open(":memory:", nil)
	mustSucceed(t, err)
	defer db.Close()
	c, err := db.Connect()
	mustSucceed(t, err)
	defer c.Close()
	for name, content := range files {
		var sources []string
		file := filepath.Join(t.TempDir(), "copy")
		mustSucceed(t, os.WriteFile(file, content, 0o600))
		if strings.HasSuffix(name, ".parquet") {
			sources = []string{duckdb.ReadParquet(file)}
		} else if strings.HasSuffix(name, ".duckdb") {
			mustSucceed(t, c.ExecAlone("DETACH DATABASE IF EXISTS f; ATTACH '"+file+"' AS f (READ_ONLY)"))
			sources, err = duckdb.Collect[string](c.Rows("SELECT 'f.' || table_name FROM duckdb_tables()"))
			mustSucceed(t, err)
		}

		for _, from := range sources {
			rows, err := c.Rows("SELECT t::VARCHAR FROM " + from + " t")
			mustSucceed(t, err)
			content = fmt.Append(slices.Clip(content), rows)
		}
		if bytes.Contains(content, []byte("SECRET")) {
			names = append(names, name)
		}
	}
	return names
}

func checkPast(t *testing.T, d *DB, want map[history.LSN]string) {
	t.Helper()
	for at, rows := range want {
		from := source(t, d, history.Ref{OID: 10, AsOf: history.AsOf{LSN: at}})
		if got := ask(t, d, "SELECT id, left(text, 5), n FROM ("+from+") ORDER BY id"); got != rows {
			t.Errorf("rows as of %d = %q, want %q", uint64(at), got, rows)
		}
	}
}

var withoutSecretRow = map[history.LSN]string{10: "2|other|1", 30: "1|reuse|3\n2|other|2", 40: "1|reuse|3\n2|other|2"}

func TestEraseRemovesDataFromEveryFile(t *testing.T) {
	t.Parallel()
	column := table.Selection{Columns: []string{"text"}}
	withoutColumn := map[history.LSN]string{10: "1|~|1\n2|~|1", 50: "1|reuse|5\n2|other|2"}
	for name, c := range map[string]struct {
		selection table.Selection
		offload   bool
		past      map[history.LSN]string
		log       string // the counts of changes and of those with a key
	}{
		"row":              {secretRow, false, withoutSecretRow, "9|4"},
		"offloaded row":    {table.Selection{Columns: []string{"text"}, Keys: [][]string{{"SECRET a"}}}, true, withoutSecretRow, "9|4"},
		"column":           {column, false, withoutColumn, "9|9"},
		"offloaded column": {column, true, withoutColumn, "9|9"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, server, _ := storageOf(t)
			o := Options{Dir: t.TempDir(), Threads: 1, Direct: -1, Offsite: copyTo(store), Local: time.Minute}
			o.Offsite.Interval = time.Hour
			d, err := Open(t.Context(), o)
			mustSucceed(t, err)
			padding := table.Large
			if c.offload {
				padding = 0
			}
			storeSecrets(t, d, padding)
			_, err = d.file.read(`INSERT INTO older_log SELECT 15, id, NULL, 15, 10, 1, 2, '{"id": ' || id || '}', NULL,
				'{"id": ' || id || ', "body": "' || body || '", "n": 1}', NULL, 0 FROM (VALUES (1, 'SECRET'), (2, 'x')) v(id, body)`)
			mustSucceed(t, err, d.Seal(), o.Offsite.Update(t.Context(), d.archive), d.Offload(t.Context(), stamp(1000)),
				os.WriteFile(filepath.Join(o.Dir, fileName+".damaged-1"), []byte("SECRET"), 0o600))
			before := strings.Join(filesWithSecret(t, o.Dir, server), " ")
			for _, kind := range []string{"s3:", ".wal", "h10_1-", map[bool]string{true: "past-", false: "values-"}[c.offload]} {
				if !strings.Contains(before, kind) {
					t.Errorf("files with the secret before the erasure = %s, want one with %q", before, kind)
				}
			}

			mustSucceed(t, eraseItems(t.Context(), d, c.selection, func(phase string) { t.Log(phase) }))
			if left := filesWithSecret(t, o.Dir, server); left != nil {
				t.Errorf("files with the secret = %q, want none", left)
			}
			checkPast(t, d, c.past)
			if got := ask(t, d, "SELECT count(*), count(pk) FROM log"); got != c.log {
				t.Errorf("changes = %s, want %s", got, c.log)
			}

			mustSucceed(t, d.Close(), removeFile(o.Dir, fileName))
			d, err = Open(t.Context(), o)
			mustSucceed(t, err)
			defer d.Close()
			checkPast(t, d, c.past)
		})
	}
}

// eraseUntilKilled erases the secret row, and hangs at a step.
func eraseUntilKilled(dir, step string) error {
	hang := func(reached string) {
		if reached == step {
			fmt.Println("hang")
			select {}
		}
	}
	d, err := Open(context.Background(), Options{Dir: dir, Threads: 1, Seal: time.Hour})
	if err != nil {
		return err
	}
	d.archive.OnStep = hang
	return eraseItems(context.Background(), d, secretRow, hang)
}

func TestEraseCompletesAfterKill(t *testing.T) {
	t.Parallel()
	for step, loseFile := range map[string]bool{"exported": false, "checkpoint": true, "checkpointed": false,
		"rewriting the database file": false, "replayed": false} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			d := start(t, dir)
			storeSecrets(t, d, table.Large)
			mustSucceed(t, d.Close())
			killed(t, dir, "erase "+step)
			if loseFile {
				mustSucceed(t, removeFile(dir, fileName))
			}

			d = start(t, dir)
			defer d.Close()
			mustSucceed(t, eraseItems(t.Context(), d, secretRow, func(phase string) { t.Log(phase) }))
			if left := filesWithSecret(t, dir, nil); left != nil {
				t.Errorf("files with the secret = %q, want none", left)
			}
			checkPast(t, d, withoutSecretRow)
			if got := d.Erasing().Tables(10, "", "")[0].Erased; len(got) != 1 || got[0].Changes != 4 {
				t.Errorf("records = %+v, want one with 4 changes", got)
			}
		})
	}
}

func TestCaptureContinuesWhileErasureRewritesFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := openWithoutBackground(t, Options{Dir: dir})
	other := items()
	other.OID, other.Name = 11, "other"
	load(t, d, other, 10)
	storeSecrets(t, d, 0)

	var want []string
	insert := func() history.LSN {
		at := history.LSN(100 + 10*len(want))
		put(t, d, at, change.Change{Op: change.Insert, Relation: other, After: row(fmt.Sprint(uint64(at)), "x", "0")})
		want = append(want, fmt.Sprintf("%d|x|0", uint64(at)))
		shows(t, d, history.Ref{OID: 11}, want...)
		return at
	}
	d.archive.OnStep = func(step string) {
		if step != "replayed" {
			return
		}
		at := insert()
		mustSucceed(t, d.Seal())
		if sealed, _ := d.Sealed(); sealed < at {
			t.Errorf("sealed = %s, want at least %s", sealed, at)
		}
		insert() // left for the swap to seal
	}

	mustSucceed(t, eraseItems(t.Context(), d, secretRow, func(phase string) { t.Log(phase) }))
	if left := filesWithSecret(t, dir, nil); left != nil || want == nil {
		t.Errorf("files with the secret = %q after %d inserts, want none after some", left, len(want))
	}
	insert()
	mustSucceed(t, d.Close(), removeFile(dir, fileName))
	rebuilt := start(t, dir)
	defer rebuilt.Close()
	shows(t, rebuilt, history.Ref{OID: 11}, want...)
	checkPast(t, rebuilt, withoutSecretRow)
}

// BenchmarkErasurePause measures the longest append while one of two million streamed rows is erased.
func BenchmarkErasurePause(b *testing.B) {
	d, rel, at := start(b, b.TempDir()), items(), history.LSN(10)
	defer d.Close()
	load(b, d, rel, at, row("9", "SECRET", "1"))
	insert := func(rows int) {
		at += 2
		changes := make([]change.Change, rows)
		for i := range changes {
			id := fmt.Sprint(int(at)*10_000 + i)
			changes[i] = change.Change{Op: change.Insert, Relation: rel, After: row(id, strings.Repeat(id, 16), "1")}
		}
		put(b, d, at, changes...)
	}
	for range 200 {
		insert(10_000)
	}

	for b.Loop() {
		at += 2
		put(b, d, at, change.Change{Op: change.Update, Relation: rel, After: row("9", "other", "1")})
		done, longest := make(chan error, 1), time.Duration(0)
		go func() { done <- eraseItems(b.Context(), d, secretRow, func(string) {}) }()
		for tick := time.Tick(50 * time.Millisecond); len(done) == 0; <-tick {
			began := time.Now()
			insert(10)
			longest = max(longest, time.Since(began))
		}
		if err := <-done; err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(longest.Seconds(), "s-longest-pause")
	}
}

func TestEraseWaitsForOpenStatement(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	storeSecrets(t, d, 0)
	rows, err := d.Rows(t.Context(), 10, 0)
	mustSucceed(t, err)

	read := errors.New("the erasure did not wait")
	mustSucceed(t, eraseItems(t.Context(), d, secretRow, func(phase string) {
		if strings.Contains(phase, "database file: waiting") && read != nil {
			_, read = rows.Next(t.Context())
			mustSucceed(t, rows.Close())
		}
	}))
	mustSucceed(t, read)

	err = d.Erasing().Find(t.Context(), 10, table.Selection{Columns: []string{"id"}}, nil)
	if sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		t.Errorf("erasing a key column: got %v, want a refusal", err)
	}
}

//suite:core
func TestEraseRemovesLastRowsOfUncapturedTable(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	defer d.Close()
	load(t, d, items(), 10, row("9", "SECRET", "1"))
	d.mu.Lock()
	d.tables.all[10].Note = "not captured: excluded"
	err := d.tx.run(func() error { return d.tables.journalLost(d.tables.all[10]) })
	d.mu.Unlock()

	mustSucceed(t, err, eraseItems(t.Context(), d, secretRow, func(string) {}))
	if left := filesWithSecret(t, dir, nil); left != nil {
		t.Errorf("files with the secret = %q, want none", left)
	}
}

func TestAbandonedErasureLeavesValidHistoryAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	storeSecrets(t, d, table.Large)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err := eraseItems(ctx, d, secretRow, func(phase string) {
		if phase == "rewriting the segments" {
			stop()
		}
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error = %v, want a cancellation", err)
	}

	// The rebuild finds the file that DuckDB leaves after a crash during recovery.
	mustSucceed(t, d.Checkpoint(t.Context()), d.Close(), removeFile(dir, fileName),
		os.WriteFile(filepath.Join(dir, fileName+".wal.recovery"), []byte("SECRET"), 0o600))
	d = start(t, dir)
	defer d.Close()
	rows, err := d.Rows(t.Context(), 10, 0)
	mustSucceed(t, err)
	err = Erasing{d: d}.Erase(t.Context(), nil, secretRow, table.Erased{}, func(string) {})
	if !errors.Is(err, errHistoryInUse) {
		t.Errorf("error after the longest wait = %v, want %v", err, errHistoryInUse)
	}

	mustSucceed(t, rows.Close(), eraseItems(t.Context(), d, secretRow, func(string) {}))
	if left := filesWithSecret(t, dir, nil); left != nil {
		t.Errorf("files with the secret = %q, want none", left)
	}
	checkPast(t, d, withoutSecretRow)
}
