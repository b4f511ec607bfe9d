package planonly_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
)

// column projects a table of 1000 rows to 10000 within as many days as its times are old, and gives one of its columns.
func column(t *testing.T, c planonly.Column) planonly.Column {
	t.Helper()
	at := time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC)
	c.Name = "c"
	customers := planonly.Table{Schema: "public", Name: "customers", Size: planonly.Size{Pages: 10, Rows: 100},
		Columns: []planonly.Column{{Name: "id", Type: "bigint", Distinct: -1, Histogram: []string{"1", "50", "100"}}}}
	orders := planonly.Table{Schema: "public", Name: "orders", Size: planonly.Size{Pages: 10, Rows: 1000, AllVisible: 5},
		Columns: []planonly.Column{c}, References: []planonly.Reference{{Schema: "public", Table: "customers",
			Columns: []string{"customer_id"}, ParentColumns: []string{"id"}}}}
	if c.Type == "bigint" && c.Distinct == 100 {
		orders.References[0].Columns[0] = "c"
	}
	s := planonly.Statistics{At: at, Tables: []planonly.Table{customers, orders}}
	then := s.Project(planonly.Projection{At: at.AddDate(0, 0, 90), Rows: map[string]float64{"public.orders": 10000,
		"public.customers": 400}})
	if size := then.Tables[1].Size; size.Rows != 10000 || size.AllVisible != size.Pages/2 {
		t.Errorf("size is %+v, want 10000 rows and half of the pages visible", size)
	}
	return then.Tables[1].Columns[0]
}

func TestProjectionExtendsKeysAndTimesButNotCategories(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		name     string
		now      planonly.Column
		distinct float64
		common   string
		high     string // end of the histogram
	}{
		{"category", planonly.Column{Type: "text", Distinct: 2, Common: []string{"done", "new"},
			CommonFreqs: []float64{0.9, 0.1}},
			2, "[done new] [0.9 0.1]", ""},
		{"unique text", planonly.Column{Type: "text", Distinct: -1, Histogram: []string{"a", "m", "z"}}, -1, "[] []", "z"},
		{"key", planonly.Column{Type: "bigint", Distinct: -1, Histogram: []string{"0", "500", "1000"}}, -1, "[] []", "10000"},
		{"key that runs out", planonly.Column{Type: "integer", Distinct: -1, Histogram: []string{"2147480000", "2147483600"}},
			-1,
			"[] []", "2147483647"},
		{"reference", planonly.Column{Type: "bigint", Distinct: 100, Histogram: []string{"1", "50", "100"}}, 400, "[] []",
			"397"},
		{"long-lived parents", planonly.Column{Type: "bigint", Distinct: 100, Correlation: new(0.1), Common: []string{"7"},
			CommonFreqs: []float64{0.3}, Histogram: []string{"1", "50", "100"}}, 400, "[7] [0.3]", "397"},
		{"time", planonly.Column{Type: "timestamp with time zone", Distinct: -1,
			Histogram: []string{"2026-01-01 00:00:00+00", "2026-02-15 00:00:00+00", "2026-04-01 00:00:00+00"}}, -1, "[] []",
			"2026-06-30 00:00:00+00"},
		{"birthday", planonly.Column{Type: "date", Distinct: 900,
			Histogram: []string{"1950-01-01", "1980-01-01", "2004-01-01"}},
			900, "[] []", "2004-01-01"},
	} {
		got := column(t, x.now)
		distinct := got.Distinct
		if distinct < 0 && x.distinct > 0 {
			distinct *= -10000
		}
		if math.Abs(distinct-x.distinct) > 1e-6 {
			t.Errorf("%s: %v distinct values, want %v", x.name, got.Distinct, x.distinct)
		}
		if common := fmt.Sprint(got.Common, " ", got.CommonFreqs); common != x.common {
			t.Errorf("%s: most common values are %s, want %s", x.name, common, x.common)
		}

		high := ""
		if n := len(got.Histogram); n > 0 {
			high = got.Histogram[n-1]
		}
		if high != x.high {
			t.Errorf("%s: the histogram ends at %q, want %q", x.name, high, x.high)
		}
	}
}

