package plan

import (
	"math"
	"testing"

	"foreshadow/forecast"
)

func TestExpectedSharesMatchRealSamples(t *testing.T) {
	t.Parallel()
	want := map[string]float64{}
	var growth []TableGrowth
	for _, table := range []struct {
		name string
		rows int64
		want float64
	}{{"countries", 200, 1}, {"users", 3000, 0.05}, {"orders_1", 5000, 0.05}, {"orders_2", 7000, 0.05},
		{"lines", 24000, 0.05}, {"products", 2000, 0.47}, {"makers", 1100, 0.35}, {"made", 8000, 0.05},
		{"logs", 9000, 0.05}} {
		growth = append(growth, TableGrowth{Relation: "public." + table.name, RowsNow: table.rows})
		want["public."+table.name] = table.want
	}

	partitions := []forecast.Reference{{Child: "public.orders_1", Parent: "public.orders"},
		{Child: "public.orders_2", Parent: "public.orders"}}
	references := []forecast.Reference{{Child: "public.users", Parent: "public.countries"},
		{Child: "public.orders_1", Parent: "public.users"}, {Child: "public.orders_2", Parent: "public.users"},
		{Child: "public.lines", Parent: "public.products"}, {Child: "public.lines", Parent: "public.orders"},
		{Child: "public.made", Parent: "public.products"}, {Child: "public.made", Parent: "public.makers"}}
	expectShares(growth, 0.05, references, partitions)
	for _, g := range growth {
		if math.Abs(g.Share-want[g.Relation]) > 0.03 {
			t.Errorf("%s: %.3f, want about %.2f", g.Relation, g.Share, want[g.Relation])
		}
	}
}
