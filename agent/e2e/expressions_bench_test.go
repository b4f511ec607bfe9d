package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

const sales = `CREATE ROLE analyst LOGIN;
CREATE TABLE sales (id int PRIMARY KEY, paid boolean, amount numeric(12,2), quantity int, loose numeric, began timestamptz, ended timestamptz,
  note text);
INSERT INTO sales SELECT i, i % 3 > 0, nullif(i % 99991, 7) / 100.0, 1 + i % 9, i % 7919 * 0.25, t, t + i % 5000 * interval '1 s',
  ' sale number ' || i || ' '
  FROM generate_series(1, 2000000) i, LATERAL (SELECT timestamptz '2024-01-01 UTC' + i * interval '17.3 s') x (t);
ANALYZE sales;
GRANT SELECT ON sales TO analyst;`

// BenchmarkExpressions compares the agent with the primary on two million rows, in what reports ask for and DuckDB does
// not compute as PostgreSQL does by itself. Each figure is the agent's time against the primary's.
func BenchmarkExpressions(b *testing.B) {
	file := filepath.Join(b.TempDir(), "sales.sql")
	if err := os.WriteFile(file, []byte(sales), 0o600); err != nil {
		b.Fatal(err)
	}

	d := startDev(b, "", "--init", file)
	agent, primary := connectTo(b, d.url(b, "analyst", "shop")), connectTo(b, d.primary)
	simple(b, agent, "SET TimeZone = 'UTC'")
	simple(b, primary, "SET TimeZone = 'UTC'")
	for b.Loop() {
		for name, sql := range map[string]string{
			"sum-of-case":   "SELECT sum(CASE WHEN paid THEN amount ELSE 0 END) FROM sales",
			"above-average": "SELECT count(*) FROM sales WHERE amount > (SELECT avg(amount) FROM sales)",
			"division":      "SELECT sum(amount / quantity) FROM sales",
			"no-precision":  "SELECT sum(loose), max(loose) FROM sales",
			"by-month":      "SELECT date_trunc('month', began), count(*) FROM sales GROUP BY 1",
			"seconds":       "SELECT avg(extract(epoch FROM ended - began)) FROM sales",
			"longest":       "SELECT max(ended - began) FROM sales",
			"trim":          "SELECT max(length(trim(note))) FROM sales",
		} {
			through, direct := medianOf(5, func() { drain(b, agent, sql) }), medianOf(5, func() { drain(b, primary, sql) })
			b.ReportMetric(through.Seconds()/direct.Seconds(), "x-"+name)
		}
	}
}
