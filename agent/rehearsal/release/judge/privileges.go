package judge

import (
	"fmt"
	"maps"
	"slices"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
)

// Privilege is one kind of access that a role can have to a relation.
type Privilege struct{ Role, Access, Relation string }

// checkPrivileges prevents a pass if a role has lost access to a relation, and its calls cannot show that it needs none.
func checkPrivileges(j *judgment) (found findings) {
	var doubts, unneeded []string
	for _, p := range j.LostPrivileges {
		loss := fmt.Sprintf("role %q loses %s on %s", p.Role, p.Access, p.Relation)
		if j.isReplayedWithout(p) {
			unneeded = append(unneeded, loss)
		} else {
			doubts = append(doubts, loss)
		}
	}

	describe := func(losses []string, remark string) string {
		notes := rehearsal.Notes{slices.Min(losses) + remark}
		notes.AddIf(len(losses) > 1, "%d privileges are lost", len(losses))
		return notes.String()
	}
	if len(doubts) > 0 {
		found.add(objection(rehearsal.Unknown, "the migration removes a privilege",
			describe(doubts, ", which its statements may need"), "Grant the privilege again in the migration."))
	} else if len(unneeded) > 0 && len(j.covered.failed) == 0 {
		found.remark("%s", describe(unneeded, ", which none of its known statements needs"))
	}

	unavailable := func(c *Comparison) string { return c.After.RoleUnavailable }
	return append(found, j.noteUnchecked("the privileges of a statement's own role", unavailable)...)
}

// noteUnchecked names a check that was omitted for a statement on whose rows the migration acts. reasonFor returns "" if
// the check was made.
func (j *judgment) noteUnchecked(check string, reasonFor func(*Comparison) string) (found findings) {
	for _, i := range slices.Sorted(maps.Keys(j.Compared)) {
		c := j.Compared[i]
		if c.Kind == NotRun || j.influences[i] != actsOnRows || j.Kind.ChangesServer() {
			continue
		}
		if reason := reasonFor(c); reason != "" {
			found.note(notChecked, "%s, because %s", check, reason)
			break
		}
	}
	return found
}

// isReplayedWithout reports whether a role's statements that may need a privilege have been judged under that role.
func (j *judgment) isReplayedWithout(p Privilege) (isReplayed bool) {
	for i, s := range j.Projection.Statements {
		if !slices.Contains(s.Roles, p.Role) {
			continue
		}

		judged, isCompared := j.covered.byIndex[i]
		switch {
		case !isCompared && j.Queries[i].Names[difference.LastName(p.Relation)]: // such as COPY
			return false
		case j.influences[i] == actsOnRows && (judged.verdict == rehearsal.Unknown || j.Compared[i].After.RoleUnavailable != ""):
			return false
		}
		isReplayed = isReplayed || isCompared
	}
	return isReplayed
}
