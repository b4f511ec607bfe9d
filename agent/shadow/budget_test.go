package shadow

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/history"
)

// churn inserts rows of 200 random digits into the table items, and deletes them in the next commit.
func churn(t testing.TB, d *DB, at history.LSN, rows int) {
	t.Helper()
	var inserts, deletes []change.Change
	rel, body := items(), make([]byte, 100)
	for i := range rows {
		_, _ = rand.Read(body) // never fails
		id := strconv.Itoa(i)
		inserts = append(inserts, change.Change{Op: change.Insert, Relation: rel, After: row(id, hex.EncodeToString(body), "0")})
		deletes = append(deletes, change.Change{Op: change.Delete, Relation: rel, Before: row(id, "-", "-")})
	}
	put(t, d, at, inserts...)
	put(t, d, at+1, deletes...)
	source(t, d, history.Ref{OID: 10}) // merges the changes
	noErrors(t, d.Seal())
}

func TestBudgetExpiresOldestHistoryOfAllShadows(t *testing.T) {
	t.Parallel()
	limited := openManual(t, Options{})
	exempt := openManual(t, Options{KeepTables: map[string]Limit{"public.items": {}}})
	both := []*DB{limited, exempt}
	for _, d := range both { // each gets about 1 MB, counting both copies
		defer d.Close()
		load(t, d, items(), 1)
		for at := history.LSN(100); at <= 1000; at += 100 {
			churn(t, d, at, 100)
		}
		noErrors(t, d.Checkpoint(t.Context()))
		d.compactor.freeDeletedRows()
	}

	if err := EnforceBudget(t.Context(), 1, both); !errors.Is(err, ErrOverBudget) {
		t.Errorf("with only recent history, error = %v, want %v", err, ErrOverBudget)
	}
	for _, d := range both {
		d.mu.Lock()
		d.journal.lastCommitAt = time.Now().Add(-undoWindow)
		d.mu.Unlock()
	}
	noErrors(t, EnforceBudget(t.Context(), 2e6, both))
	wantStoredVersions(t, limited, "3000")

	before := limited.Figures().Segments
	for range 2 { // the second call must find nothing to do
		noErrors(t, EnforceBudget(t.Context(), 1.8e6, both))
		wantStoredVersions(t, limited, "1500")
	}
	if after := limited.Figures().Segments; after > before*2/3 {
		t.Errorf("the segments have %d bytes, want about half of %d", after, before)
	}
	if err := EnforceBudget(t.Context(), 1, both); !errors.Is(err, ErrOverBudget) {
		t.Errorf("error = %v, want %v", err, ErrOverBudget)
	}
	wantStoredVersions(t, exempt, "3000")
}

func TestOnlyPurgesMayGoBelowMinFree(t *testing.T) {
	t.Parallel()
	free, err := archive.Free(t.TempDir())
	noErrors(t, err)
	d := openManual(t, Options{MinFree: 2 * free, Keep: Limit{Age: time.Minute}})
	load(t, d, items(), 1)
	churn(t, d, 10, 1000)

	before := d.Figures().Segments
	noErrors(t, d.Expire(t.Context(), stamp(100)), d.Seal(), d.Checkpoint(t.Context()), d.Close())
	if after := d.Figures().Segments; after > before/2 {
		t.Errorf("the segments have %d bytes, want far fewer than %d", after, before)
	}
	if _, err := Rebuild(t.Context(), *d.options, nil); err == nil || !strings.Contains(err.Error(), "shadow.min-free") {
		t.Errorf("rebuild: error = %v, want one that names shadow.min-free", err)
	}
}

func TestDamagedFilesAreFoundAndReplaced(t *testing.T) {
	t.Parallel()
	d := openManual(t, Options{})
	load(t, d, items(), 1)
	churn(t, d, 10, 5)

	// The first round damages segments and copies, and the others a checkpoint whose position has not changed.
	overwrite := func(path string) error { return os.WriteFile(path, []byte("PAR1"), 0o600) }
	for _, damage := range []func(string) error{overwrite, overwrite, os.Remove} {
		var want []string
		for _, f := range append([]archive.File{{Name: archive.ManifestName}}, d.archive.LocalFiles()...) {
			noErrors(t, damage(filepath.Join(d.archive.Dir, f.Name)))
			want = append(want, f.Name)
		}
		if got := d.CheckFiles(t.Context()); !slices.Equal(got, want) {
			t.Errorf("damaged files = %v, want %v", got, want)
		}
		noErrors(t, d.Checkpoint(t.Context()))
		if got := append(d.CheckFiles(t.Context()), d.DamagedFiles()...); len(got) > 0 {
			t.Errorf("damaged files after the repair = %v, want none", got)
		}
	}
	wantStoredVersions(t, rebuilt(t, d), "15")
}

func TestIdleTablesShareOneExpectation(t *testing.T) {
	t.Parallel()
	d := openManual(t, Options{})
	defer d.Close()
	load(t, d, items(), 1)
	churn(t, d, 10, 3)
	noErrors(t, d.SaveExpectations(t.Context(), []forecast.Expectation{{OID: 10, Bucket: stamp(0)}, {OID: 11, Bucket: stamp(0)}}))

	for _, view := range []string{"change_log", "change_profile"} {
		sql := "SELECT DISTINCT surprise, (SELECT count(*) FROM expectations) FROM (" + source(t, d, history.Ref{Name: view}) + ")"
		if got := ask(t, d, sql); got != "6|1" {
			t.Errorf("%s: surprise and stored expectations = %s, want 6|1", view, got)
		}
	}
}
