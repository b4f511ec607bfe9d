package judge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/quote"
)

// TableChange is what a migration did to the data of a table, including its partitions. All names are the old ones.
type TableChange struct {
	Schema, Name   string
	OIDs           []uint32 // before and after the migration
	Written        bool     // a statement wrote to it, even if it found no rows, or it was truncated or dropped
	Dropped        bool
	Altered        []string // columns that were dropped, added again, or retyped with a rewrite
	DroppedColumns []string

	Rows      int64 // before the migration; 0 unless they were compared
	Unpaired  int64 // changed rows that no key identifies
	Losses    []Loss
	Converted []Loss // changed values that are not known to be lost
	Err       error  // why the rows could not be compared
}

// Loss counts the lost rows of a table, or the lost values of one column.
type Loss struct {
	Kind   LossKind
	Column string // empty for rows
	Count  int64
}

// LossKind is the way in which data is lost.
type LossKind string

// Kinds of losses, as the report words them.
const (
	Deleted     LossKind = "rows are deleted"
	Emptied     LossKind = "values are emptied"
	Truncated   LossKind = "values are truncated or rounded"
	Overwritten LossKind = "values are overwritten"
	Changed     LossKind = "values are changed"   // only in TableChange.Converted
	Filled      LossKind = "values are filled in" // likewise
)

const actionLoss = "Change the migration to keep the data. If the loss is intended, add the comment " +
	"/* foreshadow: allow-loss {names} */ to the migration, or give --allow-loss {literal} (in SQL, allow_loss = {literal})."

// checkLosses fails a migration that destroys data that the load reads. What it drops is only noted, because the
// statements that need it fail anyway.
func checkLosses(j *judgment) (found findings) {
	const summary = "the migration loses data that the application reads"
	var causes rehearsal.Notes
	var names []string
	step := noStep
	for _, table := range j.Changed {
		found.add(reportUncompared(j, table)...)
		if table.Err != nil {
			continue
		}

		for _, conversion := range table.Converted {
			if j.loadReads(table, conversion.Column) && !j.allowsLoss(table, conversion.Column) {
				found.note(notChecked, "whether the application can use the new values, as %s", table.describe(conversion))
			} else {
				found.remark("%s", table.describe(conversion))
			}
		}
		for _, loss := range table.Losses {
			cause := table.describe(loss)
			switch {
			case j.allowsLoss(table, loss.Column):
				found.remark("%s, as acknowledged", cause)
			case !j.loadReads(table, loss.Column):
				found.remark("%s, which no statement of the load reads", cause)
			default:
				if len(causes) == 0 {
					step = j.stepThatLost(table, loss.Column)
				}
				causes = append(causes, cause)
				names = append(names, table.qualify(loss.Column))
			}
		}
	}

	if list := strings.Join(names, ", "); list != "" {
		f := objection(rehearsal.Fail, summary,
			causes.String(), quote.Fill(actionLoss, quote.Fields{"names": list, "literal": quote.Standard(list)})).at(step)
		f.blamesStep = true
		found.add(f)
	}
	return found
}

// reportUncompared reports the data of a table whose values were not compared.
func reportUncompared(j *judgment, table TableChange) (found findings) {
	name := table.qualify("")
	if table.Dropped {
		found.remark("the migration drops table %s with its rows", name)
		return found
	}
	for _, column := range table.DroppedColumns {
		found.remark("the migration drops column %s with its values", table.qualify(column))
	}

	if table.Err == nil {
		if table.Unpaired > 0 {
			found.remark("%d changed rows of %s have a new primary key or none, so their values were only counted",
				table.Unpaired, name)
		}
		return found
	}

	cause := table.Err.Error()
	if refused, ok := errors.AsType[*pgconn.PgError](table.Err); ok {
		cause = Refusal(refused)
	}
	cause = "the rows of " + name + " could not be compared: " + cause
	if j.allowsLoss(table, "") || !j.loadReads(table, "") {
		found.remark("%s", cause)
		return found
	}
	found.add(objection(rehearsal.Unknown, "the migration may lose data", cause,
		"Run the test again while nothing changes that table on the instance."))
	return found
}

func (t TableChange) describe(loss Loss) string {
	return fmt.Sprintf("%d of %d %s in %s", loss.Count, t.Rows, loss.Kind, t.qualify(loss.Column))
}

// qualify returns the full name of a column, or of the table if column is empty.
func (t TableChange) qualify(column string) string {
	parts := []string{t.Schema, t.Name}
	if column != "" {
		parts = append(parts, column)
	}
	return quote.Join(parts, ".", quote.IdentIfNeeded)
}

// allowsLoss reports whether the loss of a column's values is acknowledged, or that of rows if column is empty.
func (r *Record) allowsLoss(table TableChange, column string) bool {
	covering := []string{table.qualify(""), table.qualify(column)}
	return slices.ContainsFunc(r.AllowedLosses, func(name string) bool {
		return slices.Contains(covering, name) || slices.Contains(covering, quote.IdentIfNeeded(table.Schema)+"."+name)
	})
}

func (r *Record) loadReads(table TableChange, column string) bool {
	for _, c := range r.Compared {
		if c.reads(table, column) {
			return true
		}
	}
	return false
}

// reads reports whether the statement reads a column, or any part of the table if column is empty. A statement that
// queries the table without naming it, as through a function, is assumed to read all columns.
func (c *Comparison) reads(table TableChange, column string) bool {
	probe := cmp.Or(c.Before, c.After)
	var named bool
	for _, use := range c.Uses {
		if !slices.Contains(table.OIDs, use.OID) {
			continue
		}
		named = true
		mayOnlyInsert := use.Column == "" && probe != nil
		if use.Read && !mayOnlyInsert && (column == "" || column == use.Column) {
			return true
		}
	}

	if probe == nil || named && column != "" {
		return false
	}
	return slices.ContainsFunc(probe.Locks, func(l workload.RelationLock) bool {
		return l.Mode == "AccessShareLock" && slices.Contains(table.OIDs, l.OID)
	})
}

// readsAllowedLoss reports whether a statement reads data that the migration has destroyed on purpose.
func (r *Record) readsAllowedLoss(c *Comparison) bool {
	for _, table := range r.Changed {
		for _, loss := range table.Losses {
			if r.allowsLoss(table, loss.Column) && c.reads(table, loss.Column) {
				return true
			}
		}
	}
	return false
}
