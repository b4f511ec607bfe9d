package inspect

import (
	"math"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
)

const minEvidence = 4

// explain returns the summary that matches the stored values. computed holds the values of s.numbers, followed by the
// counts of s.tallies.
func (s *summaries) explain(stored []float64, computed [][]float64) (dataset.Summary, bool) {
	for i, candidate := range s.numbers {
		if agrees(stored, computed[i]) {
			return candidate, true
		}
	}

	counts := computed[len(s.numbers):]
	for _, t := range s.tallies {
		signs, values := fitSigns(stored, counts[:len(t.values)])
		counts = counts[len(t.values):]
		if !agrees(stored, values) {
			continue
		}
		var sql strings.Builder
		for i, sign := range signs {
			if sign > 0 {
				sql.WriteString(" + " + t.count(t.values[i]))
			} else if sign < 0 {
				sql.WriteString(" - " + t.count(t.values[i]))
			}
		}
		// The text contains no values, because readers of the report may lack access to the rows.
		return dataset.Summary{SQL: "(0" + sql.String() + ")", Text: "a count by " + t.column.Name}, true
	}
	return dataset.Summary{}, false
}

// agrees reports whether nearly all stored values equal the computed ones. Rows with the most common value are weak
// evidence, so the other rows must agree too.
func agrees(stored, computed []float64) bool {
	counts := map[float64]int{}
	var common float64
	for _, v := range stored {
		counts[zero(v)]++
		if counts[zero(v)] > counts[common] {
			common = zero(v)
		}
	}

	var equal, others, othersEqual float64
	for i, v := range stored {
		same := 0.0
		if math.Abs(zero(v)-zero(computed[i])) <= 0.0051+1e-6*math.Abs(zero(v)) { // sums of money are rounded
			same = 1
		}
		equal += same
		if zero(v) != common {
			others++
			othersEqual += same
		}
	}
	return othersEqual >= minEvidence && equal >= MatchThreshold*float64(len(stored)) && othersEqual >= 0.9*others
}

// zero replaces NaN, which represents NULL, with 0.
func zero(v float64) float64 {
	if math.IsNaN(v) {
		return 0
	}
	return v
}

// fitSigns chooses -1, 0 or 1 for each list of counts so that the signed sum approximates the stored values. It
// greedily changes one sign at a time, and returns the signs and the sums.
func fitSigns(stored []float64, counts [][]float64) (signs, sums []float64) {
	signs = make([]float64, len(counts))
	sums = make([]float64, len(stored))
	errorWith := func(k int, change float64) (total float64) {
		for i, v := range stored {
			total += math.Abs(zero(v) - sums[i] - change*counts[k][i])
		}
		return total
	}

	for {
		best := -1
		bestChange := 0.0
		least := errorWith(0, 0)
		for k := range counts {
			for _, sign := range []float64{0, 1, -1} {
				if e := errorWith(k, sign-signs[k]); e < least-1e-9 {
					best = k
					bestChange = sign - signs[k]
					least = e
				}
			}
		}
		if best < 0 {
			return signs, sums
		}
		signs[best] += bestChange
		for i := range sums {
			sums[i] += bestChange * counts[best][i]
		}
	}
}

// followsTime compares stored times with the latest times of the children. exact means that they are equal. bound means
// that they are often equal and almost never earlier.
func followsTime(stored, latest []float64, resolution float64) (exact, bound bool) {
	var equal, later float64
	for i, v := range stored {
		if math.Abs(v-latest[i]) <= resolution {
			equal++
		} else if v > latest[i] {
			later++
		}
	}
	all := float64(len(stored))
	exact = equal >= minEvidence && equal >= 0.99*all
	bound = equal >= max(minEvidence, all/10) && equal+later >= 0.98*all
	return exact, bound
}
