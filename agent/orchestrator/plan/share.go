package plan

import (
	"math"
	"slices"

	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/forecast"
)

// sampleReference is a foreign key from a sampled table to another table.
type sampleReference struct {
	child, parent string
	owner         bool // child rows are sampled through this key, so their parents are present
}

// expectShares estimates the fraction of each table's rows that a sample will contain. The fraction exceeds the
// requested share when many rows reference few, because each sampled row brings its parents. The estimate assumes
// uniformly distributed references; skew makes the sample smaller. A partitioned table counts as one table.
func expectShares(growth []TableGrowth, share float64, references, partitions []forecast.Reference) {
	root := roots(partitions)
	rows := map[string]float64{}
	for _, g := range growth {
		rows[root(g.Relation)] += float64(g.RowsNow)
	}

	lookups := findLookups(rows, root, references)
	expected := map[string]float64{}
	for range 50 { // iterate to a fixed point, to cover chains and cycles
		next := map[string]float64{}
		moved := 0.0
		for name := range rows {
			next[name] = 1 - share
		}
		for _, l := range lookups {
			referring := max(expected[l.child], share)
			if l.owner {
				referring -= share
			}
			next[l.parent] *= math.Pow(1-referring, rows[l.child]/rows[l.parent])
		}

		for name, missing := range next {
			moved = max(moved, 1-missing-expected[name])
			expected[name] = 1 - missing
		}
		if moved < 0.001 {
			break
		}
	}

	for i, g := range growth {
		name := root(g.Relation)
		growth[i].Share = math.Round(1000*expected[name]) / 1000
		if rows[name] <= seed.SmallTable {
			growth[i].Share = 1
		}
	}
}

func roots(partitions []forecast.Reference) func(relation string) string {
	above := map[string][]string{}
	for _, p := range partitions {
		above[p.Child] = append(above[p.Child], p.Parent)
	}
	return func(relation string) string {
		for _, parent := range above[relation] {
			if len(above[parent]) == 0 {
				return parent
			}
		}
		return relation
	}
}

// findLookups returns the foreign keys between sampled tables. As in a build, a table's rows are sampled through its
// largest parent.
func findLookups(rows map[string]float64, root func(string) string, references []forecast.Reference) []sampleReference {
	var out []sampleReference
	largest := map[string]int{}
	for _, r := range references {
		l := sampleReference{child: root(r.Child), parent: root(r.Parent)}
		if r.Guessed || l.child == l.parent || rows[l.child] == 0 || rows[l.parent] <= seed.SmallTable ||
			slices.Contains(out, l) {
			continue
		}
		out = append(out, l)
		if i, ok := largest[l.child]; !ok || rows[out[i].parent] < rows[l.parent] {
			largest[l.child] = len(out) - 1
		}
	}
	for _, i := range largest {
		out[i].owner = true
	}
	return out
}
