package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
)

// Status summarizes the comparisons since the agent started.
type Status struct {
	At        time.Time     // end of the last comparison of all tables; zero if there was none
	LSN       history.LSN   // LSN of its first snapshot; all earlier commits were compared
	Took      time.Duration // its duration
	Differing int64         // differing rows in the last comparison of each table
	Message   string        // the tables that differ; empty if none does

	different map[uint32]history.Comparison
}

// Status returns the current status, which contains no table data.
func (v *Verifier) Status() Status {
	v.mu.Lock()
	defer v.mu.Unlock()
	s := v.status
	var words []string
	byName := func(a, b history.Comparison) int { return cmp.Compare(a.Relation, b.Relation) }
	for _, r := range slices.SortedFunc(maps.Values(s.different), byName) {
		s.Differing += r.Differing
		words = append(words, fmt.Sprintf("%s differs from the primary in %d rows", r.Relation, r.Differing))
	}
	s.Message, s.different = strings.Join(words, "; "), nil
	return s
}

// recordTable keeps the result of a table's last comparison, and logs a difference.
func (v *Verifier) recordTable(r history.Comparison) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch r.State {
	case Different:
		v.status.different[r.OID] = r
		v.o.Log.Error("table in the shadow differs from the primary", "table", r.Relation, "rows", r.Differing, "lsn",
			r.LSN.String(), "hint", r.Hint)
	case Equal:
		delete(v.status.different, r.OID)
	}
}

// Run compares all tables at the configured interval, until ctx ends.
func (v *Verifier) Run(ctx context.Context) error {
	if v.o.Interval <= 0 {
		return nil
	}
	select {
	case <-ctx.Done():
		return nil
	case <-v.o.Ready:
	}
	for wait := v.o.Delay; pace.Sleep(ctx, wait); wait = v.o.Interval {
		if err := v.verify(ctx, nil, true, func(history.Comparison) error { return nil }); err != nil && ctx.Err() == nil {
			v.o.Log.Warn("shadow could not be compared with the primary", "error", err, "again_in", v.o.Interval)
		}
	}
	return nil
}

func (v *Verifier) recordRun(all []history.Comparison, took time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	s := &v.status
	s.At, s.LSN, s.Took = time.Now(), 0, took
	there := map[uint32]bool{}
	equal := 0
	for _, r := range all {
		there[r.OID] = true
		if r.State == Equal {
			equal++
		}
		if r.LSN > 0 && (s.LSN == 0 || r.LSN < s.LSN) {
			s.LSN = r.LSN
		}
	}
	maps.DeleteFunc(s.different, func(oid uint32, _ history.Comparison) bool { return !there[oid] })
	v.o.Log.Info("compared the shadow with the primary", "tables", len(all), "equal", equal, "different",
		len(s.different), "took", took)
}
