package release

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/ledger"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/forecast/risk"
	"foreshadow/sql/quote"
)

// mayValidate matches all scripts that validate a constraint. The others need no queries.
var mayValidate = regexp.MustCompile(`(?is)\bunique\b|\balter\b.*\b(null|check|references|primary|validate|enforced)\b`)

// constraintChecker checks a migration's constraints on today's captured rows, with the privileges of the test's login.
type constraintChecker struct{ t *measurement }

// prepare checks the constraints that are known in advance. If the captured rows satisfy one, it removes the copy's
// rows that do not, so that the migration can be measured.
func (c constraintChecker) prepare(ctx context.Context) error {
	t := c.t
	if err := c.check(ctx, cmp.Or(t.Script, t.options.expectedDDL)); err != nil {
		return err
	}

	for _, constraint := range t.Constraints {
		if !constraint.Satisfied {
			continue
		}
		removed, rows, err := c.remove(ctx, t.candidate, constraint.Removal())
		if err != nil { // if the rows matter, the migration fails on them, and the verdict is unknown
			t.runner.Log.Warn("could not remove the rows of a copy that violate a new constraint", "error", restore.Explain(err))
		} else if removed > 0 {
			t.removals = append(t.removals, constraint.Removal())
			t.RemovedRows += removed
			c.recordReduced(constraint.Table.Name, rows-removed, rows)
		}
	}
	return nil
}

// recordReduced records the size to which a table's durations must be scaled. It may have lacked rows already.
func (c constraintChecker) recordReduced(table string, rows, fullRows int64) {
	for _, d := range slices.Concat(c.t.Differences, c.t.Reduced).On(table) {
		fullRows = max(fullRows, d.FullRows)
	}
	c.t.Reduced = append(c.t.Reduced, difference.Difference{Kind: difference.NotGrown, Table: table, Rows: rows,
		FullRows: fullRows, Detail: "was tested without the rows that violate a new constraint"})
}

// remove runs a risk.RowCheck's removal on a copy, without triggers and cascades. It contains the migration's
// expressions, so the owner must not run it.
func (c constraintChecker) remove(ctx context.Context, on *host.Lease, removal string) (removed, rows int64, err error) {
	alter := "ALTER DATABASE " + quote.Ident(on.Name)
	if _, err := rehearsal.OwnerRows[struct{}](ctx, on, alter+" SET session_replication_role = replica"); err != nil {
		return 0, 0, err
	}
	conn, err := on.ConnectAs(ctx, c.t.MigrationRole, on.Name)
	if err == nil {
		defer conn.Close(context.WithoutCancel(ctx))
		err = conn.QueryRow(ctx, removal).Scan(&removed, &rows)
	}
	_, resetErr := rehearsal.OwnerRows[struct{}](ctx, on, alter+" RESET session_replication_role")
	return removed, rows, errors.Join(err, resetErr)
}

// check records the constraints of a script.
func (c constraintChecker) check(ctx context.Context, sql string) error {
	t := c.t
	t.Constraints = nil
	if t.User == "" || !mayValidate.MatchString(sql) {
		return nil
	}
	script, _ := risk.Parse(sql) // the server reports a command's syntax errors
	if script == nil {
		return nil
	}

	return t.withInstance(ctx, func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, "SET default_transaction_read_only = on"); err != nil {
			return err
		}
		described, _ := readCatalog(ctx, script, conn) // the migration reports invalid and forbidden names
		if described == nil {
			return nil
		}
		readInstance := func(ctx context.Context, sql string, _ int) (string, error) {
			rows, err := catalog.Values[string](ctx, conn, sql)
			return strings.Join(rows, ""), err
		}

		for _, check := range script.RowChecks(described) {
			violated, known := check.Search(ctx, c.readCaptured)
			found := judge.Constraint{RowCheck: check, Violated: violated, Satisfied: known && !violated}
			if violated {
				found.ViolatedOnInstance, _ = check.Search(ctx, readInstance)
			}
			t.Constraints = append(t.Constraints, found)
		}
		return nil
	})
}

func (c constraintChecker) readCaptured(ctx context.Context, sql string, bytes int) (string, error) {
	return c.t.runner.Captured().ReadRows(ctx, c.t.User, c.t.candidate.Source, sql, bytes)
}

// finish completes the record after the migration, when a command's statements are known too.
func (c constraintChecker) finish(ctx context.Context) error {
	t := c.t
	script := t.Script
	if t.Kind == judge.Command {
		var sent, ddl strings.Builder
		for _, s := range t.Steps {
			kind, shape := classifyStatement(s.Text)
			isBookkeeping := kind == rowChange && // its parameters would end a trial run
				slices.ContainsFunc(strings.Split(shape, "\x00"), func(name string) bool { return ledger.IsToolTable(name) })
			if kind != reading && !isBookkeeping {
				sent.WriteString(s.SQL + "\n;")
			}
			if !kind.hasRowValues() {
				ddl.WriteString(s.Text + "\n;")
			}
		}
		if ddl.Len() > len(t.options.expectedDDL) {
			t.UnexpectedDDL = ddl.String()
		}

		script = sent.String()
		if err := c.check(ctx, script); err != nil {
			return err
		}
	}

	for i, s := range t.Steps {
		own := t.ConstraintsOf(s)
		t.Steps[i].Verified = len(own) > 0 && !slices.ContainsFunc(own, func(c judge.Constraint) bool { return !c.Satisfied })
	}

	// A trial run takes seconds, but it covers casts and backfills too. It cannot prove success on a large table.
	if t.User != "" && t.stopped && t.ErrorDoubt() != "" {
		trial, _ := t.runner.Captured().Assess(ctx, t.User, t.candidate.Source, script, 0) // after an error, the doubt remains
		first := slices.IndexFunc(trial, func(a risk.Assessment) bool { return a.Code != "" || a.Untried != "" })
		t.FailsOnCaptured = first >= 0 && trial[first].Code == t.Err.Code
	}
	return nil
}
