package duckdb

import "testing"

func TestTrimFunctionsMatchDuckDB(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	if err := c.Exec(`CREATE TABLE t AS SELECT repeat(' ', i % 3) || ['', chr(160), chr(9), NULL, 'é '][i % 5 + 1] ||
		repeat(i::VARCHAR, CASE WHEN i % 701 = 0 THEN 20000 ELSE i % 31 END) || repeat(' ', i % 7) AS s FROM range(9000) r(i)`); err != nil {
		t.Fatal(err)
	}
	for _, own := range []string{"trim", "ltrim", "rtrim"} {
		same, _, err := One[int64](c, "SELECT count(*) FROM t WHERE "+own+"_spaces(s) IS NOT DISTINCT FROM "+own+"(s, ' ')")
		if err != nil || same != 9000 {
			t.Errorf("%s: %d of 9000 texts are the same: %v", own, same, err)
		}
	}
}
