package duckdb

import (
	"bytes"
	"errors"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"unsafe"
)

func TestAppenderKeepsStringsOfEveryLength(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	if err := c.Exec("CREATE TABLE strings (n BIGINT, t VARCHAR, b BLOB)"); err != nil {
		t.Fatal(err)
	}
	w, err := c.Appender("strings", 3)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()

	texts := []string{"", "a", "elevenbytes", "twelve bytes", "thirteen byte", "größe", "日本語日", "日本語日本",
		strings.Repeat("ü", 3000), strings.Repeat("x", blockSize/4), strings.Repeat("y", blockSize/4+1),
		strings.Repeat("z", 2*blockSize), strings.Repeat("w", maxWaiting)}
	const rows = 5000
	text := func(i int) string {
		if i < 3*len(texts) {
			return texts[i%len(texts)]
		}
		return strings.Repeat(strconv.Itoa(i), i%60)
	}

	raw := func(i int) []byte { return append([]byte{0xff, 0, byte(i)}, bytes.Repeat([]byte{0xfe}, i%30)...) }
	var b []byte // used again for every row
	for i := range rows {
		Set(w, 0, int64(i))
		b = append(b[:0], text(i)...)
		w.Varchar(1, b)
		clear(b)
		w.Blob(2, raw(i))
		if err := w.Next(); err != nil {
			t.Fatal(err)
		}
		if w.n == 0 && i < rows/2 || i == rows/2 {
			if err := w.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}

	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	got, err := c.Rows("SELECT t, b FROM strings ORDER BY n")
	if err != nil || len(got) != rows {
		t.Fatalf("%d rows: %v; want %v", len(got), err, rows)
	}
	for i, r := range got {
		if r[0] != text(i) || r[1] != string(raw(i)) {
			t.Fatalf("row %d came back as %.40q and %.40q, not %.40q and %.40q", i, r[0], r[1], text(i), raw(i))
		}
	}
}

func TestIntegersBeyondTheirTypeAreRefused(t *testing.T) {
	t.Parallel()
	var v int16
	c := &cell{ptr: unsafe.Pointer(&v)}
	for text, want := range map[string]int16{"0": 0, "-1": -1, "32767": math.MaxInt16, "-32768": math.MinInt16} {
		if err := putInt[int16](c, 0, []byte(text)); err != nil || v != want {
			t.Errorf("%s is read as %d: %v; want %v", text, v, err, want)
		}
	}

	for _, text := range []string{"", "-", "32768", "-32769", "1.5", "65536", "9999999999999999999999"} {
		if err := putInt[int16](c, 0, []byte(text)); err == nil {
			t.Errorf("%q is read as %d, want an error", text, v)
		}
	}

	var n int64
	wide := &cell{ptr: unsafe.Pointer(&n)}
	for text, want := range map[string]int64{
		"9223372036854775807": math.MaxInt64, "-9223372036854775808": math.MinInt64,
		"-999999999999999999": -999999999999999999,
	} {
		if err := putInt[int64](wide, 0, []byte(text)); err != nil || n != want {
			t.Errorf("%s is read as %d, want %v", text, n, want)
		}
	}

	for _, text := range []string{"9223372036854775808", "--1", "1-"} {
		if err := putInt[int64](wide, 0, []byte(text)); err == nil {
			t.Errorf("%q is read as %d, want an error", text, n)
		}
	}
}

// TestLongTransactionNeedsLittleMemory appends many rows in one transaction, in which the catalog changes too: what is
// appended must go to the file before the transaction ends.
func TestLongTransactionNeedsLittleMemory(t *testing.T) {
	t.Parallel()
	d, err := Open(filepath.Join(t.TempDir(), "test.duckdb"), map[string]string{"threads": "2", "memory_limit": "100MB",
		"preserve_insertion_order": "false"})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	c, err := d.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := errors.Join(c.Exec("CREATE TABLE numbers (n BIGINT, twice BIGINT)"), c.Begin()); err != nil {
		t.Fatal(err)
	}

	w, err := c.Appender("numbers", 2)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := c.Exec("CREATE TABLE other (n BIGINT)"); err != nil {
		t.Fatal(err)
	}

	const rows = 2_000_000
	for i := range rows {
		Set(w, 0, int64(i))
		Set(w, 1, int64(2*i))
		if err := w.Next(); err != nil {
			t.Fatal(err)
		}
	}

	kept, _, err := One[float64](c, "SELECT sum(memory_usage_bytes + temporary_storage_bytes)::DOUBLE FROM duckdb_memory() "+
		"WHERE tag = 'IN_MEMORY_TABLE'")
	if err != nil || kept > rows*16/2 {
		t.Errorf("DuckDB keeps %.0f bytes of %d: %v", kept, rows*16, err)
	}
}

func TestStatementsCannotReadRowsOfAppender(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	if err := c.Exec("FROM " + feedName + "('')"); !Is(err, Binder) {
		t.Errorf("a call by somebody else: %v; want a Binder error", err)
	}
}
