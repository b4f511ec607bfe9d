package planonly_test

import (
	"embed"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/pgtest"
)

//go:embed testdata
var testdata embed.FS

func file(t testing.TB, name string) string {
	t.Helper()
	content, err := testdata.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// start is when the schemas of testdata begin; half of their 180 days have passed when the statistics are read.
var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// load fills a database with a schema of testdata, as it is after some days.
func load(t testing.TB, pg *pgtest.Server, db, schema string, first, all, days int) {
	t.Helper()
	pg.CreateDatabase(t, db)
	conn := pg.Conn(t, db)
	for _, sql := range []string{file(t, "functions.sql"), strings.NewReplacer("{first}", fmt.Sprint(first),
		"{all}", fmt.Sprint(all), "{days}", fmt.Sprint(days)).Replace(file(t, schema+".sql")), "VACUUM ANALYZE"} {
		if _, err := conn.Exec(within(t), sql); err != nil {
			t.Fatal(err)
		}
	}
}

// plan is EXPLAIN's JSON, as far as it is compared.
type plan struct {
	Node     string  `json:"Node Type"`
	Relation string  `json:"Relation Name"`
	Index    string  `json:"Index Name"`
	Join     string  `json:"Join Type"`
	Strategy string  `json:"Strategy"`
	Rows     float64 `json:"Plan Rows"`
	Cost     float64 `json:"Total Cost"`
	Plans    []plan  `json:"Plans"`
}

func (p plan) shape() string {
	var b strings.Builder
	fmt.Fprint(&b, p.Node, " ", p.Join, p.Strategy, p.Relation, " ", p.Index)
	for _, c := range p.Plans {
		fmt.Fprint(&b, "(", c.shape(), ")")
	}
	return b.String()
}

func explain(t testing.TB, pg *pgtest.Server, db, query string) plan {
	t.Helper()
	var out []struct{ Plan plan }
	if err := json.Unmarshal([]byte(pg.Query(t, db, "EXPLAIN (FORMAT JSON) "+query)[0][0]), &out); err != nil {
		t.Fatal(err)
	}
	return out[0].Plan
}

// truth compares the plans of a future that was really loaded with those that were projected from a small beginning.
type truth struct{ queries, shapes, costs, today int }

func (r *truth) add(other truth) {
	r.queries += other.queries
	r.shapes += other.shapes
	r.costs += other.costs
	r.today += other.today
}

func compare(t testing.TB, pg *pgtest.Server, schema string, first, all int) truth {
	t.Helper()
	now, then := schema+"_now", schema+"_then"
	load(t, pg, now, schema, first, first, 90)
	load(t, pg, then, schema, first, all, 180)
	statistics := read(t, pg, now, nil)
	statistics.At = start.AddDate(0, 0, 90)
	to := planonly.Projection{At: start.AddDate(0, 0, 180), Rows: map[string]float64{}}
	for _, table := range read(t, pg, then, nil).Tables {
		to.Rows[table.Relation()] = table.Size.Rows
	}

	s := emptyCopy(t, pg, now, schema+"_plan")
	if err := s.Apply(within(t), statistics.Project(to)); err != nil {
		t.Fatal(err)
	}

	var r truth
	for _, q := range strings.Split(strings.TrimSpace(file(t, schema+".queries")), "\n") {
		q = strings.ReplaceAll(q, "{then}", to.At.Format(time.DateOnly))
		want, got := explain(t, pg, then, q), explain(t, pg, schema+"_plan", q)
		r.queries++
		if want.shape() == explain(t, pg, now, q).shape() {
			r.today++
		}
		same, off := want.shape() == got.shape(), got.Cost/want.Cost-1
		if same {
			r.shapes++
		}
		if math.Abs(off) <= 0.2 {
			r.costs++
		}
		if !same || math.Abs(off) > 0.2 {
			t.Logf("%s\n  cost %+.0f %% (%.0f, really %.0f), rows %.0f, really %.0f\n  got  %s\n  want %s", q, 100*off, got.Cost,
				want.Cost, got.Rows, want.Rows, got.shape(), want.shape())
		}
	}
	t.Logf("%s: %d queries, %d with the same shape, %d with a cost within 20 %%", schema, r.queries, r.shapes, r.costs)
	return r
}

// BenchmarkPlans loads about half a million rows of each schema's largest table; the beginnings are 50 times smaller.
func BenchmarkPlans(b *testing.B) {
	for b.Loop() {
		var all truth
		for _, x := range []struct {
			schema     string
			first, all int
		}{{"shop", 800, 40000}, {"events", 40, 2000}, {"tenants", 160, 8000}} {
			pg := pgtest.Start(b, "autovacuum=off", "shared_buffers=512MB", "max_wal_size=8GB", "work_mem=64MB")
			r := compare(b, pg, x.schema, x.first, x.all)
			b.ReportMetric(100*float64(r.shapes)/float64(r.queries), x.schema+"-%same-plan")
			b.ReportMetric(100*float64(r.costs)/float64(r.queries), x.schema+"-%cost-within-20%")
			all.add(r)
		}
		b.ReportMetric(100*float64(all.shapes)/float64(all.queries), "%same-plan")
		b.ReportMetric(100*float64(all.today)/float64(all.queries), "%same-plan-today")
		b.ReportMetric(100*float64(all.costs)/float64(all.queries), "%cost-within-20%")
	}
}

// TestProjectedPlansMatchThoseOfRealGrowth is a small version of BenchmarkPlans.
func TestProjectedPlansMatchThoseOfRealGrowth(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	var r truth
	r.add(compare(t, pg, "shop", 100, 2000))
	r.add(compare(t, pg, "events", 10, 200))
	r.add(compare(t, pg, "tenants", 25, 500))
	if r.shapes*10 < r.queries*8 || r.costs*10 < r.queries*8 {
		t.Errorf("of %d queries, %d have the same plan and %d a cost within 20 %%; want 80 %% each",
			r.queries, r.shapes, r.costs)
	}
}
