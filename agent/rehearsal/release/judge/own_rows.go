package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/sqlerr"
)

// MaxOwnTables is the number of tables that a test writes with their own rows at most.
const MaxOwnTables = 1000

// OwnRows holds the writes to a table with its own rows, which stand for those of an application that is not known.
type OwnRows struct {
	workload.OwnTable
	IsSkipped bool                // it was not written, because the tables before it were too many or took too long
	After     []workload.OwnWrite // empty if the table has no rows
	Before    []workload.OwnWrite // on the unchanged instance; only if Record.NeedsBaseline
	Refusal   *pgconn.PgError     // has prevented the writes before or after the migration
}

// obstacle returns the error that has kept some kind of write from being compared, or nil.
func (own OwnRows) obstacle() *pgconn.PgError {
	for _, w := range own.Before {
		isTried := slices.ContainsFunc(own.Before, func(other workload.OwnWrite) bool {
			return other.Command == w.Command && hasWritten(other)
		})
		err := w.Calls[0].Err
		isDenied := err != nil && err.Code == sqlerr.InsufficientPrivilege
		if isDenied && !isTried {
			return err
		}
	}
	return own.Refusal
}

// ownWrites compares the writes with the tables' own rows before and after the migration.
type ownWrites struct {
	*MigrationFacts
	*ConstraintFacts
	OwnRows []OwnRows
}

func (r *Record) ownWrites() *ownWrites {
	return &ownWrites{&r.MigrationFacts, &r.ConstraintFacts, r.OwnRows}
}

// NeedsBaseline reports whether the writes to a table show something that the migration may have caused.
func (r *Record) NeedsBaseline(table OwnRows) bool {
	return slices.ContainsFunc(table.After, func(w workload.OwnWrite) bool {
		return w.SharesLock || slices.ContainsFunc(w.Calls, func(call workload.Outcome) bool {
			isSlow := call.TimedOut || exceedsMargin(call)
			mayHaveSlowTrigger := table.HasTriggers && isSlow
			return r.ownWrites().isConclusive(w, call.Err) || mayHaveSlowTrigger
		})
	})
}

// isConclusive reports whether an error can mean that the same write of the application fails.
func (ow *ownWrites) isConclusive(w workload.OwnWrite, err *pgconn.PgError) bool {
	isOfTrigger := err != nil && err.Where != ""
	isCodeError := isOfTrigger && !isRaised(err)
	switch {
	case err == nil, w.MixesValues && !isCodeError:
		return false
	case isOfTrigger: // what a trigger has made for the row earlier is still there
		return err.Code != sqlerr.UniqueViolation
	case w.Command == "DELETE": // the application may first delete the referencing rows
		return err.Code != sqlerr.ForeignKeyViolation
	}

	// A constraint that is NOT VALID may reject old rows, and is judged by the recent writes.
	return !slices.ContainsFunc(ow.Constraints, func(c Constraint) bool {
		hasNewColumn := slices.ContainsFunc(c.Columns, func(column facts.Column) bool { return column.IsNew })
		mayRejectOldRows := !c.IsValid && !hasNewColumn
		return mayRejectOldRows && c.Name == cmp.Or(err.ConstraintName, err.ColumnName)
	})
}

// ownChange is one kind of write to a table, before and after the migration.
type ownChange struct {
	table         string
	before, after workload.OwnWrite
}

func (ow *ownWrites) ownChanges() (changes []ownChange) {
	for _, table := range ow.OwnRows {
		for _, after := range table.After {
			i := slices.IndexFunc(table.Before, func(before workload.OwnWrite) bool {
				isSameForm := before.MixesValues == after.MixesValues && before.OmitsSerial == after.OmitsSerial
				isSameWrite := before.Command == after.Command && before.Role == after.Role
				return isSameWrite && isSameForm
			})
			if i >= 0 {
				changes = append(changes, ownChange{table.Relation, table.Before[i], after})
			}
		}
	}
	return changes
}

func (c ownChange) String() string {
	if c.after.Role != "" {
		return fmt.Sprintf("%s on %s by role %q", c.after.Command, c.table, c.after.Role)
	}
	return c.after.Command + " on " + c.table
}

func (c ownChange) harm(what, id, advice string) harm {
	return harm{what: what, id: id, step: noStep, tables: []string{c.table}, use: writeCommands[c.after.Command],
		question: "Does the application send " + c.String() + "?", advice: advice}
}

