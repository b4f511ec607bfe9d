package orchestrator_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// BenchmarkPlans builds an instance of plans of a terabyte in 100 tables with 300 indexes.
func BenchmarkPlans(b *testing.B) {
	var ddl strings.Builder
	for i := range 100 {
		fmt.Fprintf(&ddl, `CREATE TABLE t%d (id bigint PRIMARY KEY, a int, b text, c timestamptz, d numeric, e text, f int, g text);
			INSERT INTO t%[1]d SELECT x, x %% 50, md5(x::text), timestamptz '2026-01-01' + x * interval '1 hour', x / 7.0,
			  md5('e' || x), x %% 999, 'g' || x %% 200 FROM generate_series(1, 1000) x;
			CREATE INDEX ON t%[1]d (a); CREATE INDEX ON t%[1]d (c);`, i)
	}

	p := newPrimary(b, ddl.String())
	p.Exec(b, p.db, "VACUUM ANALYZE")
	for i := range 100 {
		p.growth[fmt.Sprintf("public.t%d", i)] = 46e6
	}

	o := newOrchestrator(b, p, nil)
	for b.Loop() {
		begin := time.Now()
		build(b, o, "plans", map[string]string{"fidelity": "plan"})
		b.ReportMetric(time.Since(begin).Seconds(), "s")
		for _, i := range o.Registry.List() {
			b.ReportMetric(float64(i.SizeBytes)/1e6, "MB")
		}
		if err := o.Drop(within(b), "plans"); err != nil {
			b.Fatal(err)
		}
	}
}
