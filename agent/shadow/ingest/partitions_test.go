package ingest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// family reads a table with its partitions and child tables from the shadow as "id|day|v" lines.
func (a *agent) family(table string, at history.AsOf) ([]string, error) {
	source, err := a.store.Source(a.t.Context(), history.Ref{OID: a.oid(table), AsOf: at, Historic: at != (history.AsOf{})})
	if err != nil {
		return nil, err
	}
	rows, err := a.store.Query(a.t.Context(), history.Query{SQL: `SELECT id || '|' || day || '|' || coalesce("` + types.Column("V alue") + `", 'NULL') FROM (` + source + ")"})
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	out := []string{}
	for {
		b, err := rows.Next(a.t.Context())
		if errors.Is(err, io.EOF) {
			slices.Sort(out)
			return out, nil
		}
		if err != nil {
			return nil, err
		}
		for i := range b.Len {
			out = append(out, string(b.Columns[0].Bytes[i]))
		}
	}
}

func TestPartitionedTableShowsItsLeavesAtEveryTime(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE sales (id int, day date, "V alue" text, PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
		CREATE TABLE sales_1 PARTITION OF sales FOR VALUES FROM ('2026-01-01') TO ('2026-02-01');
		CREATE TABLE sales_2 PARTITION OF sales FOR VALUES FROM ('2026-02-01') TO ('2026-03-01') PARTITION BY LIST (id);
		CREATE TABLE sales_2a PARTITION OF sales_2 FOR VALUES IN (1, 2); CREATE TABLE sales_2b PARTITION OF sales_2 DEFAULT;
		CREATE TABLE other (gone int, "V alue" text, day date NOT NULL, id int NOT NULL, PRIMARY KEY (id, day)); ALTER TABLE other DROP COLUMN gone;
		INSERT INTO other VALUES ('old', '2026-04-05', 9);
		INSERT INTO sales SELECT g, '2026-01-01'::date + g, 'v' || g FROM generate_series(1, 50) g`)
	dir := t.TempDir()
	a := run(t, pg, dir)
	type moment struct {
		at   history.LSN
		when time.Time
		rows []string
	}
	var past []moment
	check := func(after string) {
		t.Helper()
		at := a.catchUp()
		want := a.primary("sales")
		var got []string
		var err error
		pacetest.Eventually(t, "the partitions are as on the primary after: "+after, func() bool {
			got, err = a.family("sales", history.AsOf{})
			return err == nil && differ(got, want) == ""
		})
		at = max(at, a.catchUp())
		reached, when, _ := a.store.Position(t.Context()) // which may be further on by now
		at = max(at, reached)
		past = append(past, moment{at, when, want})

		// any change of the catalog lets the shadow know that the partitions were still the same then
		pg.Exec(t, "postgres", fmt.Sprintf("ALTER TABLE beat SET (fillfactor = %d)", 50+len(past)))
		pacetest.Eventually(t, "the catalog is seen", func() bool {
			rows, err := a.store.Query(t.Context(), history.Query{SQL: "SELECT (value->>'LSN')::BIGINT FROM meta WHERE key = 'placed'"})
			if err != nil {
				t.Fatal(err)
			}
			defer rows.Close()
			b, err := rows.Next(t.Context())
			return err == nil && history.LSN(b.Columns[0].Ints[0]) >= at
		})
	}

	check("the start")
	for i, sql := range []string{
		"UPDATE sales SET \"V alue\" = NULL WHERE id % 3 = 0; DELETE FROM sales WHERE id = 5", "UPDATE sales SET day = day + 31 WHERE id = 4",
		"CREATE TABLE sales_3 PARTITION OF sales FOR VALUES FROM ('2026-03-01') TO ('2026-04-01'); INSERT INTO sales VALUES (100, '2026-03-03', 'new')",
		"ALTER TABLE sales ATTACH PARTITION other FOR VALUES FROM ('2026-04-01') TO ('2026-05-01')", "UPDATE sales SET \"V alue\" = 'changed' WHERE id = 9",
		"ALTER TABLE sales DETACH PARTITION sales_2", "DROP TABLE sales_1", "INSERT INTO sales VALUES (101, '2026-03-04', 'last')",
	} {
		pg.Exec(t, "postgres", sql)
		check(sql)
		if i == 4 {
			a.stop()
			a = run(t, pg, dir)
		}
	}

	for i, m := range past {
		for _, at := range []history.AsOf{{LSN: m.at}, {Time: m.when}} {
			got, err := a.family("sales", at)
			if err != nil || differ(got, m.rows) != "" {
				t.Errorf("step %d as of %+v: %v %s", i, at, err, differ(got, m.rows))
			}
		}
	}
	if _, err := a.family("sales", history.AsOf{LSN: 1}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("before the history: %v; want SQLSTATE %s", err, sqlerr.SnapshotTooOld)
	}
}

func TestIdleSlotAdvancesAndResumesWithoutCopy(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.CreateDatabase(t, "busy")
	pg.Exec(t, "postgres", "CREATE TABLE quiet (id int PRIMARY KEY); INSERT INTO quiet VALUES (1)")
	dir := t.TempDir()
	a := run(t, pg, dir)
	a.catchUp()
	stored := a.in.Status().Changes
	for _, n := range []int{200_000, 1000} { // so much that it is confirmed at once, so little that it is confirmed in time
		pg.Exec(t, "busy", fmt.Sprintf("CREATE TABLE busy_%[1]d AS SELECT g, repeat('x', 100) FROM generate_series(1, %[1]d) g", n))
		written := a.lsn()
		pacetest.Eventually(t, "what another database wrote is confirmed", func() bool {
			return pg.Query(t, "postgres", "SELECT (confirmed_flush_lsn >= $1::pg_lsn)::text FROM pg_replication_slots", written.String())[0][0] == "true"
		})
		if s := a.in.Status(); s.Confirmed < written || s.Changes != stored {
			t.Errorf("confirmed %s of %s, %d changes were stored, want %d", s.Confirmed, written, s.Changes, stored)
		}
		a.stop()
		a = run(t, pg, dir)
	}

	pg.Exec(t, "postgres", "INSERT INTO quiet VALUES (2)")
	a.catchUp()
	a.awaitEqual("quiet")
	for _, o := range a.in.Operations() {
		if !strings.HasSuffix(o.Object, ".beat") {
			t.Errorf("%s was copied again", o.Object)
		}
	}
}
