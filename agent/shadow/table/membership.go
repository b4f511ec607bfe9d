package table

import (
	"slices"

	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// part is a table's membership in a parent. The table was not a member at NotYet, was one from In to Last, and was no
// longer one at Out. The times in between are unknown. A zero NotYet is unknown; a zero Out means still a member.
type part struct {
	Of                    uint32
	NotYet, In, Last, Out Mark
}

// Memberships lists a table's current and former parents, oldest first.
type Memberships []part

// Place opens and closes memberships, and reports whether any changed.
func (all *Memberships) Place(of []uint32, now, before Mark) (changed bool) {
	for i := range *all {
		p := &(*all)[i]
		if p.Out == (Mark{}) && !slices.Contains(of, p.Of) {
			p.Last, p.Out, changed = before, now, true
			if p.Last.LSN < p.In.LSN {
				p.Last = p.In
			}
		}
	}
	for _, parent := range of {
		if !all.Has(parent) {
			*all, changed = append(*all, part{Of: parent, NotYet: before, In: now}), true
		}
	}
	return changed
}

// Has reports whether the table is a partition or child of another.
func (all Memberships) Has(oid uint32) bool {
	return slices.ContainsFunc(all, func(p part) bool { return p.Of == oid && p.Out == (Mark{}) })
}

// Had reports whether the table is or was a partition or child of another.
func (all Memberships) Had(oid uint32) bool {
	return slices.ContainsFunc(all, func(p part) bool { return p.Of == oid })
}

// ended closes a membership if the table was dropped.
func (t *Table) ended(p part) part {
	if p.Out == (Mark{}) && t.Dropped != 0 && len(t.Epochs) > 0 {
		p.Last, p.Out = t.Epochs.Last().Last, t.droppedAt()
	}
	return p
}

// endedParts returns a dropped table's memberships. Without them, its parents would wrongly appear complete.
func (t *Table) endedParts() (all []part) {
	for _, p := range t.Parts {
		all = append(all, t.ended(p))
	}
	return all
}

// partAt reports whether the table was a partition of another at a point in time.
func (t *Table) partAt(of uint32, at history.AsOf) (bool, error) {
	for _, p := range t.Parts {
		p = t.ended(p)
		gone := p.Out != (Mark{})
		switch {
		case p.Of != of:
		case at == (history.AsOf{}):
			if !gone && t.Dropped == 0 {
				return true, nil
			}
		case p.NotYet != (Mark{}) && notAfter(at, p.NotYet) || gone && notBefore(at, p.Out):
		case notBefore(at, p.In) && (!gone || notAfter(at, p.Last)):
			return true, nil
		case p.NotYet == (Mark{}) && !notBefore(at, p.In):
			return false, t.TooOld()
		default:
			return false, sqlerr.New(sqlerr.SnapshotTooOld,
				"it is not known whether table %q was a partition at this AS OF time", t.Shape().Name).
				WithHint("Use an AS OF time since %s, or before %s.", formatTime(p.In.Time), formatTime(p.NotYet.Time))
		}
	}
	return false, nil
}

// stayedPart rejects an interval during which the table may have become a partition. An interval without a start begins
// when the table is first known to be a partition and has history.
func (h History) stayedPart(p history.Ref) (history.Ref, error) {
	i := slices.IndexFunc(h.t.Parts, func(m part) bool {
		return m.Of == p.OID && (m.Out == (Mark{}) || p.AsOf != (history.AsOf{}) && notAfter(p.AsOf, m.Last))
	})
	if i < 0 {
		return p, sqlerr.New(sqlerr.SnapshotTooOld, "it is not known whether table %q was a partition at this AS OF "+
			"time", h.t.Shape().Name)
	}
	in := h.t.Parts[i].In
	if p.Since == (history.AsOf{}) {
		p.Since.LSN = max(in.LSN, h.t.Since)
	}
	if !notBefore(p.Since, in) {
		return p, sqlerr.New(sqlerr.SnapshotTooOld, "table %q became a partition within the interval", h.t.Shape().Name).
			WithHint("Use an interval that begins at %s or later, or query the partitions themselves.", formatTime(in.Time))
	}
	return p, nil
}
