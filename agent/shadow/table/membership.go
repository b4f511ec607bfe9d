package table

import (
	"slices"

	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// part says that a table is, or was, a partition of another one. It was not yet at NotYet, it was from In to Last,
// and no more at Out; what lies between is not known. A zero NotYet is not known, a zero Out means that it still is.
type part struct {
	Of                    uint32
	NotYet, In, Last, Out Mark
}

// Place opens and closes the table's memberships; it says whether something changed.
func (t *Table) Place(of []uint32, now, before Mark) (changed bool) {
	for i := range t.Parts {
		p := &t.Parts[i]
		if p.Out == (Mark{}) && !slices.Contains(of, p.Of) {
			p.Last, p.Out, changed = before, now, true
			if p.Last.LSN < p.In.LSN {
				p.Last = p.In
			}
		}
	}
	for _, parent := range of {
		if !t.PartOf(parent) {
			t.Parts, changed = append(t.Parts, part{Of: parent, NotYet: before, In: now}), true
		}
	}
	return changed
}

// ended is a membership as the table's end has left it.
func (t *Table) ended(p part) part {
	if p.Out == (Mark{}) && t.Dropped != 0 && len(t.Epochs) > 0 {
		p.Last, p.Out = t.Epochs.Last().Last, t.gone()
	}
	return p
}

// endedParts are the memberships that a dropped table had. Without them its parents would seem whole in times in which its
// rows are missing.
func (t *Table) endedParts() (all []part) {
	for _, p := range t.Parts {
		all = append(all, t.ended(p))
	}
	return all
}

// partAt says whether a table was a part of a partitioned one at a time.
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
				WithHint("Use an AS OF time since %s, or before %s.", precise(p.In.Time), precise(p.NotYet.Time))
		}
	}
	return false, nil
}

// stayedPart refuses an interval in which a table became a part, or may have. One from the beginning begins where it
// is first known to be one and has a history.
func (t *Table) stayedPart(p history.Ref) (history.Ref, error) {
	i := slices.IndexFunc(t.Parts, func(m part) bool {
		return m.Of == p.OID && (m.Out == (Mark{}) || p.AsOf != (history.AsOf{}) && notAfter(p.AsOf, m.Last))
	})
	if i < 0 {
		return p, sqlerr.New(sqlerr.SnapshotTooOld, "it is not known whether table %q was a partition at this AS OF "+
			"time", t.Shape().Name)
	}
	in := t.Parts[i].In
	if p.Since == (history.AsOf{}) {
		p.Since.LSN = max(in.LSN, t.Since)
	}
	if !notBefore(p.Since, in) {
		return p, sqlerr.New(sqlerr.SnapshotTooOld, "table %q became a partition within the interval", t.Shape().Name).
			WithHint("Use an interval that begins at %s or later, or query the partitions themselves.", precise(in.Time))
	}
	return p, nil
}

// PartOf says that the table is a partition or a child of another one.
func (t *Table) PartOf(oid uint32) bool {
	return slices.ContainsFunc(t.Parts, func(p part) bool { return p.Of == oid && p.Out == (Mark{}) })
}

// WasPartOf says that the table is or was a partition or a child of another one.
func (t *Table) WasPartOf(oid uint32) bool {
	return slices.ContainsFunc(t.Parts, func(p part) bool { return p.Of == oid })
}
