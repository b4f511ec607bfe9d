package ingest

import (
	"context"
	"fmt"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/sql/history"
)

// sharedPosition returns the last LSN that the shadow is known to share with the primary's WAL, or zero. exact is true
// if the point of divergence is known precisely.
func (c *continuity) sharedPosition(sys capture.System, slot capture.SlotState, st shadow.State, fork history.LSN) (
	shared history.LSN, exact bool) {
	switch {
	case sys.ID != st.Identity.SystemID:
		return 0, false
	case sys.Timeline != st.Identity.Timeline:
		return fork, fork > 0
	case !c.rewound:
		return st.Commit, true
	case c.restored || slot.Confirmed > min(sys.LSN, st.End): // the slot may have moved since the restore
		return 0, false
	}
	return slot.Confirmed, false // the slot was restored with the primary
}

// describeGap returns the gap between the shadow's position and a new slot. If the primary lacks captured commits, the
// gap begins before the first of them. The caller sets the end and the time.
func (c *continuity) describeGap(ctx context.Context, sys capture.System, st shadow.State, why string) (*shadow.Gap, error) {
	gap := &shadow.Gap{Source: c.o.Name, From: st.Commit, Reason: why}
	if !c.rewound || sys.ID != st.Identity.SystemID {
		return gap, nil
	}
	lostFrom, bound := c.shared, ""
	if !c.exact {
		lostFrom, bound = sys.LSN, "at least "
		// The view lost_transactions recognizes stored gaps of this kind by the first words.
		gap.Reason += "; no timeline history says where its WAL went back to, so the gap may also cover commits that it still has"
	}

	count, first, err := c.o.Store.CommitsFrom(ctx, lostFrom)
	if err != nil {
		return nil, err
	}
	gap.From, gap.Lost = min(gap.From, lostFrom), "may have lost captured commits"
	if c.shared > 0 {
		gap.From = min(gap.From, c.shared)
	} else {
		gap.Reason += ", or miss earlier ones that it lost"
	}
	if count > 0 {
		gap.From, gap.Lost = min(gap.From, first-1), fmt.Sprintf("lost %s%d of the captured commits", bound, count)
	}
	gap.Reason = "the primary " + gap.Lost + ": " + gap.Reason
	return gap, nil
}

// fork describes the branch of WAL that the primary has abandoned, if there is one. shift is the new offset.
func (c *continuity) fork(sys capture.System, st shadow.State, gap *shadow.Gap, shift history.LSN) *history.Fork {
	promoted := sys.ID == st.Identity.SystemID && sys.Timeline != st.Identity.Timeline
	if shift == st.Identity.Shift && gap.Lost == "" && (!promoted || c.shared >= st.Reach) {
		return nil
	}
	f := &history.Fork{Shared: c.shared, End: st.Reach, Before: st.Identity.Shift, After: shift}
	if gap.Lost != "" {
		f.Shared, f.Lost = min(f.Shared, gap.From), gap.At
	}
	return f
}