// newOwnError returns the first error of a row that could be written before the migration, or nil.
func (ow *ownWrites) newOwnError(c ownChange) *pgconn.PgError {
	for i, call := range c.after.Calls[:min(len(c.after.Calls), len(c.before.Calls))] {
		if c.before.Calls[i].Rows > 0 && ow.isConclusive(c.after, call.Err) {
			return call.Err
		}
	}
	return nil
}

// isTriggerFault reports whether an error comes from code, and is neither intended nor due to a setting that only the
// application's sessions have. A constraint may also reject a trigger's write on purpose, or for the lack of that setting.
func (ow *ownWrites) isTriggerFault(c ownChange, e *pgconn.PgError) bool {
	isCodeError := e.Where != "" && !isRaised(e)
	if !isCodeError || lacksSetting(e) {
		return false
	}
	if !strings.HasPrefix(e.Code, "23") { // the class of constraint violations
		return true
	}

	readsSetting := slices.ContainsFunc(ow.Schema.After(), func(o catalog.Object) bool {
		return isTriggerOn(o, c.table) && ow.Schema.NamesBehind(o)["current_setting"]
	})
	return !hasWritten(c.after) && !readsSetting
}

func hasWritten(w workload.OwnWrite) bool {
	return slices.ContainsFunc(w.Calls, func(call workload.Outcome) bool { return call.Rows > 0 })
}

// isProbed reports whether a table's own rows could be written in all of some ways after the migration. Without a trigger,
// the outcome of a DELETE depends only on foreign keys, which are judged separately.
func (ow *ownWrites) isProbed(table string, use activity.Use) bool {
	for _, own := range ow.OwnRows {
		if difference.LastName(own.Relation) != table {
			continue
		}

		var written activity.Use
		if !own.HasTriggers {
			written = activity.Deletes
		}
		for _, w := range own.After {
			if hasWritten(w) {
				written |= writeCommands[w.Command]
			}
		}
		return written&use == use
	}
	return false
}

// ownWriteCheck judges the writes that a table rejects after the migration, other than through a faulty trigger. A known
// statement that could not be replayed is taken to fail in the same way.
type ownWriteCheck struct {
	*MigrationFacts
	ownWrites *ownWrites
	usage     *usage
	replay    *replay
}

func newOwnWriteCheck(s *supply) checker {
	return ownWriteCheck{s.migration(), s.ownWrites(), s.usage(), s.replay()}
}

func (ch ownWriteCheck) run() outcome {
	if len(ch.ownWrites.OwnRows) == 0 {
		return doesNotApply("the migration changes the writes to no table")
	}

	var found findings
	if i := slices.IndexFunc(ch.ownWrites.OwnRows, func(table OwnRows) bool { return table.IsSkipped }); i >= 0 {
		found.add(ch.ownWrites.objectToSkipped(i))
	}

	found.add(ch.usage.weigh(report.Unknown, summaryUnmade, ch.untriedWrites())...)

	var harms []harm
	for _, c := range ch.ownWrites.ownChanges() {
		err := ch.ownWrites.newOwnError(c)
		if err == nil {
			continue
		}
		if isJudgedElsewhere := ch.ownWrites.isTriggerFault(c, err) || isRecursion(err); isJudgedElsewhere {
			continue
		}

		h := c.harm(fmt.Sprintf("makes %s fail for the table's own rows: %s", c, Refusal(err)), "rejects "+c.after.Command+" on "+c.table,
			cmp.Or(ch.adviseOnError(err), adviceRelax))
		if err.Code == sqlerr.UniqueViolation && c.after.OmitsSerial {
			h.advice = "End the migration with setval, so that the table's sequence is ahead of its keys."
		}
		writers := slices.DeleteFunc(ch.replay.knownWriters(c.table, h.use), func(s judgedStatement) bool { return s.verdict != report.Unknown })
		unproven := slices.DeleteFunc(ch.replay.knownWriters(c.table, h.use), func(s judgedStatement) bool {
			return s.verdict == report.Fail || s.hasWrittenTo(c.table)
		})
		isRequiredColumn := err.Code == sqlerr.NotNullViolation && slices.ContainsFunc(ch.Schema.Added, func(o catalog.Object) bool {
			isOnColumn := o.Relation == c.table && o.Column == err.ColumnName
			requiresColumn := o.Kind == "not-null constraint" && isOnColumn
			return requiresColumn && ch.Schema.Restricts(o)
		})
		// demandCheck asks about a new trigger, and about a required column unless a trigger has filled it for some row.
		isNeverFilled := isRequiredColumn && !ch.ownWrites.isProbed(difference.LastName(c.table), activity.Inserts)
		isOfNewTrigger := isRaised(err) && ch.stepOfTriggers(c.table) != noStep
		isAskedAlready := isNeverFilled || isOfNewTrigger
		switch {
		case len(writers) > 0 && err.Where == "":
			found.add(objectToWriter("the migration breaks or slows down the application", h, writers[0]))
		case len(unproven) > 0 && !isAskedAlready: // the counters would excuse the harm, because that statement explains them
			cause := "the migration " + h.what + ", and the calls of " + unproven[0].query.Subject + " have written no row there"
			found.add(objection(report.Unknown, summaryDemand, cause, h.advice).about(c.table))
		case !isAskedAlready:
			harms = append(harms, h)
		}
	}
	return examined(append(found, ch.usage.weigh(report.Unknown, summaryDemand, uniqueHarms(harms))...))
}

