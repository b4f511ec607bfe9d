package table

import (
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// Epoch is a period in which a table had one definition and one generation, certainly from In to Last. The definition
// changed at an unknown time between Last and the next epoch's In. Last is zero for the current epoch.
type Epoch struct {
	Version  int32
	N        int // the generation
	In, Last Mark
	Retyped  bool `json:",omitempty"` // it began with a change of column types that kept all values
}

// Epochs lists a table's epochs, oldest first.
type Epochs []Epoch

// Last returns the current epoch, or nil before the first copy.
func (all Epochs) Last() *Epoch {
	if len(all) == 0 {
		return nil
	}
	return &all[len(all)-1]
}

// indexAt returns the index of the epoch that contains an LSN, or 0 for an LSN before all epochs.
func (all Epochs) indexAt(lsn history.LSN) int {
	i := len(all) - 1
	for i > 0 && lsn < all[i].In.LSN {
		i--
	}
	return i
}

// lastIn returns the index of the last epoch of generation n.
func (all Epochs) lastIn(n int) int {
	i := len(all) - 1
	for i > 0 && all[i].N > n {
		i--
	}
	return i
}

// generationStart returns the first LSN of generation n or a later one, or the maximum LSN if there is none.
func (all Epochs) generationStart(n int) history.LSN {
	for _, e := range all {
		if e.N >= n {
			return e.In.LSN
		}
	}
	return ^history.LSN(0)
}

// generationEnd returns the LSN at which generation n was replaced, or the maximum LSN if it is current.
func (all Epochs) generationEnd(n int) history.LSN { return all.generationStart(n + 1) }

// lastCommitIn returns the last LSN at which a commit began its changes in generation n. That is the commit that
// replaced the generation only if it changed rows before it changed the columns.
func (all Epochs) lastCommitIn(n int) history.LSN {
	return max(all.generationEnd(n)-1, min(all.generationEnd(n), all[all.lastIn(n)].Last.LSN))
}

// lastSeen returns the last LSN and time at which the table certainly had its current definition.
func (t *Table) lastSeen(looked Mark) Mark {
	m := Mark{LSN: t.Since, Time: t.SinceTime}
	if e := t.Epochs.Last(); e != nil {
		m = e.In
	}
	return m.latest(looked).latest(t.Used)
}

// beginEpoch ends the current epoch at last, and begins one for the current generation and version. It also revives a dropped
// table, which can return after the primary was restored.
func (w Writer) beginEpoch(last, in Mark) {
	if e := w.t.Epochs.Last(); e != nil && w.t.Dropped != 0 {
		w.t.Gaps = append(w.t.Gaps, gap{From: e.Last, To: in})
	} else if e != nil {
		e.Last = last
	}
	w.t.Dropped = 0
	w.t.Epochs = append(w.t.Epochs, Epoch{Version: w.t.Version, N: w.t.Current().N, In: in})
	if w.t.Since == 0 {
		w.t.Since, w.t.SinceTime = in.LSN, in.Time
	}
}

func (t *Table) shapeOf(i int) *change.Relation { return t.ShapeVersion(t.Epochs[i].Version) }
