package inspect

import (
	"math"
	"slices"
	"testing"

	"foreshadow/agent/orchestrator/builder/dataset"
)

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
	up := []float64{3, 0, 7, 1, 2}
	down := []float64{1, 2, 0, 0, 1}
	other := []float64{1, 1, 1, 4, 0}
	signs, _ := fitSigns([]float64{2, -2, 7, 1, 1}, [][]float64{other, up, down})
	if !slices.Equal(signs, []float64{0, 1, -1}) {
		t.Errorf("got %v", signs)
	}
}

func TestFindsTablesByNoun(t *testing.T) {
	names := tableNames{}
	for _, name := range []string{"posts", "wiki_pages", "categories", "statuses", "Account"} {
		names.Add("public", name, &dataset.Table{Name: name})
	}
	for noun, want := range map[string]string{"related_post": "posts", `App\Models\Post`: "posts", "WikiPage": "wiki_pages",
		"category": "categories", "status": "statuses", "billingAccount": "Account", "post_code": "", "": ""} {
		var got string
		if found := names.Find("public", noun); found != nil {
			got = found.Name
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", noun, got, want)
		}
	}
}
