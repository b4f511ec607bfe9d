package duckdb

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// randomNumber has up to so many digits, often the same ones, so that quotients end in halves and nines.
func randomNumber(rnd *rand.Rand, most int) string {
	from := []string{"0123456789", "09", "05", "01", "9"}[rnd.IntN(5)]
	digits := make([]byte, 1+rnd.IntN(most))
	for i := range digits {
		digits[i] = from[rnd.IntN(len(from))]
	}
	return fmt.Sprintf("%s%se-%d", []string{"", "-"}[rnd.IntN(2)], digits, rnd.IntN(len(digits)+3))
}

func TestNumericFunctionsMatchPostgreSQL(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	_, c := start(t)
	text := func(call string) string { return "numeric_text(numeric_" + call + ")" }
	key := func(of string) string { return "numeric_key(" + of + ")" }
	for _, f := range []struct {
		postgres, ours string
		digits         int
	}{
		{"a", "numeric_text(a)", 60}, {"a", text("of(a)"), 38},
		{"a + b", text("add(a, b)"), 17}, {"a - b", text("sub(a, b)"), 17}, {"a * b", text("mul(a, b)"), 19},
		{"a / nullif(b, 0)", "CASE WHEN b::DOUBLE <> 0 THEN " + text("div(a, b)") + " END", 9},
		{"a / 7", text("div(a, 7)"), 35}, {"a / -0.0625", text("div(a, -0.0625)"), 30},
		{"round(a, 2)", text("round(a, 2)"), 36}, {"trunc(a, 3)", text("trunc(a, 3)"), 35},
		{"floor(a)", text("floor(a, 0)"), 38}, {"ceil(a)", text("ceil(a, 0)"), 38},
		{"sign(a - b)", text("compare(a, b)"), 60}, {"sign(a - b)", text("compare(a, b)"), 2},
		{"a < b", key("a") + " < " + key("b"), 38}, {"a = b", key("a") + " = " + key("b"), 2},
	} {
		rnd, given := rand.New(rand.NewPCG(1, uint64(f.digits))), []string{"(NULL, 1)", "(1, NULL)"}
		for range 3000 {
			given = append(given, "("+randomNumber(rnd, f.digits)+", "+randomNumber(rnd, f.digits)+")")
		}
		var rows []string
		for _, row := range pg.Query(t, "postgres", "SELECT format('(%L, %L, %L)', a, b, ("+f.postgres+")::text) FROM (VALUES "+
			strings.Join(given, ", ")+") v (a, b)") {
			rows = append(rows, row[0])
		}
		wrong, err := c.Rows("FROM (SELECT *, (" + f.ours + ")::VARCHAR AS got FROM (VALUES " + strings.Join(rows, ", ") +
			") v (a, b, want)) WHERE got IS DISTINCT FROM want LIMIT 3")
		if err != nil || len(wrong) > 0 {
			t.Errorf("%s: wrong results = %v, %v; want none", f.postgres, wrong, err)
		}
	}
}

func TestNumericFunctionsLoseNoDigitSilently(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	for call, want := range map[string]string{
		"div(1, 0.0)": "FS22012", "of('NaN')": "FS0A000", "of('-Infinity')": "FS0A000", "of('')": "FS0A000",
		"exact(1.25, 1)": "FS22003", "mul('" + strings.Repeat("9", 20) + "', '" + strings.Repeat("9", 19) + "')": "FS22003",
		"key('1" + strings.Repeat("0", 37) + "1')": "FS22003", "of(1e0::DOUBLE)": "not numeric", "of({s: 1, v: 1})": "not numeric",
	} {
		if _, err := c.Rows("SELECT numeric_" + call + ".s"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", call, err, want)
		}
	}
}
