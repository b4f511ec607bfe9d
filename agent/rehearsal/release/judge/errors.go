package judge

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/environment"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast/risk"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
)

// IsAbortedByError reports whether the migration's own error has ended it. A command's failure is attributed to its
// latest error.
func (m *MigrationFacts) IsAbortedByError() bool {
	if m.Kind == Command {
		status := m.Command.ExitStatus
		exitedWithError := status != 0 && !wasKilled(status)
		sawError := m.Err != nil && !m.neverConnected()
		return sawError && exitedWithError
	}
	return m.Err != nil && !m.FailedByOmission()
}

// errorCheck decides whether the error that has aborted the migration is the migration's fault.
type errorCheck struct {
	*MigrationFacts
	*ConstraintFacts
	errorDoubt   string
	accessAdvice string
}

func newErrorCheck(s *supply) checker {
	return errorCheck{s.migration(), s.constraints(), s.errorDoubt(), s.accessAdvice()}
}

func (ch errorCheck) run() outcome {
	if !ch.IsAbortedByError() && ch.FillsLockTable {
		return examined(findings{objection(report.Fail, summaryLockTable,
			`a query of another session failed with "out of shared memory" (SQLSTATE 53200)`, actionFewerLocks)})
	}
	if !ch.IsAbortedByError() {
		return examined(nil)
	}

	s := ch.Steps[ch.ErrStep]
	cause := report.CauseAt(s.Text, s.Detail)
	found := ch.judgeDataError(cause)
	switch obstacle, next := ch.environmentCause(); {
	case obstacle != "":
		found = findings{objection(report.Unknown, "the migration cannot run on the instance", cause+"; "+obstacle, next).at(ch.ErrStep)}
	case len(found) > 0:
	case ch.Err.Code == sqlerr.DeadlockDetected:
		found.add(objection(report.Fail, "the migration deadlocks with the application", cause, actionDeadlock).at(ch.ErrStep))
	case ch.Err.Code == sqlerr.OutOfMemory && ch.Err.File == "lock.c":
		found.add(objection(report.Fail, summaryLockTable, cause, actionFewerLocks).at(ch.ErrStep))
	case ch.Err.Code == sqlerr.LockNotAvailable:
		found.add(objection(report.Fail, "the migration ends with an error", cause,
			"Retry the migration if it cannot get a lock, and test that with the parameter retries.").at(ch.ErrStep))
	default:
		found.add(objection(report.Fail, "the migration ends with an error", cause, ch.adviseOnStep()).at(ch.ErrStep))
	}
	found[0].marksStep = true
	return examined(found)
}

// adviseOnStep names the schema of a relation that the failed step may have missed for lack of a search path. The server gives
// the relation's name only in the message.
func (ch errorCheck) adviseOnStep() string {
	isLookup := ch.Err.Code == sqlerr.UndefinedTable && ch.Err.Routine != "errorMissingRTE"
	for _, o := range ch.Schema.Before {
		schema := strings.TrimSuffix(o.Table, "."+o.RelationName)
		needsSearchPath := isTableOrView(o) && schema != "public"
		isMissed := isLookup && strings.Contains(ch.Err.Message, `"`+o.RelationName+`"`)
		if needsSearchPath && isMissed {
			return fmt.Sprintf("If the step means %s, qualify the name, or begin the migration with SET search_path = %s, public.",
				o.Relation, pgquery.Ident(schema))
		}
	}
	return "Correct this step."
}

// Refusal formats an error and its hint, without row values.
func Refusal(e *pgconn.PgError) string { return RefusalOf(e, "") }

// RefusalOf is like Refusal for the error of a step, whose own text may be shown.
func RefusalOf(e *pgconn.PgError, sql string) string {
	return restore.Refusal(e) + restore.Supplement(e, sql)
}

// superuserChecks lists the PostgreSQL routines that require a superuser, or a privilege that no role has on an
// instance.
var superuserChecks = strings.Fields(`execute_extension_script CreateEventTrigger AlterSystemSetConfigFile CreateRole
	AlterRole CreatePublication CreateSubscription CreateForeignDataWrapper CreateTableSpace CreateProceduralLanguage
	CreateAccessMethod DefineOpClass DefineOpFamily DefineType DoCopy set_config_option set_config_option_ext
	set_config_with_handle`)

// foreignServerErrors lists, by SQLSTATE, the PostgreSQL routines that miss the handler of a foreign-data wrapper or a user
// mapping. A copy has neither.
var foreignServerErrors = map[string][]string{
	sqlerr.ObjectNotInState: {"GetFdwRoutineByServerId", "ImportForeignSchema"},
	sqlerr.UndefinedObject:  {"GetUserMapping", "AlterUserMapping", "RemoveUserMapping"},
}

