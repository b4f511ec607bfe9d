package risk

import (
	"cmp"
	"math"
	"time"
)

// Rates are a server's throughput per second. The defaults are about half of what one core of a small virtual machine
// achieved in memory, except Index, which is the full rate for random text (see agent/predict/rates). Servers that read
// from disk are slower, and those with parallel workers are faster. Factor is the multiplicative uncertainty of hold
// times at the 10th and 90th percentiles.
type Rates struct {
	Scan    float64 // bytes read and checked
	Lookup  float64 // rows looked up in another table
	Rewrite float64 // bytes of rows rewritten
	Index   float64 // index entries sorted and written, times log2(rows)
	Change  float64 // rows updated or deleted one by one
	Copy    float64 // bytes of files copied
	Replay  float64 // bytes of WAL that a replica applies
	Factor  float64
	// Measured is the time of calibration, or zero for the default rates.
	Measured time.Time
	// Renew, if set, returns the current rates. Release tests correct them while the agent runs.
	Renew interface{ Rates() Rates } `json:"-"`

	corrected [kinds]time.Time // time of each rate's last correction, in the order of pairs
}

// DefaultRates apply if the primary's hardware has not been measured.
var DefaultRates = Rates{Scan: 300e6, Lookup: 1e6, Rewrite: 60e6, Index: 8e6, Change: 25e3, Copy: 200e6,
	Replay: 60e6, Factor: 3}

// instant is the duration of a catalog change in seconds.
const instant = 0.01

// negligibleRows is the row count up to which any index build is negligible.
const negligibleRows = 2000

// cost is an effect's duration in seconds, and its bytes on disk and in the WAL. seconds excludes an index build with
// the access method untimed.
type cost struct {
	seconds, disk, wal float64
	untimed            string
}

func (c cost) add(o cost) cost {
	return cost{c.seconds + o.seconds, c.disk + o.disk, c.wal + o.wal, cmp.Or(c.untimed, o.untimed)}
}

func (r Rates) costOf(e Effect, t Table, rows, factor float64) cost {
	heap, index, toast := t.Heap*factor, t.Index*factor, t.Toast*factor
	oneIndex := rows * 24
	if n := len(e.Relation.Indexes); n > 0 {
		oneIndex = index / float64(n)
	}
	c := cost{seconds: instant + r.seconds(e.work(t, rows, factor))}
	if rows > negligibleRows {
		c.untimed = e.untimed()
	}

	switch {
	case e.Rewrite:
		c.disk, c.wal = heap+index+toast, heap+index+toast
	case e.Copy:
		c.disk, c.wal = heap+toast, heap+toast
	case e.Changes:
		c.disk, c.wal = heap+index, 2*(heap+index)
	case e.Scan || e.Builds > 0:
		c.disk, c.wal = float64(e.Builds)*oneIndex, float64(e.Builds)*oneIndex
	}

	copied := e.Each.Change*(heap+toast) + e.Each.Index*oneIndex
	c.disk, c.wal = c.disk+copied, c.wal+copied
	return c
}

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
	k := &classifier{catalog: c, made: map[string]bool{}, incomplete: true}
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
			sum = sum.add(w)
			if e.Work() != MetadataOnly && e.Relation.Table == nil {
				_, sized := tables[e.Relation.Name]
				known = known && sized && !resized[e.Relation]
			}
			resized[e.Relation] = resized[e.Relation] || e.Lock == RowExclusive || e.Emptied
		}
		if known {
			out[i] = sum
		}
	}
	return out
}
