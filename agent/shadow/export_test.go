package shadow

import "testing"

// TestExportIsBounded writes 200 MB of wide rows to Parquet with less memory than they have.
func TestExportIsBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	opened := func(limit string) *DB {
		d, err := Open(t.Context(), Options{Dir: dir, MemoryLimit: limit, Threads: 2})
		if err != nil {
			t.Fatal(err)
		}
		return d
	}

	const rows = 48_000
	d := opened("2GB")
	c, err := d.file.connect()
	if err != nil {
		t.Fatal(err)
	}

	err = c.Exec("CREATE TABLE wide AS SELECT i, repeat(md5(i::VARCHAR), 128) AS s FROM range($1) t(i)", rows)
	c.Close()
	if err == nil {
		err = d.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	d = opened("200MB")
	defer d.Close()
	if c, err = d.file.connect(); err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	f, err := d.archive.Export(c, "wide.parquet", "FROM wide")
	if err != nil {
		t.Fatal(err)
	}
	if f.Rows != rows {
		t.Errorf("%d rows were written, want %v", f.Rows, rows)
	}
}
