package duckdb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/result"
)

// start opens a new file with one connection, both for the test's time.
func start(t *testing.T) (*DB, *Conn) {
	t.Helper()
	d, err := Open(filepath.Join(t.TempDir(), "test.duckdb"),
		map[string]string{"threads": "2", "memory_limit": "500MB"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d, connect(t, d)
}

// connect opens a connection for the test's time.
func connect(t *testing.T, d *DB) *Conn {
	t.Helper()
	c, err := d.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestPostgreSQLTextsRoundTrip(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	at := time.Date(2026, 12, 20, 4, 9, 0, 123456000, time.UTC)
	for i, v := range []struct {
		typ, text string
		want      any
	}{
		{"BOOLEAN", "t", true}, {"INTEGER", "-7", int64(-7)},
		{"BIGINT", "9223372036854775807", int64(9223372036854775807)},
		{"DOUBLE", "-1.5", -1.5}, {"DECIMAL(9,2)", "12.34", int64(1234)}, {"VARCHAR", "größe", "größe"},
		{"BLOB", `\x00ff`, "\x00\xff"},
		{"TIMESTAMPTZ", "2026-12-20 04:09:00.123456+00", at}, {"DATE", "2026-12-20", at.Truncate(24 * time.Hour)},
		{"INTERVAL", "1 mon -2 days 00:00:01", result.Span{Months: 1, Days: -2, Micros: 1e6}},
		{"UBIGINT", "0/10", int64(16)},
	} {
		table := fmt.Sprint("v", i)
		if err := c.Exec("CREATE TABLE " + table + " (v " + v.typ + ")"); err != nil {
			t.Fatal(err)
		}
		w, err := c.Appender(table, 1)
		if err != nil {
			t.Fatal(err)
		}
		w.Null(0)
		if err := errors.Join(w.Next(), w.Text(0, []byte(v.text)), w.Next(), w.Flush()); err != nil {
			t.Errorf("%s: %v", v.typ, err)
		}
		w.Close()
		rows, err := c.Rows("SELECT v FROM "+table+" WHERE v IS NULL OR $1 ORDER BY v NULLS FIRST", true)
		if err != nil || len(rows) != 2 || rows[0][0] != nil || rows[1][0] != v.want {
			t.Errorf("%s %q came back as %v, %v; want NULL and %v", v.typ, v.text, rows, err, v.want)
		}
	}
}

func TestLeaveAllowsCheckpointsAndKeepsLastBatch(t *testing.T) {
	t.Parallel()
	d, c := start(t)
	if err := c.ExecAlone("CREATE TABLE t AS SELECT 'value ' || i AS v FROM range(100_000) r(i); CHECKPOINT"); err != nil {
		t.Fatal(err)
	}

	reader := connect(t, d)
	r, err := reader.Query(t.Context(), "SELECT v FROM t", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()

	b, err := r.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Exec("UPDATE t SET v = 'later'"); err != nil {
		t.Fatal(err)
	}
	if err := c.ExecAlone("CHECKPOINT"); err == nil {
		t.Error("a checkpoint does not wait for a reader: there is no need to leave")
	}

	if ended, err := r.Leave(); ended || err != nil {
		t.Errorf("Leave() = %v, %v; want false while rows are left", ended, err)
	}
	if err := c.ExecAlone("CHECKPOINT"); err != nil {
		t.Error(err)
	}
	if got := string(b.Columns[0].Bytes[7]); got != "value 7" {
		t.Errorf("the last batch has %q, want value 7", got)
	}
	if _, err := r.Next(t.Context()); !errors.Is(err, io.EOF) {
		t.Errorf("behind the last batch: %v; want %v", err, io.EOF)
	}
}

func TestErrorTypeDependsOnNeitherTimingNorValues(t *testing.T) {
	t.Parallel()
	d, c := start(t)
	for sql, want := range map[string]ErrorType{
		"SELEC 1": Parser, "SELECT no_such_function(1)": Catalog, "FROM nowhere": Catalog,
		"SELECT 'FATAL Error: x'::DOUBLE": Conversion,
		"SELECT CASE WHEN i = 90000 THEN ('FATAL Error: ' || i)::DOUBLE END FROM range(100000) r(i)": Conversion,
	} {
		if _, err := c.Rows(sql); !Is(err, want) {
			t.Errorf("%s: %v", sql, err)
		}
		if err := c.Exec(sql); !Is(err, want) && want != Parser {
			t.Errorf("%s, without its rows: %v; want type %v", sql, err, want)
		}
	}

	if err := c.Exec("COPY (SELECT 1) TO '/dev/full'"); !Is(err, IO) || !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a full disk: %v; want an I/O error with ENOSPC", err)
	}
	if _, err := c.Query(t.Context(), "CREATE TABLE t (i INTEGER)", nil, nil); !errors.Is(err, ErrNotQuery) {
		t.Errorf("a writing statement: %v; want %v", err, ErrNotQuery)
	}
	if d.Invalid() {
		t.Error("the file counts as broken")
	}
}

func TestCommitReportsFullDisk(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "full.duckdb")
	d, err := Open(file, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	c := connect(t, d)
	if err := os.Symlink("/dev/full", file+".wal"); err != nil {
		t.Fatal(err)
	}
	if err := c.Exec("CREATE TABLE t AS SELECT 1 AS v"); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a commit on a full disk: %v; want %v", err, syscall.ENOSPC)
	}
}

func TestInvalidFileRunsNothingUntilReopened(t *testing.T) {
	t.Parallel()
	d, c := start(t)
	other, err := d.Connect()
	if err != nil {
		t.Fatal(err)
	}
	d.Invalidate()
	if err := c.Exec("SELECT 1"); !errors.Is(err, ErrInvalid) {
		t.Errorf("a statement runs: %v; want %v", err, ErrInvalid)
	}
	if _, err := d.Connect(); !errors.Is(err, ErrInvalid) {
		t.Errorf("a connection opens: %v; want %v", err, ErrInvalid)
	}
	if n := d.Interrupt(c); n != 1 {
		t.Errorf("%d other connections, want 1", n)
	}
	other.Close()
	if n := d.Interrupt(c); n != 0 {
		t.Errorf("%d other connections are left, want 0", n)
	}
}

func TestQueryEndsWithItsContext(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	ctx, cancel := context.WithCancel(t.Context())
	rows, err := c.Query(ctx, "SELECT i FROM range(10000000000) r(i)", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	if _, err := rows.Next(ctx); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := rows.Next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end of its context: %v; want %v", err, context.Canceled)
	}
}

func TestCancellationIsNeverLost(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	if err := c.Exec("CREATE TABLE o AS SELECT i, hash(i) / 3 AS v FROM range(3000) r(i)"); err != nil {
		t.Fatal(err)
	}

	for _, sql := range []string{
		"SELECT a.i FROM o a, o b, o c, o d ORDER BY a.v + b.v + c.v",
		"SELECT a.v + b.v, count(*) FROM o a, o b, o c, o d GROUP BY ALL",
	} {
		for i := range 20 {
			after := time.Duration(i*i*i) * 50 * time.Microsecond
			ctx, cancel := context.WithTimeout(t.Context(), after)
			pacetest.Returns(t, sql, func() {
				rows, err := c.Query(ctx, sql, nil, nil)
				if err == nil {
					rows.Close()
				}
				if !Is(err, Interrupted) {
					t.Errorf("%s, canceled after %v: error = %v, want an interruption", sql, after, err)
				}
			})
			cancel()
			if n, _, err := One[int64](c, "SELECT 1::BIGINT"); err != nil || n != 1 {
				t.Fatalf("the next statement: %d, %v; want 1", n, err)
			}
		}
	}
}

func TestTemporaryTableCanBeQueried(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	table := result.Table{Name: `a "b"`, Columns: []result.TableColumn{{Name: "x", Type: "INTERVAL"},
		{Name: "y", Type: "VARCHAR"}},
		Rows: [][]any{{time.Hour, "one"}, {nil, "two"}}}
	if err := c.CreateTemp(table); err != nil {
		t.Fatal(err)
	}
	rows, err := c.Query(t.Context(), `SELECT y FROM "a ""b""" WHERE x = INTERVAL 1 HOUR`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	b, err := rows.Next(t.Context())
	if err != nil || string(b.Columns[0].Bytes[0]) != "one" {
		t.Errorf("first batch = %v, %v; want one", b, err)
	}
	if _, err := rows.Next(t.Context()); !errors.Is(err, io.EOF) || rows.Tag() != "SELECT 1" {
		t.Errorf("tag and error at the end = %s, %v; want SELECT 1, EOF", rows.Tag(), err)
	}
}

func TestReturnedConnectionRetainsNoDeletedRows(t *testing.T) {
	t.Parallel()
	d, w := start(t)
	blocks := func() int64 {
		t.Helper()
		if err := w.ExecAlone("CHECKPOINT"); err != nil {
			t.Fatal(err)
		}
		n, _, err := One[int64](w, "SELECT used_blocks FROM pragma_database_size()")
		if err != nil {
			t.Fatal(err)
		}
		return n
	}

	if err := w.Exec("CREATE TABLE t AS SELECT hash(i) AS v FROM range(500000) r(i)"); err != nil {
		t.Fatal(err)
	}
	full := blocks()
	c, err := d.Borrow()
	if err != nil {
		t.Fatal(err)
	}

	if n, _, err := One[int64](c, "SELECT count(*) FROM t"); err != nil || n != 500000 {
		t.Fatalf("%d rows, %v; want 500000", n, err)
	}
	c.Return()
	if err := w.Exec("DELETE FROM t"); err != nil {
		t.Fatal(err)
	}
	if left := blocks(); left > full/2 {
		t.Errorf("%d of %d blocks are still used, want at most %v", left, full, full/2)
	}
}

func TestReturnedConnectionIsReusedWithoutItsState(t *testing.T) {
	t.Parallel()
	d, w := start(t)
	file, _, err := One[string](w, "SELECT path FROM duckdb_databases() WHERE NOT internal")
	if err == nil {
		err = w.Exec("CREATE TABLE t AS SELECT 1 AS v")
	}
	if err != nil {
		t.Fatal(err)
	}

	read := func(zone string, want int64) *Conn {
		c, err := d.Borrow()
		if err == nil {
			err = c.SetTimeZone(zone)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := One[string](c, "SELECT current_setting('TimeZone')"); err != nil || got != zone {
			t.Errorf("time zone %s: %v; want %v", got, err, zone)
		}

		rows, err := c.Query(t.Context(), "SELECT v FROM t", nil, nil)
		if err != nil {
			t.Fatal(err)
		}

		b, err := rows.Next(t.Context())
		if err != nil || b.Columns[0].Ints[0] != want || rows.Ended() {
			t.Errorf("first batch = %v, %v; want %d and no end yet", b, err, want)
		}
		if _, err := rows.Next(t.Context()); !errors.Is(err, io.EOF) || !rows.Ended() {
			t.Errorf("at the end: %v; want EOF and Ended", err)
		}
		rows.Close()
		c.Return()
		return c
	}

	first := read("Asia/Tokyo", 1)
	if n := d.Interrupt(w); n != 0 {
		t.Errorf("%d connections are in use, want 0", n)
	}
	if err := w.Exec("UPDATE t SET v = 2"); err != nil {
		t.Fatal(err)
	}

	if read("UTC", 2) != first {
		t.Error("another connection was opened")
	}
	w.Close()
	d.Close()
	again, err := Open(file, nil)
	if err != nil {
		t.Fatalf("the file is still open: %v", err)
	}
	again.Close()
}

func TestErrorOfAnotherThreadIsNoInterruption(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	if err := c.ExecAlone("SET threads = 4; SET preserve_insertion_order = false; CREATE TABLE many AS FROM range(1000000) r(i)"); err != nil {
		t.Fatal(err)
	}
	for n := range 20 {
		err := c.Each(t.Context(), "SELECT CASE WHEN i = $1 THEN error('odd') ELSE i END FROM many", []any{400_000 + 30_000*n},
			func([]result.Column, int) error { return nil })
		if !Is(err, InvalidInput) {
			t.Fatal(err)
		}
	}
}

func TestTemporaryTableKeepsTheOrderOfManyRows(t *testing.T) {
	t.Parallel()
	const rows = 12_345
	_, c := start(t)
	table := result.Table{Name: "report", Columns: []result.TableColumn{{Name: "n", Type: "BIGINT"}, {Name: "note", Type: "VARCHAR"}}}
	for n := range rows {
		var note any = "a text that is too long to be inlined"
		if n%2 == 0 {
			note = nil
		}
		table.Rows = append(table.Rows, []any{n, note})
	}

	if err := c.CreateTemp(table); err != nil {
		t.Fatal(err)
	}
	if got, _, err := One[int64](c, "SELECT count(*) FROM report WHERE n = rowid"); err != nil || got != rows {
		t.Errorf("rows in their order = %d, %v; want %d", got, err, rows)
	}
}

func TestDeadlockedStreamIsRunAgain(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	if err := c.ExecAlone("SET preserve_insertion_order = false; CREATE TABLE a AS FROM range(1000000); " +
		"CREATE TABLE b AS FROM range(10)"); err != nil {
		t.Fatal(err)
	}

	rows := 0
	const sql = "FROM a ANTI JOIN b USING (range) UNION ALL SELECT max(range) FROM a"
	err := c.Each(t.Context(), sql, nil, func([]result.Column, int) error { rows++; return nil })
	if err != nil || rows != 999_991 {
		t.Errorf("rows = %d, error = %v; want 999991 rows", rows, err)
	}
}
