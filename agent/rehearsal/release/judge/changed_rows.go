package judge

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
)

// ExpectedRows is the number of rows that a comment expects the migration to change in a column, or to delete from a table.
type ExpectedRows struct {
	Name        string // quoted where necessary; empty if the comment is malformed
	Least, Most int64
}

func (e ExpectedRows) String() string {
	if e.Least == e.Most {
		return fmt.Sprint(e.Least)
	}
	return fmt.Sprintf("%d to %d", e.Least, e.Most)
}

// checkChangedRows reports how many rows have changed in each column, and compares that with the comments.
func checkChangedRows(j *judgment) (found findings) {
	for _, table := range j.Changed {
		for _, c := range table.Counts {
			if table.Err == nil {
				found.note(changedRows, "%s", table.describe(c))
			}
		}
	}

	for _, expected := range j.ExpectedRows {
		table, column, exists := j.findExpected(expected.Name)
		if !exists {
			found.add(objection(rehearsal.Unknown, "a comment cannot be followed",
				"a comment expect-rows does not give an existing table or column and a number",
				"Write it as /* foreshadow: expect-rows orders.state 3 */, or with a range such as 0 to 100."))
			continue
		}

		changed := Loss{Kind: Changed, Column: column}
		if column == "" {
			changed.Kind = Deleted
		}
		if i := slices.IndexFunc(table.Counts, func(c Loss) bool { return c.Column == column }); i >= 0 {
			changed = table.Counts[i]
		}
		if table.Err == nil && changed.Count >= expected.Least && changed.Count <= expected.Most {
			continue
		}

		f := objection(rehearsal.Fail, "the migration changes another number of rows than expected",
			fmt.Sprintf("%d %s in %s instead of %s", changed.Count, changed.Kind, table.qualify(column), expected),
			"Correct the condition of the statement, or the comment expect-rows.").at(j.stepThatLost(table, column))
		f.blamesStep = true
		otherRows := j.Differences.On(table.Schema + "." + table.Name).Filter(func(d difference.Difference) bool {
			return d.LacksRows() || d.Kind == difference.Generated || d.HidesValues() && d.Column == column
		})
		switch {
		case table.Err != nil:
			f = objection(rehearsal.Unknown, "the changed rows could not be counted", table.describeError(), actionUncompared)
		case len(otherRows) > 0:
			f = doubtAbout(otherRows, f.Cause)
		}
		found.add(f)
	}
	return found
}

// findExpected resolves the name of a table or a column, which may lack its schema.
func (r *Record) findExpected(name string) (found TableChange, column string, exists bool) {
	for _, o := range r.Schema.Before {
		_, withoutSchema, _ := strings.Cut(o.Name, ".")
		if o.Kind != "table" && o.Kind != "column" || name != o.Name && name != withoutSchema {
			continue
		}
		if i := slices.IndexFunc(r.Changed, func(table TableChange) bool { return table.qualify("") == o.Relation }); i >= 0 {
			return r.Changed[i], o.Column, true
		}
		found = TableChange{Schema: strings.TrimSuffix(o.Table, "."+o.RelationName), Name: o.RelationName}
		column = o.Column
		exists = true
	}
	return found, column, exists
}
