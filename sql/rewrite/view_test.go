package rewrite

import (
	"context"
	"strings"
	"testing"
)

func TestOnlyConditionsThatCannotFailPassAViewBarrier(t *testing.T) {
	t.Parallel()
	const mine = "SELECT id, qty, amount * 2 AS twice, note FROM orders WHERE paid"
	for _, c := range []struct {
		view, sql string
		barrier   bool
	}{
		{mine, "SELECT sum(twice / qty) FROM v WHERE id = 5 AND qty IN (1, 2) AND twice BETWEEN 1 AND 2 AND (qty IS NULL OR id > qty)", false},
		{mine, "SELECT id FROM v JOIN customers c USING (id) WHERE c.\"Name\" LIKE 'x%' AND EXISTS (SELECT FROM v w WHERE w.id = c.id)", false},
		{mine, "SELECT qty, max(id) FROM v GROUP BY qty HAVING sum(id / qty) > 3 ORDER BY 1 / qty", false},
		{mine, "SELECT id FROM v WHERE 10 / qty > 1", true},
		{mine, "SELECT id FROM v WHERE qty + 1 > 1", true},
		{mine, "SELECT id FROM v WHERE qty::text::int > 1", true},
		{mine, "SELECT id FROM v WHERE (SELECT c.id FROM customers c WHERE c.id > v.id) = 1", true},
		{mine, "SELECT v.id FROM v JOIN customers c ON c.id = 10 / v.id", true},
		{mine, "SELECT x FROM (SELECT 10 / qty AS x FROM v) q WHERE x > 1", true},
		{mine, "SELECT qty FROM v GROUP BY qty HAVING 10 / qty > 1", true},
		{"SELECT id, 10 / qty AS part FROM orders WHERE paid", "SELECT id FROM v WHERE part > 1", true},
		{"SELECT qty, sum(10 / qty) AS part FROM orders WHERE paid GROUP BY qty", "SELECT part FROM v WHERE qty > 1", false},
		{"SELECT o.id, c.id AS qty FROM orders o JOIN customers c USING (id)", "SELECT id FROM v WHERE 10 / qty > 1", true},
		{"SELECT id, qty FROM orders", "SELECT id FROM v WHERE 10 / qty > 1", false}, // it hides nothing
		{"SELECT id, qty FROM orders UNION ALL SELECT id, qty FROM orders", "SELECT id FROM v WHERE 10 / qty > 1", false},
		{"SELECT id, qty FROM orders UNION ALL SELECT id, qty FROM orders WHERE paid", "SELECT id FROM v WHERE 10 / qty > 1", true},
	} {
		q, err := Parse(c.sql, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := q.ExpandView(`"v"`, c.view, true, nil); err != nil {
			t.Fatal(err)
		}

		constants, err := q.Constants(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		in := Input{Relations: relations, Types: described}
		for _, sql := range constants {
			in.Constants = append(in.Constants, Constant{SQL: sql, OID: 23, TypMod: -1})
		}

		plan, err := q.Translate(in)
		if err != nil {
			t.Errorf("%s: %v", c.sql, err)
			continue
		}
		if got := strings.Contains(plan.body, "OFFSET 0"); got != c.barrier {
			t.Errorf("%s of %s: barrier = %v, want %v\n%s", c.sql, c.view, got, c.barrier, plan.body)
		}
	}
}