func TestProjectionSpreadsChildrenOverNewParents(t *testing.T) {
	t.Parallel()
	id := planonly.Column{Name: "id", Type: "bigint", Distinct: -1, Histogram: []string{"1", "1000"}}
	parent := planonly.Column{Name: "parent", Type: "bigint", Distinct: 400, Correlation: new(0.5),
		Histogram: []string{"100", "1000"}}
	for key := range 100 {
		parent.Common = append(parent.Common, fmt.Sprint(key))
		parent.CommonFreqs = append(parent.CommonFreqs, 0.005)
	}
	toPosts := []planonly.Reference{{Schema: "s", Table: "posts", Columns: []string{"parent"}, ParentColumns: []string{"id"}}}
	posts := planonly.Table{Schema: "s", Name: "posts", Size: planonly.Size{Pages: 10, Rows: 1000},
		Columns: []planonly.Column{id, parent}, References: toPosts}
	votes := posts
	votes.Name = "votes"

	now := planonly.Statistics{Tables: []planonly.Table{posts, votes}}
	then := now.Project(planonly.Projection{Rows: map[string]float64{"s.posts": 4000, "s.votes": 16000}})
	for name, c := range map[string]struct{ got, want float64 }{
		"distinct values of a reference to the same table": {then.Tables[0].Column("parent").Distinct, -0.4},
		"frequency of a common parent":                     {then.Tables[1].Column("parent").CommonFreqs[0], 0.005 / 1.5},
		"correlation with four times as many children":     {*then.Tables[1].Column("parent").Correlation, 0.25},
	} {
		if math.Abs(c.got-c.want) > 1e-6 {
			t.Errorf("%s = %v, want %v", name, c.got, c.want)
		}
	}
}

func TestProjectionAssumesDeletionsOnlyIfGrowthIsFarSlower(t *testing.T) {
	t.Parallel()
	const first, today = "2026-04-01 00:00:00+00", "2026-04-11 00:00:00+00"
	at := time.Date(2026, 4, 11, 0, 0, 0, 0, time.UTC)
	created := planonly.Column{Name: "at", Distinct: -1, Type: "timestamp with time zone", Histogram: []string{first, today}}
	s := planonly.Statistics{At: at, Tables: []planonly.Table{
		{Schema: "s", Name: "log", Size: planonly.Size{Pages: 10, Rows: 1000}, Columns: []planonly.Column{created}}}}

	for rows, want := range map[float64]string{1000: today, 1600: first} {
		then := s.Project(planonly.Projection{At: at.AddDate(0, 0, 10), Rows: map[string]float64{"s.log": rows}})
		if got := then.Tables[0].Columns[0].Histogram[0]; got != want {
			t.Errorf("with %v rows, the oldest time is %s, want %s", rows, got, want)
		}
	}
}

func TestProjectionRespectsPartitionBounds(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 4, 11, 0, 0, 0, 0, time.UTC)
	parent := &planonly.Reference{Schema: "public", Table: "log"}
	s := planonly.Statistics{At: at, Tables: []planonly.Table{
		{Schema: "public", Name: "april", Parent: parent, TimeKey: "at", Until: float64(at.AddDate(0, 0, 20).Unix()),
			Size: planonly.Size{Pages: 10, Rows: 1000}, Columns: []planonly.Column{{Name: "at", Distinct: -1,
				Type: "timestamp with time zone", Histogram: []string{"2026-04-01 00:00:00+00", "2026-04-11 00:00:00+00"}}}},
		{Schema: "public", Name: "may", Parent: parent,
			Indexes: []planonly.Index{{Method: "btree", Columns: []string{"id"}, Size: planonly.Size{Pages: 1}}}}}}
	then := s.Project(planonly.Projection{At: at.AddDate(0, 0, 90),
		Rows: map[string]float64{"public.april": 3000, "public.may": 100_000}})
	if h := then.Tables[0].Columns[0].Histogram; h[0] != "2026-04-01 00:00:00+00" || h[len(h)-1][:13] != "2026-04-30 23" {
		t.Errorf("the histogram runs from %s to %s, want all of April", h[0], h[len(h)-1])
	}
	if size := then.Tables[1].Indexes[0].Size; size.Rows != 100_000 || size.Pages < 250 || size.Pages > 300 {
		t.Errorf("the index of the future partition has %+v, want 100000 rows in 250 to 300 pages", size)
	}
}
