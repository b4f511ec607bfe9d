package judge

import (
	"slices"
	"strings"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
)

// checkSameNames covers tables that have the name of a table of the load, but are in another schema. A session with its
// own search_path, as for a tenant, may use them. The replay speaks for such a table only if the migration changes both.
func checkSameNames(j *judgment) (found findings) {
	if j.isAborted {
		return found
	}

	isUsed := map[uint32]bool{}
	replayedByName := map[string][]uint32{}
	for i, c := range j.Compared {
		for _, u := range c.Uses {
			isUsed[u.OID] = true
			if u.Column == "" && u.Binding == workload.BySearchPath && j.Projection.Statements[i].Measured {
				name := unqualified(u.Relation)
				replayedByName[name] = append(replayedByName[name], u.OID)
			}
		}
	}

	for _, r := range j.Contention.Requests {
		replayed, hasSameName := replayedByName[unqualified(r.Table)]
		if !hasSameName || isUsed[r.OID] {
			continue
		}
		changesBoth := slices.ContainsFunc(j.Contention.Requests, func(other LockRequest) bool {
			return slices.Contains(replayed, other.OID)
		})
		if changesBoth && strongestHold(j.Holds, r.OID).verdict(j.MaxBlock) == rehearsal.Pass {
			continue
		}

		cause := "the migration locks " + r.Table + ", but the load was replayed on a table of that name in another schema"
		if !j.SetsSearchPath {
			found.note(notChecked, "sessions with their own search_path, because %s", cause)
			return found
		}
		found.add(objection(rehearsal.Unknown, "sessions with their own search_path may use another table", cause,
			"Give statements that name this table with its schema in the parameter statements."))
		return found
	}
	return found
}

// unqualified returns the last part of a relation's name, which may be quoted.
func unqualified(relation string) string {
	return strings.Trim(relation[strings.LastIndex(relation, ".")+1:], `"`)
}
