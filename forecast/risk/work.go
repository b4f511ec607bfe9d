package risk

import "math"

// Work is how much a statement does, in the units of Rates.
type Work struct {
	Scan    float64 `json:"scan,omitempty"`
	Lookup  float64 `json:"lookup,omitempty"`
	Rewrite float64 `json:"rewrite,omitempty"`
	Index   float64 `json:"index,omitempty"`
	Change  float64 `json:"change,omitempty"`
	Copy    float64 `json:"copy,omitempty"`
	Replay  float64 `json:"replay,omitempty"`
}

func (w Work) add(o Work) Work {
	return Work{w.Scan + o.Scan, w.Lookup + o.Lookup, w.Rewrite + o.Rewrite, w.Index + o.Index, w.Change + o.Change,
		w.Copy + o.Copy, w.Replay + o.Replay}
}

func (w Work) times(n float64) Work {
	return Work{n * w.Scan, n * w.Lookup, n * w.Rewrite, n * w.Index, n * w.Change, n * w.Copy, n * w.Replay}
}

const kinds = 7

// pair is an amount of work with its rate.
type pair struct {
	rate   *float64
	amount float64
}

func (p pair) seconds() float64 { return p.amount / *p.rate }

func (r *Rates) pairs(w Work) [kinds]pair {
	return [kinds]pair{{&r.Scan, w.Scan}, {&r.Lookup, w.Lookup}, {&r.Rewrite, w.Rewrite}, {&r.Index, w.Index},
		{&r.Change, w.Change}, {&r.Copy, w.Copy}, {&r.Replay, w.Replay}}
}

func (r Rates) seconds(w Work) (sum float64) {
	for _, p := range r.pairs(w) {
		sum += p.seconds()
	}
	return sum
}

// work returns an effect's work on a table with the given row count and size factor.
func (e Effect) work(t Table, rows, factor float64) (w Work) {
	heap, toast := t.Heap*factor, t.Toast*factor
	build := rows * math.Log2(max(rows, 2))
	switch {
	case e.Rewrite:
		w.Rewrite, w.Copy, w.Index = heap, toast, float64(len(e.Relation.Indexes))*build
	case e.Copy:
		w.Copy = heap + toast
	case e.Changes:
		w.Change = rows
	case e.Scan || e.Builds > 0:
		w.Scan, w.Index = float64(max(e.Repeats, 1))*heap, float64(e.Builds)*build
		if e.Check {
			w.Lookup = rows
		}
	}
	return w.add(Work{Change: rows * e.Each.Change, Index: build * e.Each.Index, Lookup: rows * e.Each.Lookup})
}

// Works returns the work of each statement, in the order of Parts, for tables of the given sizes. The work is zero if a
// statement touches no rows, or if its duration would not reflect the work, because it waits for other transactions or
// an earlier statement resized its table.
func (s *Script) Works(c *Catalog, tables map[string]Table) []Work {
	k := &classifier{catalog: c, made: map[string]bool{}, lost: true}
	out, resized := make([]Work, len(s.statements)), map[*Relation]bool{}
	for i, st := range s.statements {
		step := Step{Text: st.text}
		if isAuxiliary(st.node) || k.classify(st, &step) != nil {
			continue
		}
		known := step.Fails == "" && !step.Waits
		var sum Work
		for _, e := range step.Effects {
			known = known && e.untimed() == ""
			w := e.work(tables[e.Relation.Name], tables[e.Relation.Name].Rows, 1)
			if sum = sum.add(w); e.Work() != "metadata" && e.Relation.Table == nil {
				_, sized := tables[e.Relation.Name]
				known = known && sized && !resized[e.Relation]
			}
			resized[e.Relation] = resized[e.Relation] || e.Lock == RowExclusive || e.Fresh
		}
		if known {
			out[i] = sum
		}
	}
	return out
}
