package judge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/activity"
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

	Rows     int64 // before the migration; 0 unless they were compared
	Unpaired int64 // changed rows that no key identifies
	Losses   []Loss
	Counts   []Loss // the deleted rows, and the changed values of each column, whether or not they are lost
	Err      error  // why the rows could not be compared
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
	Changed     LossKind = "values are changed" // only in TableChange.Counts
)

const actionLoss = "Change the migration to keep the data. If the loss is intended, add the comment " +
	"/* foreshadow: allow-loss {names} */ to the migration, or give --allow-loss {literal} (in SQL, allow_loss = {literal})."

const actionUncompared = "Run the test again while nothing changes that table on the instance."

// checkLosses fails a migration that destroys data, unless nothing reads it. checkRemovedNames judges what it drops.
func checkLosses(j *judgment) (found findings) {
	var causes rehearsal.Notes
	var names []string
	var harms []harm
	step := noStep
	for _, table := range j.Changed {
		found.add(reportUncompared(j, table)...)
		if table.Err != nil {
			continue
		}

		for _, loss := range table.Losses {
			name := table.qualify(loss.Column)
			switch {
			case j.allowsLoss(table, loss.Column):
				found.remark("%s, as acknowledged", table.describe(loss))
			case j.loadReads(table, loss.Column):
				if len(causes) == 0 {
					step = j.stepThatLost(table, loss.Column)
				}
				causes = append(causes, table.describe(loss))
				names = append(names, name)
			default:
				harms = append(harms, harm{what: "loses data (" + table.describe(loss) + ")", id: "loses data of " + name,
					step: j.stepThatLost(table, loss.Column), tables: []string{table.qualify("")}, use: activity.Scans,
					advice: adviseOnLoss(name)})
			}
		}
	}

	if len(names) > 0 {
		f := objection(rehearsal.Fail, "the migration loses data that the application reads", causes.String(),
			adviseOnLoss(strings.Join(names, ", "))).at(step)
		f.blamesStep = true
		found.add(f)
	}
	return append(found, j.weigh(rehearsal.Fail, "the migration loses data that the application may read", harms)...)
}

func adviseOnLoss(names string) string {
	return quote.Fill(actionLoss, quote.Fields{"names": names, "literal": quote.Standard(names)})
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

	isUnread := !j.loadReads(table, "") && j.account.On(activity.Scans, name).IsComplete
	if j.allowsLoss(table, "") || isUnread {
		found.remark("%s", table.describeError())
	} else {
		found.add(objection(rehearsal.Unknown, "the migration may lose data", table.describeError(), actionUncompared))
	}
	return found
}

func (t TableChange) describeError() string {
	cause := t.Err.Error()
	if refused, ok := errors.AsType[*pgconn.PgError](t.Err); ok {
		cause = Refusal(refused)
	}
	return "the rows of " + t.qualify("") + " could not be compared: " + cause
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
