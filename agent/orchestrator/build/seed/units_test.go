package seed

import (
	"math"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/postgres/catalog"
)

func TestWeeklyShares(t *testing.T) {
	for _, c := range []struct {
		period         time.Duration
		given, want    float64
		weeks          int
		risesOverWeeks bool
	}{
		{90 * day, 0, 7.0 / 90, 13, false},
		{90 * day, 0.1, 0.1, 13, true},
		{364 * day, 0.01, 0.01, 52, false},
		{70 * day, 0.9, 0.14, 10, true}, // a line cannot put nearly all rows into one week
		{3 * day, 0.5, 1, 1, false},
	} {
		shares := weeklyShares(c.period, c.given)
		var sum float64
		for _, s := range shares {
			sum += s
		}
		if len(shares) != c.weeks || math.Abs(sum-1) > 1e-9 || math.Abs(shares[0]-c.want) > 1e-9 ||
			c.weeks > 1 && (shares[0] > shares[1]+1e-9) != c.risesOverWeeks {
			t.Errorf("%v with %g in the last week: %v", c.period, c.given, shares)
		}
	}
}

func TestWholePeriod(t *testing.T) {
	for given, want := range map[time.Duration]time.Duration{-day: 0, 23 * time.Hour: 0, 6 * day: day, 13 * day: week,
		14 * day: 2 * week, 100 * day: 8 * week} {
		if got := wholePeriod(given); got != want {
			t.Errorf("%v: got %v, want %v", given, got, want)
		}
	}
}

func TestAgrees(t *testing.T) {
	ones := slices.Repeat([]float64{1}, 100)
	varied := append([]float64{2, 3, 4, 5, math.NaN()}, ones...)
	if !agrees(varied, append([]float64{2, 3, 4, 5, 0}, ones...)) {
		t.Error("equal values do not agree")
	}
	if agrees(ones, ones) {
		t.Error("a constant counts as derived")
	}
	if agrees(varied, slices.Repeat([]float64{1}, 105)) {
		t.Error("the most common value alone counts as evidence")
	}
}

func TestFitSigns(t *testing.T) {
	up, down, other := []float64{3, 0, 7, 1, 2}, []float64{1, 2, 0, 0, 1}, []float64{1, 1, 1, 4, 0}
	signs, _ := fitSigns([]float64{2, -2, 7, 1, 1}, [][]float64{other, up, down})
	if !slices.Equal(signs, []float64{0, 1, -1}) {
		t.Errorf("got %v", signs)
	}
}

func TestFindsTablesByNoun(t *testing.T) {
	names := tableNames{}
	for _, name := range []string{"posts", "wiki_pages", "categories", "statuses", "Account"} {
		names.Add("public", name, &table{name: name})
	}
	for noun, want := range map[string]string{"related_post": "posts", `App\Models\Post`: "posts", "WikiPage": "wiki_pages",
		"category": "categories", "status": "statuses", "billingAccount": "Account", "post_code": "", "": ""} {
		var got string
		if found := names.Find("public", noun); found != nil {
			got = found.name
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", noun, got, want)
		}
	}
}

func TestWithFillfactor(t *testing.T) {
	const with = " WITH (fillfactor = 70)"
	for _, c := range []struct{ before, after, predicate, added string }{
		{"-- Name: a\nCREATE INDEX a ON t USING btree (x)", ";\nALTER TABLE t CLUSTER ON a;\n", "", with},
		{"CREATE INDEX a ON t USING btree (x)", " WHERE (x > 0);\n", "(x > 0)", with},
		{"ALTER TABLE ONLY t\n    ADD CONSTRAINT k UNIQUE (x)", ";\n", "", with},
		{"ALTER TABLE ONLY t\n    ADD CONSTRAINT k UNIQUE (x)", " DEFERRABLE;\n", "", ""},
		{"CREATE INDEX a ON t USING btree ((x || ' WHERE '))", " WHERE (y > 0);\n", "(y > 0)", ""},
	} {
		if got := withFillfactor(c.before+c.after, catalog.Index{Predicate: c.predicate}, 70); got != c.before+c.added+c.after {
			t.Errorf("got %q", got)
		}
	}
}
