package facts

import (
	"slices"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
)

// WritesMaySpread reports whether the writes of a script that has not run yet may reach further tables, through a trigger, a
// rule, a view or a foreign key. It misses rare ways, such as a default that writes, so it must not decide a verdict.
func (s Schema) WritesMaySpread(script Step) bool {
	if len(script.Writes) == 0 {
		return false
	}
	// The script may add a way itself. Its words also cover the DDL that the parser lacks, and a needless match only saves more rows.
	if script.Names.HasAny("trigger", "rule", "cascade", "references") {
		return true
	}

	tables := Names{}
	for _, o := range s.Before {
		if o.Kind == "table" {
			tables[o.RelationName] = true
		}
		if passesOn(o, script.Writes) {
			return true
		}
	}
	return slices.ContainsFunc(script.Writes, func(w Write) bool { return !tables[w.Table] })
}

// passesOn reports whether an object can react to one of some writes by writing to another table.
func passesOn(o catalog.Object, writes []Write) bool {
	if o.Kind == "trigger" || o.Kind == "rule" {
		return slices.ContainsFunc(writes, func(w Write) bool { return w.Table == o.RelationName })
	}

	key, isKey := ReferenceOf(o)
	return isKey && slices.ContainsFunc(writes, func(w Write) bool {
		deleteCascades := w.Deletes && key.HasDeleteAction
		updateCascades := len(w.Assigned) > 0 && key.HasUpdateAction
		return w.Table == difference.LastName(key.Parent) && (deleteCascades || updateCascades)
	})
}
