package rewrite

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"foreshadow/sql/sqlerr"
)

func nested(wrapper, core string, n int) string {
	before, after, _ := strings.Cut(wrapper, "@")
	return strings.Repeat(before, n) + core + strings.Repeat(after, n)
}

// TestTranslationIsLinear nests the constructs whose translations print an argument more than once.
func TestTranslationIsLinear(t *testing.T) {
	t.Parallel()
	const levels = 14 // the most that sql/pgquery accepts for BETWEEN
	for core, wrappers := range map[string][]string{
		"id::text": {"replace(@, 'a', 'b')", "upper(@)", "coalesce(nullif(@, ''), 'x')", "substr('abc', length(@), 2)"},
		"id": {"id / (@)", "mod(id, @)", "nullif(@, 0)", "(@)::text::int", "strpos('a', (@)::text)",
			"CASE @ WHEN 1 THEN 2 WHEN 3 THEN id END"},
		"weight":     {"(@) * weight", "weight / (@)", "round(@)", "exp(@)", "(@)::float4::float8"},
		"paid":       {"(@) BETWEEN false AND paid"},
		"created_at": {"to_timestamp(extract(year FROM @))", "created_at + (@ - created_at)"},
	} {
		for _, w := range wrappers {
			text, err := translate("SELECT "+nested(w, core, levels)+" FROM orders", Collation{})
			if err != nil || len(text) > levels*2*maxRepeated {
				t.Errorf("%s: %d bytes, %v, want at most %d bytes", w, len(text), err, levels*2*maxRepeated)
			}
		}
	}
}

// Each case has a size that DuckDB plans quickly, and one that is left to PostgreSQL or refused.
func TestQueriesThatDuckDBPlansSlowlyAreNotTranslated(t *testing.T) {
	t.Parallel()
	const fallback, refused = sqlerr.FeatureNotSupported, sqlerr.StatementTooComplex
	for _, c := range []struct {
		statement, wrapper, core string
		small, large             int
		code                     string
	}{
		{"SELECT %s FROM orders", "(SELECT @)", "id", 10, 22, fallback},
		{"SELECT %s FROM orders", "EXISTS (SELECT FROM orders WHERE @)", "paid", 10, 22, fallback},
		{"SELECT %s FROM orders", "((@) AND id > 0 OR id < 0)", "paid", 24, 30, fallback},
		{"%s", "SELECT max(id) AS id FROM (@) o", "SELECT id FROM orders", 10, 22, fallback},
		{"%s", "WITH q AS (@) SELECT max(id) AS id FROM q", "SELECT id FROM orders", 10, 22, fallback},
		{"%s", "SELECT id + id AS id FROM (@) o", "SELECT id FROM orders", 10, 22, refused},
		{"SELECT 1 FROM %s", "@ JOIN (SELECT id FROM orders) o USING (id)", "orders", 40, 80, fallback},
		{"SELECT 1 FROM orders WHERE %s", "@ AND id IN (SELECT 1)", "paid", 40, 80, fallback},
		{"SELECT %s FROM orders", "@, rank() OVER (ORDER BY id)", "id", 200, 300, fallback},
		{"SELECT 1 FROM orders GROUP BY CUBE (%s)", "@, qty", "id", 7, 10, fallback},
		{"SELECT %s FROM orders", "@, " + nested("@ + id", "id", 300), "id", 1, 10, fallback},
		{"SELECT %s FROM orders", "((@), id) IN ((true, 1), (false, 2))", "paid", 5, 30, refused},
	} {
		for n, want := range map[int]string{c.small: "", c.large: c.code} {
			_, err := translate(fmt.Sprintf(c.statement, nested(c.wrapper, c.core, n)), Collation{})
			if sqlerr.Code(err) != want {
				t.Errorf("%.60s, %d times: got %v, want %q", c.wrapper, n, err, want)
			}
		}
	}
}

func TestViewsThatDoubleAreRefused(t *testing.T) {
	t.Parallel()
	q, err := Parse("SELECT * FROM v0", nil)
	for i := 0; i < 30 && err == nil; i++ {
		definition := fmt.Sprintf("SELECT '%s' FROM v%d a, v%[2]d b", strings.Repeat("x", 5000), i+1)
		err = q.ExpandView(fmt.Sprintf(`"v%d"`, i), definition, false, nil)
	}
	if sqlerr.Code(err) != sqlerr.StatementTooComplex {
		t.Errorf("ExpandView = %v, want SQLSTATE 54001", err)
	}
}

func TestTranslationIsInterrupted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	q, err := Parse("SELECT id + 1::int FROM orders", nil)
	if err != nil {
		t.Fatal(err)
	}
	_, constantsErr := q.Constants(ctx)
	_, err = q.Translate(Input{Relations: relations, Interrupted: ctx.Err})
	if sqlerr.Code(constantsErr) != sqlerr.QueryCanceled || sqlerr.Code(err) != sqlerr.QueryCanceled {
		t.Errorf("Constants = %v and Translate = %v, want SQLSTATE 57014 from both", constantsErr, err)
	}
}
