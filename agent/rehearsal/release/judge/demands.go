package judge

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/sql/quote"
)

const summaryDemand = "the migration may reject writes of the application"

// checkDemands asks who writes to a table that accepts fewer writes than before.
func checkDemands(j *judgment) (found findings) {
	var harms []harm
	for _, o := range j.Schema.Added {
		k, isLogged := j.loggedConstraint(o)
		switch {
		case o.Kind == "trigger" && j.mayReject(o), o.Kind == "rule":
			harms = append(harms, j.demandOf(o, activity.Writes))
		case !isLogged || !j.Schema.Restricts(o) || j.wasImplied(o, k):
		case k.HasOnlyNewColumns():
			if k.Kind == facts.NotNull {
				harms = append(harms, j.demandOf(o, activity.Inserts))
			}
		case j.acceptsRecentWrites(k):
			harms = append(harms, j.demandOnParent(o, k)...)
		default:
			harms = append(harms, j.demandOf(o, activity.Inserts|activity.Updates))
			harms = append(harms, j.demandOnParent(o, k)...)
		}
	}

	for _, o := range j.Schema.Removed {
		if j.isLostDefault(o) {
			harms = append(harms, harm{what: "drops the " + strings.Replace(o.Title(), " ", " of ", 1), id: "drops or changes " + o.Title(),
				step: j.stepNaming(o), tables: []string{o.Relation}, use: activity.Inserts,
				question: "Does an INSERT of the application leave out " + o.Name + "?", advice: adviceDefault})
		}
	}
	return j.weigh(rehearsal.Unknown, summaryDemand, harms)
}

// isLostDefault reports whether a removed object is the default of a column that stays without one.
func (r *Record) isLostDefault(o catalog.Object) bool {
	if o.Kind != "default" || o.IsGenerated {
		return false
	}
	isColumnGone := facts.HasPart(r.Schema.Removed, o, "column") && !facts.HasPart(r.Schema.Added, o, "column")
	return !isColumnGone && !r.Schema.GivesValue(o)
}

func (j *judgment) demandOf(o catalog.Object, use activity.Use) harm {
	h := harm{what: "adds " + o.Title(), id: "adds " + o.Title(), step: j.stepNaming(o), tables: j.tablesBehind(o), use: use,
		question: "Does the running version of the application write rows that " + o.Title() + " rejects?", advice: adviceRelax}
	if use == activity.Inserts {
		h.question = "Does the running version of the application insert into " + o.Relation + "?"
		h.advice = adviceDefault
	}
	return h
}

// demandOnParent returns the harm of a foreign key to those who delete the referenced rows.
func (j *judgment) demandOnParent(o catalog.Object, k facts.Constraint) []harm {
	if k.Referenced == "" || strings.Contains(o.Definition, " ON DELETE CASCADE") || strings.Contains(o.Definition, " ON DELETE SET ") {
		return nil
	}

	h := j.demandOf(o, activity.Deletes)
	h.tables = []string{quote.Join(strings.SplitN(k.Referenced, ".", 2), ".", quote.IdentIfNeeded)}
	h.what += ", which restricts deletions from " + h.tables[0]
	h.question = "Does the application delete rows of " + h.tables[0] + " that are still referenced?"
	return []harm{h}
}

// loggedConstraint returns the constraint that a step has added as an object. An object that has only followed a change
// of its column has none.
func (r *Record) loggedConstraint(o catalog.Object) (facts.Constraint, bool) {
	for _, s := range r.Steps {
		for _, k := range s.Facts.Constraints {
			isNotNull := o.Kind == "not-null constraint"
			if k.Table == o.Table && (k.Kind == facts.NotNull) == isNotNull && strings.HasSuffix(o.Name, "."+quote.IdentIfNeeded(k.Name)) {
				return k, true
			}
		}
	}
	return facts.Constraint{}, false
}

// wasImplied reports whether the earlier schema already made the same demand, perhaps under another name or NOT VALID.
func (r *Record) wasImplied(o catalog.Object, k facts.Constraint) bool {
	condition := func(o catalog.Object) string {
		_, definition, _ := strings.Cut(o.Definition, " ADD CONSTRAINT "+strings.TrimPrefix(o.Name, o.Relation+".")+" ")
		definition, _, _ = strings.Cut(strings.TrimSuffix(definition, " NOT VALID"), " ON DELETE CASCADE")
		return definition
	}

	return slices.ContainsFunc(r.Schema.Before, func(old catalog.Object) bool {
		switch {
		case old.Relation != o.Relation:
			return false
		case k.Kind == facts.NotNull:
			return old.Title() == o.Title() || condition(old) == "CHECK (("+k.Expression+"))"
		case k.Kind == facts.Unique:
			hasOtherColumn := slices.ContainsFunc(old.IndexColumns, func(name string) bool { return !slices.Contains(o.IndexColumns, name) })
			hasExpression := strings.Contains(o.IndexKey, "(") || old.IndexPredicate != ""
			return old.IsUnique && !k.NullsAreEqual && (replacing(o)(old) || !hasOtherColumn && !hasExpression)
		}
		return old.Kind == "constraint" && condition(old) == condition(o)
	})
}

// acceptsRecentWrites reports whether the change log, which has the writes of all statements, has judged a constraint.
func (r *Record) acceptsRecentWrites(k facts.Constraint) bool {
	return !r.Activity.Now.At.IsZero() && slices.ContainsFunc(r.Constraints, func(c Constraint) bool {
		return c.Definition == k.Definition && c.Recent.State >= Satisfied && !c.Recent.From.IsZero()
	})
}

// mayReject reports whether a new trigger can raise an error on purpose, or has not been run on the table's own rows.
func (j *judgment) mayReject(trigger catalog.Object) bool {
	called := difference.NamesIn(trigger.Definition)
	raises := slices.ContainsFunc(j.Schema.After(), func(o catalog.Object) bool {
		return o.Kind == "function" && called[facts.NameOf(o)] && raisesError.MatchString(o.Definition)
	})
	return raises || !j.isProbed(trigger.RelationName, activity.Updates)
}

var raisesError = regexp.MustCompile(`(?i)\b(raise\s+(exception|sqlstate|using|'|\w+_\w+)|assert\s)`)

// checkRowSecurity asks who uses a table on which a role may see or write fewer rows than before.
func checkRowSecurity(j *judgment) findings {
	var harms []harm
	add := func(verb string, o catalog.Object) {
		harms = append(harms, harm{what: verb + " " + o.Title(), id: verb + " " + o.Title(), step: j.stepNaming(o),
			tables: []string{o.Relation}, use: activity.Any,
			question: "Does a role of the application need rows of " + o.Relation + " that the policies no longer give it?",
			advice:   "Add a policy for that role in the same migration."})
	}

	// The definition of a policy begins with its command and whether it is permissive.
	isPermissive := func(o catalog.Object) bool { return o.Kind == "policy" && o.Definition[1] == 't' }
	for _, o := range j.Schema.Added {
		if facts.HidesRows(o) && !isPermissive(o) {
			add("adds", o)
		}
	}
	for _, o := range j.Schema.Removed {
		if isPermissive(o) && !j.isRelationRemoved(o) {
			add("drops or changes", o)
		}
	}
	return j.weigh(rehearsal.Unknown, "the migration may hide rows from the application", harms)
}
