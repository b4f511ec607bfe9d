package duckdb

import (
	"context"
	"errors"
	"testing"
)

func TestRowsKeepTheirIDsDuringQueryWithLimit(t *testing.T) {
	t.Parallel()
	d, w := start(t)
	c := connect(t, d)
	if err := errors.Join(w.Exec("CREATE TABLE t AS SELECT range AS n FROM range($1)", 2*rowGroup), w.Checkpoint(),
		w.Exec("DELETE FROM t WHERE n < $1", rowGroup)); err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct {
		beside string
		first  int64
	}{{"FROM t LIMIT 100000", rowGroup}, {"FROM t", 0}} {
		if err := w.Exec("INSERT INTO t VALUES (-1)"); err != nil { // or there is nothing to write
			t.Fatal(err)
		}
		r, err := c.Query(t.Context(), step.beside, nil, nil)
		if err == nil {
			err = errors.Join(w.Checkpoint(), r.Close())
		}
		first, _, failed := One[int64](w, "SELECT min(rowid) FROM t WHERE n > 0")
		if err = errors.Join(err, failed); err != nil || first != step.first {
			t.Errorf("beside %s the first row has the number %d, want %d: %v", step.beside, first, step.first, err)
		}
	}
}

func TestOnlyQueriesWithLimitWaitForCheckpoint(t *testing.T) {
	t.Parallel()
	d, c := start(t)
	if !d.limited.TryAcquire(limitedQueries) {
		t.Fatal("a checkpoint could not begin")
	}
	if _, err := c.Rows("SELECT 1"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Query(ctx, "SELECT 1 LIMIT 1", nil, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("during a checkpoint: %v; want %v", err, context.Canceled)
	}
	go d.limited.Release(limitedQueries)
	if _, err := c.Rows("SELECT 1 LIMIT 1"); err != nil {
		t.Fatal(err)
	}
}
