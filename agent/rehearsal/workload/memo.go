package workload

import (
	"math"
	"regexp"
)

// Memo holds the parameters and probes of an earlier Replay, by SQL text. It is valid only for the same rows and the same
// role. It contains row values, and is never modified.
type Memo map[string]*remembered

type remembered struct {
	recipe recipe // with fixed parameter sets instead of the samples, which are large
	calls  [][][]byte
	probe  Probe
}

// rememberedSets is the number of parameter sets that a Memo keeps for each statement.
const rememberedSets = 128

// readsClock matches statements whose rows can change with time alone.
var readsClock = regexp.MustCompile(`(?i)\b(now|age|\w+_timestamp)\s*\(|\b(current_(date|time)|localtime)`)

// Memo returns the replay's parameters together with their probes on the unchanged instance.
func (r *Replay) Memo(probes map[int]*Probe) Memo {
	memo := Memo{}
	for i, p := range probes {
		used := r.l.recipes[i]
		if known := r.l.remembered(i); known != nil {
			memo[used.SQL] = known
			continue
		}
		if readsClock.MatchString(used.SQL) {
			continue
		}

		fixed := recipe{Statement: used.Statement, expected: used.expected, guessed: used.guessed}
		for n := range rememberedSets {
			fixed.pool = append(fixed.pool,
				candidate{values: used.values(draw(r.l.o.Seed).next(n)), until: float64(n+1) / rememberedSets})
		}
		memo[used.SQL] = &remembered{fixed, r.calls[i], *p}
	}
	return memo
}

// Remembered returns the probes that Options.Memo has for the replay's statements, by index.
func (r *Replay) Remembered() map[int]*Probe {
	probes := map[int]*Probe{}
	for _, i := range r.l.busiest {
		if known := r.l.remembered(i); known != nil {
			probes[i] = new(known.probe)
			probes[i].Index = i
		}
	}
	return probes
}

// remembered returns a statement's entry in the memo, unless its rows per call have changed on the primary.
func (l *load) remembered(index int) *remembered {
	known := l.memo[l.parsed[index].SQL]
	if known == nil || distance(known.recipe.expected, l.o.Statements[index].Rows) > math.Log(1.5) {
		return nil
	}
	return known
}
