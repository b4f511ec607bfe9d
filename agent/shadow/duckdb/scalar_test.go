package duckdb

import (
	"fmt"
	"testing"

	"foreshadow/sql/result"
)

// DuckDB passes such a vector in the fourth inequality of a join.
func TestGoFunctionsAcceptVectorsThatAreNotFlat(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	// With two threads, such a join has once ended with an internal error of DuckDB 1.5.6, apparently from a race.
	if err := c.Exec("SET threads = 1"); err != nil {
		t.Fatal(err)
	}
	if err := c.Exec(`CREATE TABLE t AS SELECT i AS x, hash(i) % 3000 AS y, hash(i + 9) % 7 AS z, nullif(i % 4, 3)::INTEGER AS n,
		n::VARCHAR AS s, make_timestamp(n) AS moment FROM range(3000) r(i)`); err != nil {
		t.Fatal(err)
	}

	digit := func(args []result.Column, i int, b []byte) ([]byte, error) {
		if args[0].Null(i) {
			return nil, nil
		}
		return fmt.Append(b, args[0].Ints[i]), nil
	}

	if err := c.Define("digit", []string{"INTEGER"}, digit); err != nil {
		t.Fatal(err)
	}
	twice := func(v []byte) ([]byte, bool, error) { return fmt.Appendf(nil, "%s%[1]s", v), false, nil }
	if err := c.DefineReplacement("twice", "VARCHAR", twice); err != nil {
		t.Fatal(err)
	}

	count := func(of string) int64 {
		n, _, err := One[int64](c, "SELECT count(*) FROM t a JOIN t b ON a.x < b.x AND a.y > b.y AND a.z < b.z AND "+
			fmt.Sprintf(of, "a")+" <> "+fmt.Sprintf(of, "b"))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}

	want := count("%s.n")
	for _, of := range []string{"rtrim_spaces(%s.s)", "utc_timestamptz(%s.moment)", "numeric_text(%s.n)", "numeric_key(%s.n).v",
		"digit(%s.n)", "twice(%s.s)"} {
		if got := count(of); got != want || got == 0 {
			t.Errorf("by %s %d pairs differ, want %d", of, got, want)
		}
	}
}