// objectToSkipped names the limit that has ended the writes at the table with index first.
func (ow *ownWrites) objectToSkipped(first int) finding {
	const next = "Divide the migration among several tests."
	cause := fmt.Sprintf("writes to %s from %s on were not tried, because ", count(len(ow.OwnRows)-first, "table"),
		ow.OwnRows[first].Relation)
	if first >= MaxOwnTables {
		return objection(report.Unknown, summaryUnmade, cause+"a test writes to at most "+count(MaxOwnTables, "table"), next)
	}
	return objection(report.Unknown, summaryUnmade, cause+"those to the other tables took too long", next+" "+actionIdleHost)
}

// hasWrittenTo reports whether a call after the migration has written a row of a table. A WITH clause may have written none.
func (s judgedStatement) hasWrittenTo(table string) bool {
	if s.comparison.After == nil || s.comparison.IsUncalled {
		return false
	}
	for relation, counters := range s.comparison.After.Counters {
		if facts.Unqualified(relation) == difference.LastName(table) && counters.Inserts+counters.Updates+counters.Deletes > 0 {
			return true
		}
	}
	return false
}

// untriedWrites returns a harm for each table whose own rows could not stand for the application's writes.
func (ch ownWriteCheck) untriedWrites() (harms []harm) {
	for _, own := range ch.ownWrites.OwnRows {
		err := own.obstacle()
		if err == nil {
			continue
		}
		harms = append(harms, harm{id: "changes untried writes to " + own.Relation, step: noStep,
			what:   fmt.Sprintf("changes the writes to %s, which could not be tried: %s", own.Relation, Refusal(err)),
			tables: []string{own.Relation}, use: activity.Writes,
			question: "Does the application write to " + own.Relation + "?", advice: remedies[obstacleOf(err)]})
	}
	return harms
}

// objectToWriter fails a harm that a known statement suffers, although its replay does not show that.
func objectToWriter(summary string, h harm, writer judgedStatement) finding {
	cause := "the migration " + h.what + ", and the application sends " + writer.query.Subject + writer.calls
	f := objection(report.Fail, summary, cause, h.advice+writer.dismissal()).at(h.step).about(h.tables...)
	f.advice = h.advice
	f.blamesStep = true
	return f
}

// weighForWriters is like weigh for a harm that hurts every write of its kind, and so fails if one is known.
func (rp *replay) weighForWriters(summary string, harms []harm) (found findings) {
	var unknown []harm
	for _, h := range uniqueHarms(harms) {
		id := dismiss.ID(h.id)
		if writers := rp.knownWriters(h.tables[0], h.use); len(writers) > 0 {
			f := objectToWriter(summary, h, writers[0]).dismissedBy(id)
			f.Next = fmt.Sprintf("%s To accept it, add %s to %s or to the parameter dismiss.", h.advice, id, dismiss.File)
			found.add(f)
		} else {
			unknown = append(unknown, h)
		}
	}
	return append(found, rp.usage.weigh(report.Fail, summary, unknown)...)
}

// uniqueHarms merges the harms that have the same identifier.
func uniqueHarms(harms []harm) (unique []harm) {
	for _, h := range harms {
		if i := slices.IndexFunc(unique, func(known harm) bool { return known.id == h.id }); i >= 0 {
			unique[i].use |= h.use
		} else {
			unique = append(unique, h)
		}
	}
	return unique
}
