package table

import (
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// HeldState is a state of a table that a pin keeps readable, although the history around it has expired.
type HeldState struct {
	LSN history.LSN
	// The table had this state from From until just before Until. The expired change log can no longer show that.
	From, Until time.Time
}

// HeldAt returns the LSN of the held state at a point in time, if there is one.
func (t *Table) HeldAt(a history.AsOf) (history.LSN, bool) {
	for _, s := range t.Held {
		if a.Time.IsZero() && a.LSN == s.LSN || !a.Time.IsZero() && !a.Time.Before(s.From) && a.Time.Before(s.Until) {
			return s.LSN, true
		}
	}
	return 0, false
}

const heldPeriodSQL = `SELECT greatest(max(t) FILTER (lsn <= $2), $3), least(min(t) FILTER (lsn > $2), $4) FROM (
	SELECT lsn, commit_time AS t FROM log WHERE oid = $1 UNION ALL SELECT lsn, read_at FROM renewals WHERE oid = $1)`

// StatesToHold returns the states at the pinned LSNs that must survive when the history up to a commit expires.
func (t *Table) StatesToHold(read Read, pinned []history.LSN, upTo Mark) ([]HeldState, error) {
	held := slices.DeleteFunc(slices.Clone(t.Held), func(s HeldState) bool { return !slices.Contains(pinned, s.LSN) })
	for _, at := range pinned {
		if len(t.Epochs) == 0 || at < t.Since || at >= upTo.LSN || t.Dropped != 0 && t.Dropped <= at {
			continue
		}

		i := t.Epochs.indexAt(at)
		s := HeldState{LSN: at, From: t.Epochs[i].In.latest(Mark{Time: t.SinceTime}).Time, Until: upTo.Time}
		if i+1 < len(t.Epochs) && t.Epochs[i+1].In.Time.Before(s.Until) {
			s.Until = t.Epochs[i+1].In.Time
		}
		if err := duckdb.First(read(heldPeriodSQL, t.OID, uint64(at), s.From, s.Until)).Scan(&s.From, &s.Until); err != nil {
			return nil, err
		}
		held = append(held, s)
	}
	return held, nil
}

// heldIn returns the LSNs of those states that are read from the storage of generation n.
func (t *Table) heldIn(n int, states []HeldState) (held []history.LSN) {
	for _, s := range states {
		if t.Gens[t.Epochs[t.Epochs.indexAt(s.LSN)].N-1].reads(n) {
			held = append(held, s.LSN)
		}
	}
	return held
}

// expireSQL returns the statements that delete a generation's versions that ended by upTo and belong to no held state.
func (t *Table) expireSQL(g *Generation, upTo history.LSN, lost bool, held []HeldState) []string {
	s := g.Stored(t.OID)
	past, base := fmt.Sprintf("DELETE FROM %s WHERE hi <= %d", s.Past, upTo), "DELETE FROM "+s.Base+" WHERE true"
	for _, at := range t.heldIn(g.N, held) {
		past += fmt.Sprintf(" AND (lo > %d OR hi <= %[1]d)", at)
		base += fmt.Sprintf(" AND lo > %d", at)
	}

	if lost || t.storageEnd(g.N) <= upTo { // also rows that were current at a column change
		return []string{past, base}
	}
	return []string{past}
}
