package shadow

import (
	"errors"
	"io"
	"strconv"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

func TestQueryErrorsAreTranslatedAndAffectNobodyElse(t *testing.T) {
	t.Parallel()
	// DuckDB may report the error of another thread without its text. Package duckdb tests that case.
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), MemoryLimit: "1GB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for sql, want := range map[string]string{
		"SELECT error('FS22012:division by zero')":  "22012 division by zero",
		"SELECT 2147483647::INTEGER + 1::INTEGER":   "22003 integer out of range",
		"SELECT 5000000000::INTEGER":                "22003 integer out of range",
		"SELECT (SELECT i FROM range(2) r(i))":      "21000 more than one row returned by a subquery used as an expression",
		"SELECT no_such_function(1)":                "0A000 this statement is not supported by the shadow",
		"SELECT s.note FROM (VALUES (1)) s (total)": `55000 the columns of a table have just changed on the primary`,
		"SELECT * FROM v16384_2":                    "55000 the columns of a table have just changed on the primary",
		"SELECT 100::DECIMAL(3,2)":                  "22003 numeric field overflow",
		"SELECT sum(x.i) FROM (SELECT 'FATAL Error: ' || i AS i FROM range(2) r(i)) x": "0A000 this statement " +
			"is not supported by the shadow",
		"SELECT v::DOUBLE FROM (VALUES ('FATAL')) r (v)":                     "22P02 a value cannot be converted",
		"SELECT v::DOUBLE FROM (VALUES ('FATAL Error: x')) r (v) ORDER BY 1": "22P02 a value cannot be converted",
		"SELECT v::DOUBLE FROM (VALUES ('has been invalidated; Reopen the database')) r (v)": "22P02 a value cannot " +
			"be converted",
		"SELECT v::DOUBLE FROM (VALUES ('INTERRUPT Error: Interrupted!')) r (v)":           "22P02 a value cannot be converted",
		"SELECT v::DOUBLE FROM (VALUES ('Out of Memory Error: INT32 DECIMAL(3,2)')) r (v)": "22P02 a value cannot be converted",
		"SELECT v::DATE FROM (VALUES ('''Binder Error: '' \" FS22012:\nFATAL Error: ')) r (v)": "22P02 a value cannot " +
			"be converted",
		"SELECT 'FATAL Error: '::DOUBLE": "22P02 a value cannot be converted",
		"SELECT CASE WHEN i = 90000 THEN error('FATAL Error: ') END FROM range(100000) r(i)": "0A000 this statement " +
			"is not supported by the shadow",
	} {
		rows, err := d.Query(t.Context(), history.Query{SQL: sql})
		for err == nil {
			_, err = rows.Next(t.Context())
		}
		if rows != nil {
			rows.Close()
		}
		if errors.Is(err, io.EOF) {
			t.Errorf("%s succeeded, want an error", sql)
			continue
		}

		e := sqlerr.From(err)
		if got := e.Code + " " + e.Message; got != want {
			t.Errorf("%s: %s %v; want %v", sql, got, e.Detail, want)
		}
		if d.file.db.Load().Invalid() {
			t.Fatalf("%s stopped the shadow", sql)
		}
	}
}

func TestStatisticsAcceptDatesBeyondDuckDBTimestamps(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	rel := &change.Relation{OID: 7, Schema: "public", Name: "visits",
		Columns: []change.Column{{Name: "day", TypeOID: 1082, TypMod: -1, AttNum: 1}}}
	load(t, d, rel, 1, row("2026-01-01"), row("5000000-01-01"), row("infinity"), row("~"))
	if _, counts, err := d.DailyCounts(t.Context(), 7, "day"); err != nil || len(counts) != 1 {
		t.Errorf("daily counts: %v, %v; want one day", counts, err)
	}
	if c, err := d.TimeColumns(t.Context(), 7); err != nil || len(c) != 1 || c[0].Future != 2 {
		t.Errorf("time columns: %+v, %v; want one with 2 future values", c, err)
	}
	if u, err := d.ColumnUses(t.Context(), 7, []forecast.ColumnRequest{{Name: "day"}}, "day"); err != nil || len(u) != 1 {
		t.Errorf("column uses: %+v, %v; want one", u, err)
	}
}

func TestReopeningDiscardsWholeOpenTransaction(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	rel := items()
	load(t, d, rel, 10)
	part := func(from int, last bool) error {
		tx := change.Tx{XID: 7, CommitLSN: 20, EndLSN: 21, CommitTime: stamp(20), Last: last}
		for i := from; i < from+5; i++ {
			tx.Changes = append(tx.Changes, change.Change{Op: change.Insert, Relation: rel,
				After: row(strconv.Itoa(i), "x", "1"), Seq: int64(i)})
		}
		return d.Append(t.Context(), []change.Tx{tx})
	}

	if err := part(0, false); err != nil {
		t.Fatal(err)
	}
	forceReopen(t, d)
	if err := part(5, true); err == nil {
		t.Error("a transaction was stored without its first parts")
	}
	d.Abort()
	if err := errors.Join(part(0, false), part(5, true)); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, d, "SELECT count(*) FROM ("+source(t, d, history.Ref{OID: 10})+")"); got != "10" {
		t.Errorf("rows = %s, want 10", got)
	}
}

func TestOutOfMemoryErrorHasHint(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), Options{Dir: t.TempDir(), MemoryLimit: "50MB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	const sql = "SELECT string_agg(DISTINCT v, ',') FROM (SELECT repeat(md5(i::VARCHAR), 32768) AS v FROM range(100) r(i))"
	rows, err := d.Query(t.Context(), history.Query{SQL: sql})
	if err == nil {
		_, err = rows.Next(t.Context())
		_ = rows.Close()
	}
	if e := sqlerr.From(err); e.Code != sqlerr.OutOfMemory || e.Hint != hintMemory {
		t.Errorf("error = %+v, want SQLSTATE 53200 with a hint", e)
	}
}

// forceReopen invalidates the file as a fatal error does, and waits until the shadow has reopened it. That takes
// several attempts if a background job has a connection open.
func forceReopen(t *testing.T, d *DB) {
	t.Helper()
	d.file.db.Load().Invalidate()
	pacetest.Eventually(t, "the file is reopened", func() bool { return !d.file.db.Load().Invalid() })
}
