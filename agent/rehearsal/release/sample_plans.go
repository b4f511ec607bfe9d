package release

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/sql/statement"
)

// explainStep returns the plan of a step, also as JSON. ok is false if it has none, for example because it names a
// column that this database lacks.
func explainStep(ctx context.Context, conn *pgx.Conn, s judge.Step) (plan statement.Plan, output []byte, ok bool) {
	explained := conn.PgConn().ExecParams(ctx, "EXPLAIN (VERBOSE, FORMAT JSON) "+cmp.Or(s.SQL, s.Text), nil, nil, nil, nil).Read()
	if explained.Err != nil {
		return plan, nil, false
	}
	output = explained.Rows[0][0]
	plans, err := statement.ParsePlans(output)
	if err != nil || len(plans) != 1 {
		return plan, nil, false
	}
	return plans[0], output, true
}

// fewRowsCost is the planner's cost up to which a statement takes milliseconds on complete tables.
const fewRowsCost = 1000

// markFewRows finds the updates and inserts that touch few rows, such as those by key. It asks the planner of the
// unchanged sample, whose estimates no longer hold after a step that changes many rows.
func markFewRows(ctx context.Context, t *measurement) error {
	if !t.candidate.Sample || !t.TouchesIncompleteRows() {
		return nil
	}
	return t.withInstance(ctx, func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, "SET default_transaction_read_only = on"); err != nil {
			return err
		}
		for i, s := range t.Steps {
			if kind, _ := classifyStatement(s.Text); kind != rowChange || s.IgnoresRows {
				continue
			}
			// The plan lacks the cost of cascades and triggers.
			if s.Calls > 1 || difference.NamesIn(s.Text)["delete"] || writesUnnamedSample(t, i, s.Text) {
				return nil
			}

			if plan, _, ok := explainStep(ctx, conn, s); !ok || plan.Cost > fewRowsCost {
				return ctx.Err()
			}
			t.Steps[i].FewRows = true
		}
		return nil
	})
}

// notInSubquery matches a condition that PostgreSQL evaluates for each row once the subquery's result exceeds work_mem.
var notInSubquery = regexp.MustCompile(`(?i)\bNOT\s+IN\s*\(\s*SELECT\b`)

// markQuadraticSteps finds the steps that would scan a sampled table once for each row. It asks the planner of the
// migrated copy, which sees the full size again.
func markQuadraticSteps(ctx context.Context, t *measurement) error {
	if !t.candidate.Sample || !t.TouchesIncompleteRows() {
		return nil
	}
	conn, err := t.candidate.ConnectAs(ctx, t.MigrationRole, t.candidate.Name)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if _, err := conn.Exec(ctx, "SET default_transaction_read_only = on"); err != nil {
		return err
	}

	sampled := t.Differences.Of(difference.Sample)
	scansSample := func(node statement.Plan) bool {
		return node.Type == "Seq Scan" && len(sampled.NamedIn(t.Owners.WithTables(difference.Names{node.Relation: true}))) > 0
	}
	for i, s := range t.Steps {
		if s.IgnoresRows || s.FewRows || !difference.NamesIn(s.Text)["select"] {
			continue
		}
		plan, output, ok := explainStep(ctx, conn, s)
		if !ok {
			t.Steps[i].Quadratic = notInSubquery.MatchString(s.Text)
			continue
		}
		t.Steps[i].Quadratic = slices.ContainsFunc(plan.Nodes(), func(node statement.Plan) bool {
			return runsForEachRow(node, output) && slices.ContainsFunc(node.Nodes(), scansSample)
		})
	}
	return ctx.Err()
}

// runsForEachRow reports whether a node is a subplan without a hash table. Only the expression that uses it says so.
func runsForEachRow(node statement.Plan, output []byte) bool {
	return node.Relationship == "SubPlan" && !regexp.MustCompile(`hashed `+regexp.QuoteMeta(node.Subplan)+`\b`).Match(output)
}
