package shadow

import (
	"errors"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

func TestQueryWithStaleSourceIsRetried(t *testing.T) {
	t.Parallel()
	wide := func(oid uint32) *change.Relation {
		rel := items()
		rel.OID, rel.Columns = oid, append(rel.Columns, change.Column{Name: "late", TypeOID: 23, TypMod: -1, AttNum: 4})
		return rel
	}

	update := func(rel *change.Relation, values ...string) func(*testing.T, *DB) {
		return func(t *testing.T, d *DB) {
			put(t, d, 20, change.Change{Op: change.Update, Relation: rel, After: row(values...)})
			source(t, d, history.Ref{OID: rel.OID})
		}
	}

	for name, c := range map[string]struct {
		meanwhile func(*testing.T, *DB)
		tries     int
		want      int64
	}{
		"a row":                 {update(items(), "1", "a", "2"), 1, 2},
		"a column":              {update(wide(10), "1", "a", "2", "~"), 2, 2},
		"another table's":       {update(wide(11), "1", "a", "2", "~"), 1, 1},
		"a value that is large": {update(items(), "1", string(make([]byte, 100_000)), "2"), 1, 2},
		"a copy":                {func(t *testing.T, d *DB) { load(t, d, items(), 20, row("1", "a", "2")) }, 2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := start(t, t.TempDir())
			defer d.Close()

			other := items()
			other.OID = 11
			load(t, d, items(), 10, row("1", "a", "1"))
			load(t, d, other, 10, row("1", "a", "1"))
			ctx, done := d.Reading(t.Context())
			defer done()

			tries := 0
			got, err := history.RetryStale(func() (any, error) {
				sql, err := d.Source(ctx, history.Ref{OID: 10})
				if tries++; tries == 1 {
					c.meanwhile(t, d)
				}
				rows, failed := d.Query(ctx, history.Query{SQL: "SELECT sum(n)::BIGINT FROM (" + sql + ")"})
				if err := errors.Join(err, failed); err != nil {
					return nil, err
				}
				defer rows.Close()
				b, err := rows.Next(ctx)
				if err != nil {
					return nil, err
				}
				return duckdb.Value(&b.Columns[0], 0), nil
			})
			if err != nil || got != c.want || tries != c.tries {
				t.Errorf("%v after %d tries, want %d after %d: %v", got, tries, c.want, c.tries, err)
			}
		})
	}
}

func TestTimeNeverResolvesToOpenTransaction(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	load(t, d, items(), 10, row("1", "a", "1"))
	put(t, d, 15, change.Change{Op: change.Update, Relation: items(), After: row("1", "b", "1")})
	putPart(t, d, 20, []change.Change{{Op: change.Update, Relation: items(), After: row("1", "c", "1")}})
	d.mu.Lock()
	flushed := d.journal.out.flush() // as when the parts are many
	d.mu.Unlock()
	moment, err := d.Moment(t.Context(), history.AsOf{Time: stamp(25)})
	at, _, failed := d.PositionAt(t.Context(), stamp(25))
	if err = errors.Join(flushed, err, failed); err != nil || moment.LSN != 15 || at != 15 {
		t.Errorf("positions %d and %d, want 15: %v", moment.LSN, at, err)
	}
}
