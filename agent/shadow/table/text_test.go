package table

import (
	"path/filepath"
	"testing"

	"foreshadow/agent/shadow/duckdb"
)

func TestOnlyExtremeIntervalsAreInfinite(t *testing.T) {
	t.Parallel()
	db, err := duckdb.Open(filepath.Join(t.TempDir(), "test.duckdb"), map[string]string{"threads": "1"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	c, err := db.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	for fields, want := range map[string]string{ // months, days and microseconds
		"2147483647 2147483647 9223372036854775807":    "infinity",
		"-2147483648 -2147483648 -9223372036854775808": "-infinity",
		"2147483640 0 0":  "178956970 years",
		"-2147483648 0 0": "-178956970 years -8 mons",
		"2147483647 2147483647 9223372036854775806": "178956970 years 7 mons 2147483647 days 2562047788:00:54.775806",
	} {
		got, _, err := duckdb.One[string](c, "SELECT "+pgText("i", "INTERVAL")+" FROM (SELECT "+
			inText("$1::VARCHAR", "INTERVAL")+" AS i)", fields)
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", fields, got, err, want)
		}
	}
}
