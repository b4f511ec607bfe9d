package rewrite

import (
	"fmt"
	"testing"
)

func TestFieldNotationMayCallFunctions(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]string{
		"SELECT t.id, t.*, other FROM t":               "[] [{ id}]",
		"SELECT t.to_json FROM t":                      "[] [{ to_json}]",
		"SELECT (id).abs[1].sign FROM t":               "[{ abs} { sign}] [{ abs} { sign}]",
		"SELECT c.chart FROM foreshadow.chart('a') c":  "[{foreshadow chart}] [{foreshadow chart}]",
		"SELECT c.id FROM CAST(1 AS integer) c":        "[{ id}] [{ id}]",
		"SELECT random.id, t.id FROM random(), t AS t": "[{ random} { id}] [{ random} { id}]",
	} {
		q := &Query{stmt: parse(sql)}
		q.collect()
		if got := fmt.Sprint(q.Functions(), q.MayCall()); got != want {
			t.Errorf("%s calls %s, want %s", sql, got, want)
		}
	}
}
