package ingest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
)

// ownSlot reports whether a slot is the one that fed the shadow, whatever its database is called now.
func ownSlot(slot capture.SlotState, sys capture.System, st shadow.State) bool {
	return st.Identity.SystemID == sys.ID && slot.Follows(st.End)
}

// LeftSlot reads the slot of a shadow whose database is not captured now. via is the source's slot, read over any other
// database. own is false if the slot may be another agent's.
func LeftSlot(ctx context.Context, db *shadow.DB, via *capture.Source) (slot capture.SlotState, own bool, err error) {
	st, err := db.State(ctx)
	if err != nil {
		return slot, false, err
	}
	via.Shift(st.Identity.Shift)
	slot, err = via.SlotState(ctx)
	if foreign := (*capture.ForeignSlot)(nil); errors.As(err, &foreign) {
		err = nil
	}
	if err != nil || !slot.Exists {
		return slot, false, err
	}
	sys, err := via.Identify(ctx)
	return slot, st.Identity.Slot == via.Slot() && ownSlot(slot, sys, st), err
}

// Left notes in the status why a database is not captured, and what its slot retains. Run must have ended.
func (g *Ingest) Left(why, warning string, retained int64) {
	g.progress.update(func(s *Status) { s.Message, s.Trouble, s.Warning, s.Retained = "", why, warning, retained })
}

// explainAfter is how many attempts fail before the reason is looked for, and before readiness stops waiting.
const explainAfter = 4

// explain looks for what the primary lacks after capture has failed again and again.
func (g *Ingest) explain(ctx context.Context) string {
	if g.Status().Failures < explainAfter {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	found, err := g.o.Source.Explain(ctx)
	if err != nil {
		return ""
	}
	var all []string
	for _, f := range found {
		all = append(all, fmt.Sprintf("%s: %s", f.What, f.Remedy))
	}
	return strings.Join(all, "; ")
}

// Failing reports whether capture has failed several times in a row without any progress.
func (s Status) Failing() bool { return s.Failures > explainAfter }