// RowsWithheld is the routine of the error with which the agent refuses rows to the command of a test login.
const RowsWithheld = "foreshadow_withhold_rows"

// ActionAllowRows is the advice after that error.
const ActionAllowRows = "If the migration must read rows, give the login that right with foreshadow passwd --access copies."

// environmentCause explains an error that is caused by the instance or the test's role rather than by the migration. It
// returns "" for the migration's own errors, such as an exception that it raises with SQLSTATE 42501.
func (m *MigrationFacts) environmentCause() (cause, next string) {
	const lacksPrivilege = "the migration ran as role %q, which lacks this privilege on the instance"
	e := m.Err
	switch {
	case e.Code == sqlerr.UndefinedFile, e.Code == sqlerr.FeatureNotSupported && strings.HasSuffix(e.Routine, "extension_control_file"):
		return "the instance's host lacks an extension or a file", "Install it on that host, or apply this step separately."
	case e.Code == environment.SuperuserRefused:
		return "production's event triggers cannot run as a superuser on an instance", actionSeparately
	case e.ConstraintName == environment.DisabledFunction:
		return "the copy runs no function that can reach another server or the host's files", actionSeparately
	case slices.Contains(foreignServerErrors[e.Code], e.Routine), e.Code == sqlerr.UnableToConnect && e.Routine != "exec_stmt_raise":
		return "the copy cannot reach other servers", actionSeparately
	case e.Code != sqlerr.InsufficientPrivilege || e.Routine == "exec_stmt_raise":
		return "", ""
	case e.Routine == RowsWithheld:
		return "the test's login may read no row", ActionAllowRows
	case slices.Contains(superuserChecks, e.Routine):
		return "instances have no superuser role for clients", actionSeparately
	case m.IsRoleGiven:
		return "", ""
	}
	return fmt.Sprintf(lacksPrivilege, m.MigrationRole), actionRole
}

const (
	summaryLockTable = "the migration fills the server's lock table"
	actionFewerLocks = "Change fewer objects in each transaction, or first raise max_locks_per_transaction."
	actionSeparately = "Apply this step separately, and test the others."
	actionRole       = "Name the role that runs migrations in production with the line role = NAME in " + dismiss.File +
		", or with the parameter role."
)

// judgeDataError judges an aborted migration, if the captured rows or the instance's differences bear on its error.
func (ch errorCheck) judgeDataError(cause string) (found findings) {
	if f, violated := ch.violation(ch.Steps); violated && risk.IsDataError(ch.Err.Code) {
		return findings{f}
	}
	if ch.FailsOnCaptured {
		return findings{objectToRows(cause).at(ch.ErrStep)}
	}
	if ch.errorDoubt == "" {
		return nil
	}

	next := strings.TrimSpace("Test on a new, full instance without a horizon or masks. Check excluded values on the " +
		"primary. " + ch.accessAdvice)
	found.add(objection(report.Unknown, "the migration fails on rows that may differ from the primary's",
		cause+"; "+ch.errorDoubt, next).at(ch.ErrStep))
	isSatisfied := func(c Constraint) bool { return c.Today.State == Satisfied }
	if ch.UnexpectedDDL != "" && slices.ContainsFunc(ch.constraintsOf(ch.ErrStep), isSatisfied) {
		found.add(finding{expectedDDL: ch.UnexpectedDDL})
	}
	return found
}

// ErrorDoubt describes why Err may occur only on the instance. It returns "" if the instance's rows cannot be the cause.
func (r *Record) ErrorDoubt() string {
	// An error with a position is in a constant of the statement.
	isDataError := r.Err != nil && risk.IsDataError(r.Err.Code)
	if !isDataError || r.Err.Position > 0 {
		return ""
	}

	for _, c := range r.constraintsOf(r.ErrStep) {
		mayRejectAllRows := c.RejectsAnyRow && c.Today.State != Satisfied
		if c.Today.State == Violated || mayRejectAllRows {
			return ""
		}
	}
	if r.isVerified(r.ErrStep) && strings.HasPrefix(r.Err.Code, "23") {
		return "today's rows satisfy the step's constraints"
	}

	// The values can come from anything that the migration has named, also in procedural code.
	names := r.touchedNames()
	return r.Differences.NamedIn(names).Filter(func(d difference.Difference) bool {
		switch d.Kind {
		case difference.Sample: // its rows are real, but those that they look up may be missing
			return r.Err.Code == sqlerr.ForeignKeyViolation || r.Err.Code == sqlerr.NotNullViolation
		case difference.BrokenRule, difference.Generated, difference.Masked, difference.Excluded:
			return d.Column == "" || names[d.Column]
		}
		return false
	}).String()
}
