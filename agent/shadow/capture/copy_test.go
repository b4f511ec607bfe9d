package capture

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
)

const (
	twoSchemas = `DROP SCHEMA IF EXISTS live, next, old CASCADE; CREATE SCHEMA live; CREATE SCHEMA next; CREATE TABLE live.t (id int PRIMARY KEY, a text, b int);
		CREATE TABLE live.other (LIKE live.t); CREATE TABLE next.t (LIKE live.t);
		INSERT INTO live.t VALUES (1, 'own', 2); INSERT INTO live.other VALUES (7, 'foreign', 7); INSERT INTO next.t VALUES (8, 'foreign', 8)`
	swapSchemas = "ALTER SCHEMA live RENAME TO old; ALTER SCHEMA next RENAME TO live"
	ownRow      = "id=1 a=own b=2"
)

// first is the number of the table that was made first.
func first(t *testing.T, s *Source) uint32 {
	t.Helper()
	cat, err := s.Catalog(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return cat.Tables[0].Relation.OID
}

// shown writes a row with the columns' names.
func shown(rel *change.Relation, row []change.Value) string {
	var out []string
	for i, c := range rel.Columns {
		out = append(out, c.Name+"="+string(row[i].Text))
	}
	return strings.Join(out, " ")
}

func TestCopyReadsItsOwnTableAfterRenames(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	s := source(t, pg.DSN("postgres", "postgres"))
	for _, c := range []struct{ sql, want string }{
		{"ALTER TABLE live.t RENAME TO u", ownRow},
		{"ALTER TABLE live.t RENAME TO u; ALTER TABLE live.other RENAME TO t", ownRow},
		{"DROP TABLE next.t; ALTER TABLE live.t SET SCHEMA next; ALTER TABLE live.other RENAME TO t", ownRow},
		{swapSchemas, ownRow},
		{"ALTER TABLE live.t RENAME a TO c", "id=1 c=own b=2"},
		{"ALTER TABLE live.t RENAME a TO c; ALTER TABLE live.t RENAME b TO a; ALTER TABLE live.t RENAME c TO b", "id=1 b=own a=2"},
		{"ALTER TABLE live.t DROP a", "id=1 b=2"},
		{"ALTER TABLE live.t DROP a; ALTER TABLE live.t ADD a text DEFAULT 'new'", "id=1 b=2 a=new"},
		{"ALTER TABLE live.t ADD c int DEFAULT 3", ownRow},
		{"ALTER TABLE live.t ALTER b TYPE oid", ownRow},
		{"DROP TABLE live.t", ErrDropped.Error()},
	} {
		pg.Exec(t, "postgres", twoSchemas)
		oid := first(t, s)
		snap, err := s.CreateSlot(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		pg.Exec(t, "postgres", c.sql)
		got := ""
		r, err := s.Open(t.Context(), oid, snap, FirstWait)
		if err == nil {
			err = r.Read(t.Context(), r.Whole, Rows{Binary: make([]bool, len(r.Relation.Columns)), Each: func(row []change.Value) error {
				got += shown(&r.Relation, row)
				return nil
			}})
			r.Close()
		}
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("after %s: %q, want %q", c.sql, got, c.want)
		}
		snap.Close()
	}
}

// No lock prevents renaming a schema.
func TestReadIsRejectedAfterSchemaRename(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", twoSchemas)
	s := source(t, pg.DSN("postgres", "postgres"))
	oid := first(t, s)
	r, err := s.Open(t.Context(), oid, nil, FirstWait)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()

	swap, got := swapSchemas, ""
	rows := Rows{Binary: make([]bool, 3), Each: func(row []change.Value) error {
		got = shown(&r.Relation, row)
		if swap != "" {
			pg.Exec(t, "postgres", swap)
			swap = ""
		}
		return nil
	}}

	if err := r.Read(t.Context(), r.Whole, rows); err != nil && !errors.Is(err, ErrRetry) || swap != "" {
		t.Errorf("the schema was renamed: %v; want ErrRetry or success after the rename", err)
	}
	if err = r.Read(t.Context(), r.Whole, rows); errors.Is(err, ErrRetry) {
		err = r.Read(t.Context(), r.Whole, rows)
	}
	if err != nil || got != ownRow {
		t.Errorf("read again: %q, %v; want %v", got, err, ownRow)
	}

	err = s.InSnapshot(t.Context(), []uint32{oid}, time.Minute, func(ctx context.Context, l *TableSnapshot) error {
		if err := l.ReadTable(ctx, &l.Tables[0], rows.Each); err != nil || got != ownRow {
			t.Errorf("looked at: %q, %v; want %v", got, err, ownRow)
		}
		pg.Exec(t, "postgres", "ALTER SCHEMA live RENAME TO next; ALTER SCHEMA old RENAME TO live")
		pg.Exec(t, "postgres", "CREATE SCHEMA old; CREATE TABLE old.t (LIKE live.t)")
		if err := l.ReadTable(ctx, &l.Tables[0], rows.Each); !errors.Is(err, yield.ErrWaitedFor) {
			t.Errorf("looked at after the schema was renamed: %v; want %v", err, yield.ErrWaitedFor)
		}
		return l.Rows(ctx, "SELECT count(*) FROM "+l.Tables[0].SQLName(), func([][]byte) error { return nil })
	})
	if !errors.Is(err, yield.ErrWaitedFor) {
		t.Errorf("counted after the schema was renamed: %v; want %v", err, yield.ErrWaitedFor)
	}
}

func TestCopyAcceptsAnyRowEstimate(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE t (id int); INSERT INTO t VALUES (1)")
	s := source(t, pg.DSN("postgres", "postgres"))
	for in, want := range map[string]int64{"7": 7, "-1": 0, "Infinity": 0, "NaN": 0, "1e30": 0} {
		pg.Exec(t, "postgres", "UPDATE pg_class SET relpages = 1, reltuples = '"+in+"' WHERE relname = 't'")
		cat, err := s.Catalog(t.Context())
		if err != nil {
			t.Fatalf("%s rows: %v", in, err)
		}
		r, err := s.Open(t.Context(), cat.Tables[0].Relation.OID, nil, FirstWait)
		if err != nil {
			t.Fatalf("%s rows: %v", in, err)
		}
		r.Close()
		if cat.Tables[0].Rows != want || r.Rows != want {
			t.Errorf("%s rows: %d and %d, want %d", in, cat.Tables[0].Rows, r.Rows, want)
		}
	}
}

func TestGeneratedExpressionsIgnoreTextLocations(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE t (a int, b int, x int GENERATED ALWAYS AS (a + abs(b)) STORED, y int GENERATED ALWAYS AS (a  +  abs(b)) STORED,
		z int GENERATED ALWAYS AS (b + abs(a)) STORED)`)
	cat, err := source(t, pg.DSN("postgres", "postgres")).Catalog(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if g := cat.Tables[0].Relation.Generated; len(g) != 3 || g[0].Expression != g[1].Expression || g[0].Expression == g[2].Expression {
		t.Errorf("generated columns = %+v, want three, of which only the first two are equal", g)
	}
}

func TestCopyStopsWithoutLockWatcher(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 10); CREATE ROLE agent LOGIN IN ROLE pg_read_all_data")
	s := source(t, pg.DSN("agent", "postgres"))
	oid := first(t, s)
	s.Close(t.Context())
	pacetest.Eventually(t, "the closed session has ended", func() bool {
		return len(pg.Query(t, "postgres", "SELECT FROM pg_stat_activity WHERE usename = 'agent'")) == 0
	})

	pg.Exec(t, "postgres", "ALTER ROLE agent CONNECTION LIMIT 1")
	r, err := s.Open(t.Context(), oid, nil, FirstWait)
	for try := 0; try < 100 && err != nil && strings.HasPrefix(err.Error(), "connect to source"); try++ {
		r, err = s.Open(t.Context(), oid, nil, FirstWait) // a backend counts for a moment after it has left pg_stat_activity
	}
	for err == nil {
		err = r.Read(t.Context(), r.Whole, Rows{Binary: make([]bool, 1), Each: func([]change.Value) error { return nil }})
	}

	if !strings.Contains(err.Error(), "check for blocked sessions") {
		t.Error(err)
	}
	if r != nil {
		r.Close()
	}
}
