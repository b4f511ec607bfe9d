package judge

import (
	"fmt"
	"maps"
	"slices"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/units"
)

// checkIndexGaps objects if a frequent statement loses its index before the replacement is built. The statement is not
// called in that state, where another index may serve it, so the verdict is unknown.
func checkIndexGaps(j *judgment) (found findings) {
	for _, i := range slices.Sorted(maps.Keys(j.Compared)) {
		c := j.Compared[i]
		if c.Kind != Replayed || j.Projection.TotalRate(i) == 0 {
			continue
		}

		for _, index := range indexesOfPlan(c.Before) {
			missing := j.millisecondsWithout(index)
			if missing <= rehearsal.Milliseconds(j.MaxBlock) || !c.usesReplacementOf(index) {
				continue
			}
			found.add(objection(rehearsal.Unknown, "the application may be slow while the migration runs",
				fmt.Sprintf("it uses index %s, which is dropped %s before the new indexes of its table are ready", index,
					units.Milliseconds(missing)),
				"Build the replacement under another name first, and drop the old index afterward."))
			return found
		}
	}
	return found
}

func indexesOfPlan(p *workload.Probe) (names []string) {
	inPlan := namesInPlan(p)
	for _, l := range p.Locks { // planning locks every index of a table
		if inPlan[l.Index] {
			names = append(names, l.Index)
		}
	}
	return names
}

// usesReplacementOf reports whether the statement's plan ends up with a new index, or with one of the same name.
func (c *Comparison) usesReplacementOf(dropped string) bool {
	return slices.ContainsFunc(indexesOfPlan(c.After), func(name string) bool {
		existed := slices.ContainsFunc(c.Before.Locks, func(l workload.RelationLock) bool { return l.Index == name })
		return name == dropped || !existed
	})
}

// millisecondsWithout returns the time from the step that drops an index to the end of the last one that creates an index
// on its table, or 0 without such steps.
func (r *Record) millisecondsWithout(index string) (missing float64) {
	drop := slices.IndexFunc(r.Steps, func(s Step) bool { return s.Facts.DroppedIndexes[index] })
	if drop < 0 {
		return 0
	}

	var elapsed float64
	for _, s := range r.Steps[drop+1:] {
		elapsed += s.Duration
		if s.Facts.IndexedTables.HasAny(r.Owners[index]...) {
			missing = elapsed
		}
	}
	return missing
}
