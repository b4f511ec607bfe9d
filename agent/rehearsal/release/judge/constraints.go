package judge

import (
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
	"foreshadow/forecast/risk"
	"foreshadow/sql/quote"
)

// Constraint is a constraint that the migration validates.
type Constraint struct {
	risk.RowCheck
	Satisfied, Violated bool // by today's captured rows; both are false if these could not be checked
	ViolatedOnInstance  bool // before the migration; checked only if Violated is set
}

// ConstraintsOf returns the constraints of a step, which can have several statements.
func (r *Record) ConstraintsOf(s Step) []Constraint {
	return slices.DeleteFunc(slices.Clone(r.Constraints), func(c Constraint) bool {
		if r.Kind == Script {
			return s.Text != c.Statement
		}
		return !strings.Contains(s.Text, c.Statement)
	})
}

// violation objects to the first step that would fail on today's rows.
func (r *Record) violation() (objection, bool) {
	for i, s := range r.Steps {
		for _, c := range r.ConstraintsOf(s) {
			isRepaired := c.ViolatedOnInstance && s.Err == nil // for example, by a function that the migration calls
			if c.Violated && !isRepaired {
				cause := rehearsal.OneLine(c.Statement) + ": captured rows of " + c.Table.Name + " violate it"
				if s.Err != nil {
					cause += "; " + Refusal(s.Err)
				}
				if s.Err == nil && queriesTable(r.Steps[:i], c.Table.Name) {
					return objection{rehearsal.Unknown, "the migration may fail on today's rows",
						cause + ", unless the command corrects them; the instance lacks these rows",
						"Run ALTER PREDICTIVE INSTANCE ... REFRESH."}, true
				}
				return objectToRows(cause), true
			}
		}
	}
	return objection{}, false
}

// queriesTable reports whether a command's steps read a table, as code that looks for rows to correct does.
func queriesTable(steps []Step, table string) bool {
	_, name, _ := strings.Cut(table, ".")
	return slices.ContainsFunc(steps, func(s Step) bool { return s.IsQuery && difference.NamesIn(s.Text)[name] })
}

func objectToRows(cause string) objection {
	return objection{rehearsal.Fail, "the migration fails on today's rows", cause,
		"Correct these rows in an earlier step, or change this step."}
}

// judgeConstraints fails a migration that has succeeded only because the instance lacks the violating rows, and
// makes up for the rows that were removed.
func judgeConstraints(j *judgment) {
	if o, violated := j.violation(); violated && !j.refused && !j.Parsed.OmitsStep() {
		j.object("captured rows", o)
	}
	if j.RemovedRows == 0 {
		return
	}

	j.addDetail("%d rows were removed from the copy, because they violate a constraint that today's rows satisfy; "+
		"lock times were scaled to the full size", j.RemovedRows)
	next := len(j.objections)
	judgeLocksAtFullSize(j, j.Reduced)
	if len(j.objections) > next { // a new instance would not help
		j.objections[next].action = "Build the index with CONCURRENTLY, or add the constraint as NOT VALID and validate it later."
	}
}

// ErrorDoubt describes why Err may occur only on the instance. It returns "" if the instance's rows cannot be the cause.
func (r *Record) ErrorDoubt() string {
	// An error with a position is in a constant of the statement.
	if r.Err == nil || !risk.IsDataError(r.Err.Code) || r.Err.Position > 0 {
		return ""
	}

	step := r.Steps[r.ErrStep]
	for _, c := range r.ConstraintsOf(step) {
		if c.Violated || c.RejectsAnyRow() && !c.Satisfied {
			return ""
		}
	}
	if step.Verified && strings.HasPrefix(r.Err.Code, "23") {
		return "today's rows satisfy the step's constraints"
	}

	// The values can come from anything that the migration has named, also in procedural code.
	names := r.touchedNames()
	maps.Copy(names, difference.NamesIn(quote.Ident(r.Err.TableName), strings.ReplaceAll(r.Err.Where, `"`, " ")))
	return r.Differences.NamedIn(names).Filter(func(d difference.Difference) bool {
		switch d.Kind {
		case difference.Sample: // its rows are real, but those that they look up may be missing
			return r.Err.Code == foreignKeyViolation || r.Err.Code == notNullViolation
		case difference.Generated, difference.Masked, difference.Excluded:
			return d.Column == "" || names[d.Column]
		}
		return false
	}).String()
}

// judgeDataError judges an aborted migration, if the captured rows or the instance's differences bear on its error.
func judgeDataError(j *judgment, cause string) (objection, bool) {
	if o, violated := j.violation(); violated && risk.IsDataError(j.Err.Code) {
		return o, true
	}
	if j.FailsOnCaptured {
		return objectToRows(cause), true
	}
	doubt := j.ErrorDoubt()
	if doubt == "" {
		return objection{}, false
	}

	j.report.Steps[j.ErrStep].Verdict = rehearsal.Unknown
	isSatisfied := func(c Constraint) bool { return c.Satisfied }
	if j.UnexpectedDDL != "" && slices.ContainsFunc(j.ConstraintsOf(j.Steps[j.ErrStep]), isSatisfied) {
		j.addCheck(rehearsal.PhaseRepeat, j.UnexpectedDDL, "", "test again with these statements as expected_ddl")
	}
	return objection{rehearsal.Unknown, "the migration fails on rows that may differ from the primary's", cause + "; " + doubt,
		"Test on a new, full instance without a horizon or masks. Check excluded values on the primary."}, true
}
