package shadow

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// fileOf finds the file of large values that has a text.
func fileOf(t *testing.T, dir, text string) string {
	t.Helper()
	for _, name := range valueFiles(t, dir) {
		if b, err := os.ReadFile(name); err != nil {
			t.Fatal(err)
		} else if bytes.Contains(b, []byte(text)) {
			return name
		}
	}
	t.Fatalf("no file has %.10q", text)
	return ""
}

// flip damages the middle of a file.
func flip(t *testing.T, name string) {
	t.Helper()
	b, err := os.ReadFile(name)
	if err == nil {
		b[len(b)/2] ^= 1
		err = os.WriteFile(name, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// bodies reads each document by itself: its text's beginning, or the SQLSTATE of the error.
func bodies(t *testing.T, d *DB) string {
	t.Helper()
	var all []string
	for _, id := range []string{"1", "2", "3"} {
		rows, err := d.Query(t.Context(), history.Query{SQL: "SELECT body || '' FROM (" + source(t, d, history.Ref{OID: 20}) + ") WHERE id = " + id})
		if err == nil {
			b, next := rows.Next(t.Context())
			if err = next; err == nil {
				all = append(all, string(b.Columns[0].Bytes[0][:5]))
			}
			_ = rows.Close()
		}
		if err != nil {
			all = append(all, sqlerr.From(err).Code)
		}
	}
	return strings.Join(all, " ")
}

func TestLostValueFilesFailOnlyTheirReaders(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	rel := documents(change.IdentityDefault)
	a, _ := long("first ")
	b, _ := long("second")
	c, _ := long("third ")
	load(t, d, rel, 10, row("1", a, "~"))
	put(t, d, 20, change.Change{Op: change.Insert, Relation: rel, After: row("2", b, "~")})
	put(t, d, 30, change.Change{Op: change.Insert, Relation: rel, After: row("3", c, "~")})
	missing, damaged := fileOf(t, dir, a), fileOf(t, dir, b)
	again := func(when, want string, lost ...string) {
		t.Helper()
		if err := d.Close(); err != nil {
			t.Errorf("%s: %v", when, err)
		}
		d = start(t, dir)
		if got := bodies(t, d); got != want {
			t.Errorf("%s: %s, want %s", when, got, want)
		}
		names := d.LostValues()
		slices.Sort(names)
		slices.Sort(lost)
		if !slices.Equal(names, lost) {
			t.Errorf("%s, %q are lost, want %q", when, names, lost)
		}
		if err := errors.Join(d.Seal(), d.Checkpoint(t.Context())); err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}

	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(missing); err != nil {
		t.Fatal(err)
	}

	flip(t, damaged)
	d = start(t, dir)
	files := []string{filepath.Base(missing), filepath.Base(damaged)}
	again("after the loss", "XX001 XX001 third", files...)
	put(t, d, 40, change.Change{Op: change.Update, Relation: rel, After: row("1", a, "~")})
	again("after a value came again", "first XX001 third", files...)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, fileName)); err != nil {
		t.Fatal(err)
	}
	d = start(t, dir)
	defer func() { _ = d.Close() }()

	if got := bodies(t, d); got != "first XX001 third" {
		t.Errorf("after a rebuild: %s; want first XX001 third", got)
	}
	put(t, d, 50, change.Change{Op: change.Update, Relation: rel, After: row("2", b, "~")})
	if err := d.Checkpoint(t.Context()); err != nil {
		t.Error(err)
	}
	if got := bodies(t, d); got != "first secon third" || len(d.LostValues()) > 0 {
		t.Errorf("after all values came again: %s, %q are lost; want all three and none lost", got, d.LostValues())
	}
}

func TestLostValueFilesReturnFromObjectStorage(t *testing.T) {
	t.Parallel()
	s, _, _ := storageOf(t)
	dir := t.TempDir()
	d := start(t, dir)
	defer func() { _ = d.Close() }()

	rel, copied := documents(change.IdentityDefault), copyTo(s)
	texts := map[string]string{}
	for i, id := range []string{"1", "2", "3"} {
		texts[id], _ = long([]string{"first ", "second", "third "}[i])
	}

	update := func() {
		t.Helper()
		if err := errors.Join(d.Seal(), copied.Update(t.Context(), d.archive)); err != nil {
			t.Fatal(err)
		}
	}

	load(t, d, rel, 10, row("1", texts["1"], "~"))
	put(t, d, 20, change.Change{Op: change.Insert, Relation: rel, After: row("2", texts["2"], "~")})
	update()
	put(t, d, 30, change.Change{Op: change.Insert, Relation: rel, After: row("3", texts["3"], "~")})
	if err := errors.Join(os.Remove(fileOf(t, dir, texts["1"])), os.Remove(fileOf(t, dir, texts["3"]))); err != nil {
		t.Fatal(err)
	}

	flip(t, fileOf(t, dir, texts["2"]))
	if got := bodies(t, d); got != "XX001 XX001 XX001" {
		t.Errorf("without their files: %s; want XX001 XX001 XX001", got)
	}
	update()
	if got := bodies(t, d); got != "first secon XX001" {
		t.Errorf("after they were fetched: %s; want first secon XX001", got)
	}

	other := restored(t, s)
	defer func() { _ = other.Close() }()
	if got := bodies(t, other); got != "first secon XX001" {
		t.Errorf("on another host: %s; want first secon XX001", got)
	}
}

func TestSyncingLargeValuesHoldsNoLock(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer func() { _ = d.Close() }()
	synced := false
	d.archive.OnStep = func(step string) {
		if step == "values" {
			synced = true
			if _, _, err := d.Position(t.Context()); err != nil { // it would wait for ever if the lock was held
				t.Error(err)
			}
		}
	}
	a, _ := long("first ")
	load(t, d, documents(change.IdentityDefault), 10, row("1", a, "~"))
	if !synced {
		t.Error("nothing was made durable")
	}
}

// A mapped file would keep its disk space.
func TestReopeningUnmapsLargeValues(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	defer func() { _ = d.Close() }()

	a, _ := long("first ")
	load(t, d, documents(change.IdentityDefault), 10, row("1", a, "~"), row("2", a, "~"), row("3", a, "~"))
	mapped := func() int {
		maps, err := os.ReadFile("/proc/self/maps")
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(maps), filepath.Join(dir, "segments", "values-"))
	}

	if got := bodies(t, d); got != "first first first" || mapped() != 1 {
		t.Fatalf("bodies = %s with %d mapped files, want first three times with 1", got, mapped())
	}
	forceReopen(t, d)
	if n := mapped(); n != 0 {
		t.Errorf("%d files are still mapped, want 0", n)
	}
	if got := bodies(t, d); got != "first first first" {
		t.Errorf("bodies after reopening = %s, want first three times", got)
	}
}
