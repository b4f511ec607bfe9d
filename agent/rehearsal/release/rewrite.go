package release

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast/risk"
	"foreshadow/sql/lexer"
)

// rewriteParts rewrites a migration that has blocked the application, and says what still blocks.
func rewriteParts(ctx context.Context, t *measurement) (parts, remaining []string) {
	rewrite, err := rewriteMigration(ctx, t)
	if err != nil {
		t.runner.Log.Warn("could not rewrite a migration", "error", err)
		rewrite.Remaining = []string{"the catalog of the instance could not be read; see the agent's log"}
	}
	return rewrite.Parts, rewrite.Remaining
}

func rewriteMigration(ctx context.Context, t *measurement) (rewrite risk.Rewrite, err error) {
	migration := risk.Migration{SQL: t.Script, MaxBlock: t.options.MaxBlock, Duration: statementDurations(t)}
	for _, request := range t.Contention.Requests {
		if request.Timeout > 0 {
			migration.LockTimeout = min(request.Timeout, cmp.Or(migration.LockTimeout, request.Timeout))
		}
	}
	if t.Kind == judge.Command {
		if t.recording != nil {
			return risk.Rewrite{Remaining: []string{"the only copy no longer has the catalog from before the command; use --migration"}}, nil
		}
		var obstacle string
		if migration.SQL, obstacle = scriptOfCommand(&t.Record); obstacle != "" {
			return risk.Rewrite{Remaining: []string{obstacle}}, nil
		}
	} else {
		migration.IsOneTransaction = t.options.singleTransaction(t.Parsed.Parts())
	}

	err = t.withOldCatalog(ctx, func(query catalogQuery) (err error) {
		rewrite, err = migration.Rewrite(ctx, query)
		return err
	})
	return rewrite, err
}

// statementDurations returns the lookup of a statement's duration. The statements of one query all get that of the query.
func statementDurations(t *measurement) func(statement string) time.Duration {
	durations := map[string]time.Duration{}
	for i, work := range judge.WorkOfSteps(t.Record, t.options.Limits) {
		for _, statement := range lexer.Statements(cmp.Or(t.Steps[i].SQL, t.Steps[i].Text)) {
			durations[trimStatement(statement)] = max(durations[trimStatement(statement)], work)
		}
	}
	return func(statement string) time.Duration { return durations[trimStatement(statement)] }
}

func trimStatement(statement string) string {
	return strings.TrimSpace(strings.TrimSuffix(statement, ";"))
}

// scriptOfCommand returns the changes that a command has committed, in its transactions, or the reason why they are unknown.
func scriptOfCommand(r *judge.Record) (script, obstacle string) {
	var out strings.Builder
	var transaction string
	routines := r.Schema.Routines()
	for _, s := range r.Steps {
		if !s.Committed {
			continue
		}

		for comments, statement := range lexer.Statements(s.SQL) {
			sent := facts.ParseSent(statement, routines)
			if !sent.IsRelevant || slices.ContainsFunc(sent.Tables, r.IsToolTableName) {
				continue
			}
			isRepeated := s.Calls > 1 && !sent.IsSetting
			if sent.HasParameters || isRepeated {
				return "", "the tool sends " + report.OneLine(s.Text) + " with parameters or repeatedly, which SQL cannot reproduce"
			}

			if s.Phase != transaction { // it names the session and the transaction
				out.WriteString("COMMIT;\nBEGIN;\n")
				transaction = s.Phase
			}
			out.WriteString(comments + strings.TrimSuffix(statement, ";") + "\n;\n")
		}
	}
	return out.String(), ""
}
