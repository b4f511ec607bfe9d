package statement

import (
	"fmt"
	"strings"
	"testing"
)

func TestParameterizeReplacesOnlyValuesOfColumns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want, values string }{
		{"SELECT 1 FROM t WHERE a = -5 AND b = $1 LIMIT 3", "SELECT 1 FROM t WHERE a = $2 AND b = $1 LIMIT 3", "map[2:-5]"},
		{"SELECT a::varchar(9) FROM t WHERE d ->> 'k' = 'it''s' ORDER BY 1",
			"SELECT a::varchar(9) FROM t WHERE d ->> 'k' = $1 ORDER BY 1", "map[1:it's]"},
		{"SELECT extract(year FROM a) FROM t WHERE a > now() - interval '1 day' AND b LIKE '%x' AND c <> 0 AND d = true",
			"SELECT extract(year FROM a) FROM t WHERE a > now() - interval '1 day' AND b LIKE '%x' AND c <> 0 AND d = true",
			"map[]"},
		{"UPDATE t SET a = 1.5, b = b + 1 WHERE c IN (0, 2)", "UPDATE t SET a = $1, b = b + 1 WHERE c IN ( $2, $3)",
			"map[1:1.5 2:0 3:2]"},
		{"SELEC 1", "SELEC 1", "map[]"},
	} {
		text, values := Parameterize(c.text)
		if text = strings.Join(strings.Fields(text), " "); text != c.want || fmt.Sprint(values) != c.values {
			t.Errorf("Parameterize(%q) = %q, %v; want %q, %s", c.text, text, values, c.want, c.values)
		}
	}
}
