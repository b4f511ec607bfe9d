package shadow

import (
	"path/filepath"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
)

// The file has the changes after a commit, and the column numbers that Iceberg needs.
func TestChangesAreWrittenToParquet(t *testing.T) {
	t.Parallel()
	d, rel := start(t, t.TempDir()), items()
	defer d.Close()
	load(t, d, rel, 10)
	put(t, d, 20, change.Change{Op: change.Insert, Relation: rel, After: row("1", "one", "1")})
	put(t, d, 30, change.Change{Op: change.Insert, Relation: rel, After: row("2", "two", "2")},
		change.Change{Op: change.Delete, Relation: rel, Before: row("1", "-", "-")})
	file := filepath.Join(d.archive.Dir, "changes.parquet")
	c, err := d.Changes(t.Context(), change.Range{Last: 20}, file)
	if want := (change.Range{Rows: 2, First: 30, Last: 30, From: stamp(30), To: stamp(30)}); err != nil || c.Rows != want.Rows ||
		c.First != want.First || c.Last != want.Last || !c.From.Equal(want.From) || !c.To.Equal(want.To) {
		t.Fatalf("Changes() = %+v, %v; want %+v", c, err, want)
	}

	got := ask(t, d, "SELECT lsn, seq, xid, relation, transaction_type, primary_key, before, after, schema_version FROM "+
		duckdb.ReadParquet(file)+" ORDER BY lsn, seq")
	want := `30|0|30|public.items|insert|{"id": 2}|~|{"id": 2, "body": "two", "n": 2}|1
30|1|30|public.items|delete|{"id": 1}|{"id": 1}|~|1`
	if got != want {
		t.Errorf("changes:\n%s\nwant\n%v", got, want)
	}

	got = ask(t, d, "SELECT string_agg(field_id || ' ' || name, ', ' ORDER BY field_id) FROM parquet_schema("+
		quote.Standard(file)+") WHERE field_id IS NOT NULL")
	if want := "1 commit_time, 2 lsn, 3 seq, 4 xid, 5 relation, 6 transaction_type, 7 primary_key, 8 before, 9 after, " +
		"10 unknown_columns, 11 schema_version"; got != want {
		t.Errorf("columns: %s; want %v", got, want)
	}
	for after, broken := range map[history.LSN]bool{0: false, 15: true, 20: false} {
		if c, err = d.Changes(t.Context(), change.Range{Last: after}, file); err != nil || c.Broken != broken {
			t.Errorf("after %v: %+v, %v; want Broken = %t", after, c, err, broken)
		}
	}

	if c, err = d.Changes(t.Context(), change.Range{Last: 30}, file); err != nil || c.Rows != 0 {
		t.Errorf("after the last commit: %+v, %v; want no rows", c, err)
	}
	for name, from := range map[string]change.Range{ // of another timeline, where the positions went further
		"known":         {Last: 20, At: stamp(20), Stream: "1 0/0"},
		"lost":          {Last: 35, At: stamp(25), Stream: "1 0/0"},
		"same position": {Last: 30, At: stamp(25), Stream: "1 0/0"},
	} {
		c, err = d.Changes(t.Context(), from, file)
		if err != nil || c.Rows != 2 || c.Last != 30 || !c.At.Equal(stamp(30)) || c.Broken != (name != "known") {
			t.Errorf("%s: %+v, %v; want 2 rows up to LSN 30, broken unless the commit is known", name, c, err)
		}
	}
}
