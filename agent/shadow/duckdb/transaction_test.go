package duckdb

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
)

// TestPlanFitsItsRows counts the numbers up to one that was committed last, while greater ones are being committed. A
// plan that is older than its rows knows that there are none, and drops the condition.
func TestPlanFitsItsRows(t *testing.T) {
	t.Parallel()
	ways := map[string]func(c *Conn, sql string) (int64, error){
		"Query": func(c *Conn, sql string) (int64, error) {
			r, err := c.Query(context.Background(), sql, nil, nil)
			if err != nil {
				return 0, err
			}
			defer r.Close()
			b, err := r.Next(context.Background())
			if err != nil {
				return 0, err
			}
			return b.Columns[0].Ints[0], nil
		},
		"Rows": func(c *Conn, sql string) (int64, error) {
			n, _, err := One[int64](c, sql)
			return n, err
		},
		"Exec": func(c *Conn, sql string) (int64, error) {
			err := c.Exec("CREATE OR REPLACE TEMP TABLE counted AS " + sql)
			n, _, failed := One[int64](c, "FROM counted")
			return n, errors.Join(err, failed)
		},
	}

	for name, count := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, w := start(t)
			if err := w.Exec("CREATE TABLE t AS SELECT 1 AS n"); err != nil {
				t.Fatal(err)
			}
			c := connect(t, d)
			var last atomic.Int64
			last.Store(1)
			var writer sync.WaitGroup
			defer writer.Wait()

			var done atomic.Bool
			writer.Go(func() {
				defer done.Store(true)
				for n := int64(2); n <= 300 && !t.Failed(); n++ {
					if err := w.Exec("INSERT INTO t VALUES ($1)", n); err != nil {
						t.Error(err)
					}
					last.Store(n)
				}
			})

			for !done.Load() {
				want := last.Load()
				if got, err := count(c, fmt.Sprintf("SELECT count(*) FROM t WHERE n <= %d", want)); got != want || err != nil {
					t.Fatalf("there are %d numbers up to %d: %v", got, want, err)
				}
			}
		})
	}
}

// TestOwnTransactionEnds checks that a statement's own transaction ends with it, however that ends, and another one
// does not.
func TestOwnTransactionEnds(t *testing.T) {
	t.Parallel()
	d, c := start(t)
	other := connect(t, d)
	if err := c.Exec("CREATE TABLE t (n INTEGER)"); err != nil {
		t.Fatal(err)
	}

	sees := func(want int64, after string) {
		t.Helper()
		if got, _, err := One[int64](other, "SELECT count(*) FROM t"); got != want || err != nil {
			t.Errorf("%d rows after %s, want %d: %v", got, after, want, err)
		}
	}

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	query := func(ctx context.Context, sql string) error { _, err := c.Query(ctx, sql, nil, nil); return err }
	rows := func(sql string) error { _, err := c.Rows(sql); return err }
	n := int64(0)
	for name, fail := range map[string]func() error{
		"a wrong name":           func() error { return query(t.Context(), "FROM nothing") },
		"no query":               func() error { return query(t.Context(), "INSERT INTO t VALUES (1)") },
		"an interruption":        func() error { return query(cancelled, "SELECT sum(hash(i)) FROM range(1e15::BIGINT) r(i)") },
		"an error in late rows":  func() error { return rows("SELECT if(i < 1e6, 1, error('late')) FROM range(2_000_000) r(i)") },
		"an error in the second": func() error { return c.Exec("INSERT INTO t VALUES (1); INSERT INTO t VALUES ('one')") },
	} {
		if fail() == nil {
			t.Fatalf("%s succeeded, want an error", name)
		}
		if err := rows("INSERT INTO t VALUES (1) RETURNING n"); err != nil {
			t.Fatalf("after %s: %v", name, err)
		}
		n++
		sees(n, name)
	}

	if err := errors.Join(c.Begin(), c.Exec("DELETE FROM t"), rows("INSERT INTO t VALUES (1)"), rows("FROM t")); err != nil {
		t.Fatal(err)
	}
	sees(n, "statements of an open transaction")
	if err := c.Commit(); err != nil {
		t.Fatal(err)
	}
	sees(1, "its commit")
}
