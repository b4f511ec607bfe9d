package risk

import (
	"cmp"
	"time"

	"foreshadow/forecast"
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

// quantiles returns the cost at the 10th, 50th and 90th percentiles of a table's size, without the uncertainty of the
// rates.
func (r Rates) quantiles(e Effect, t Table, day int) (q [3]cost) {
	rows, factor := t.at(day)
	for i, s := range [][2]float64{{rows.P10, factor.P10}, {rows.P50, factor.P50}, {rows.P90, factor.P90}} {
		q[i] = r.costOf(e, t, s[0], s[1])
	}
	return q
}

// spread adds the uncertainty of the rates.
func (r Rates) spread(low, mid, high float64) forecast.Quantiles {
	return forecast.Quantiles{P10: low / r.Factor, P50: mid, P90: high * r.Factor}
}
