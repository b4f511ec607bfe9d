package judge

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/workload"
)

// SharedIDs holds the evidence of statements that pg_stat_statements hides. From PostgreSQL 18, a query ID depends on
// the alias or unqualified name of a table and on the numbers of its columns. Similar statements on different tables
// therefore share one entry, which has the text of the first.
type SharedIDs struct {
	Tables     []*TableActivity // of the primary
	Err        error            // why Tables could not be read
	Observed   time.Duration    // since the agent's first reading
	IsPossible bool             // the copy runs PostgreSQL 18 or later, and the primary's load is used
}

// TableActivity holds a table's counters, and what the known statements contribute to them at least.
type TableActivity struct {
	catalog.Activity
	KnownScans, KnownInserts float64
}

// Index builds, dumps and the agent's copy scan even an unused table, and the agent looks up its key every hour.
const (
	backgroundScans        = 20
	backgroundScansPerHour = 3
	reportedShare          = 0.95 // of the calls, which the counters must show; sessions report them with a delay
)

// imbalance reports whether a table was used more, or less, than the known statements explain.
func (t *TableActivity) imbalance(inserts bool, observed time.Duration) (surplus, deficit bool) {
	if inserts {
		return t.Inserts > t.KnownInserts, t.Inserts < reportedShare*t.KnownInserts
	}
	background := backgroundScans + backgroundScansPerHour*observed.Hours() + t.KeyChecks
	return t.Scans > t.KnownScans+background, t.Scans < reportedShare*t.KnownScans
}

// lookalike is a statement that would have the query ID of a known one, but uses another table.
type lookalike struct {
	workload.Source                // of the known statement
	statement       int            // the index of that statement
	named, table    *TableActivity // the table in its text, and the other one
	columns         []string       // of the other table
}

// isSuggested reports whether the counters suggest that the application sends the statement.
func (l lookalike) isSuggested(observed time.Duration) bool {
	surplus, deficit := l.table.imbalance(l.Inserted, observed)
	_, callsWentElsewhere := l.named.imbalance(l.Inserted, observed)
	mayHaveThem := !l.Inserted && l.table.Scans > l.table.KnownScans+backgroundScans // the other allowances are upper bounds
	return surplus || deficit || callsWentElsewhere && mayHaveThem
}

// matches reports whether the other table fits the statement, and sets l.columns.
func (l *lookalike) matches() bool {
	mayHaveAlias := l.Aliased && !l.table.IsPartition
	if l.named == nil || l.named == l.table || l.named.Name != l.table.Name && !mayHaveAlias {
		return false
	}

	for _, column := range l.named.Columns {
		if !slices.Contains(l.Columns, column.Name) {
			continue
		}
		i := slices.IndexFunc(l.table.Columns, func(c catalog.Attribute) bool { return c.Number == column.Number })
		if i < 0 || slices.Contains(l.Typed, column.Name) && l.table.Columns[i].TypeOID != column.TypeOID {
			return false
		}
		l.columns = append(l.columns, l.table.Columns[i].Name)
	}
	return true
}

// checkSharedIDs objects if the migration can harm a statement that is hidden behind a known one.
func checkSharedIDs(j *judgment) (found findings) {
	if !j.Shared.IsPossible || len(j.Compared) == 0 {
		return found
	}
	const summary = "the migration may harm a statement that pg_stat_statements hides"
	if j.Shared.Err != nil {
		j.covered.mayBeIncomplete = true
		found.add(objection(rehearsal.Unknown, summary, "the primary's table counters could not be read",
			"See foreshadow status for the reason, and run the test again."))
		return found
	}

	harms := newHarmFinder(j)
	for _, table := range j.Shared.Tables {
		var remark string
		objected := map[string]bool{}
		for _, l := range j.lookalikesOn(table, harms) {
			for _, harm := range harms.to(l) {
				id := dismiss.ID(harm)
				cause := fmt.Sprintf("the migration %s, and a statement on %s could have the query ID of one on %s%s", harm,
					table.Relation, l.named.Relation, j.covered.byIndex[l.statement].calls)
				if !l.isSuggested(j.Shared.Observed) || slices.Contains(j.Dismissed, id) {
					remark = cause
				} else if !objected[id] {
					objected[id] = true
					j.covered.mayBeIncomplete = true
					found.add(objection(rehearsal.Unknown, summary,
						cause+"; the known statements do not explain the tables' counters on the primary",
						fmt.Sprintf(actionSharedID, table.Relation, id, dismiss.File)))
				}
			}
		}
		if remark != "" && len(objected) == 0 {
			found.note(notChecked, "hidden statements, although %s", remark)
		}
	}
	return found
}

const actionSharedID = "PostgreSQL 18 counts similar statements as one if their tables have the same alias or name. " +
	"Find the application's statements on %s, and test them with the parameter statements. " +
	"If the change is safe for them, add %s to %s or to the parameter dismiss."

// lookalikesOn returns the statements on a table that the primary's statements may hide, if the migration touches it.
func (r *Record) lookalikesOn(table *TableActivity, harms harmFinder) (found []lookalike) {
	if !harms.touches(table.Relation) {
		return nil
	}
	byName := map[string]*TableActivity{}
	for _, t := range r.Shared.Tables {
		byName[t.Relation] = t
	}

	for _, i := range slices.Sorted(maps.Keys(r.Compared)) {
		for _, source := range r.Compared[i].Sources {
			l := lookalike{Source: source, statement: i, named: byName[source.Relation], table: table}
			if r.Projection.Statements[i].Measured && l.matches() {
				found = append(found, l)
			}
		}
	}
	return found
}
