package workload

import (
	"context"
	"fmt"
	"hash/fnv"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/statement"
)

// plan is the shape of a statement's plan. Conditions are omitted because they contain values.
type plan struct{ text, hash string }

// explain returns the plan of a statement for one set of values, or the zero value on failure.
func explain(ctx context.Context, conn *pgconn.PgConn, sql string, values [][]byte, types []uint32) plan {
	result := conn.ExecParams(ctx, "EXPLAIN (FORMAT JSON, COSTS OFF) "+sql, values, types, nil, nil).Read()
	if result.Err != nil || len(result.Rows) == 0 {
		return plan{}
	}
	plans, _ := statement.ParsePlans(result.Rows[0][0])
	if len(plans) == 0 {
		return plan{}
	}
	text := plans[0].Text(describeNode)
	h := fnv.New64a()
	h.Write([]byte(text))
	return plan{text, fmt.Sprintf("%016x", h.Sum64())}
}

// describeNode returns a node's line in a plan's text. The format must not change, because the text is hashed.
func describeNode(n statement.Plan) string {
	line := n.Type
	for _, part := range []struct{ word, value string }{{"", n.Join}, {"", n.Strategy}, {"using ", n.Index},
		{"on ", n.Relation}} {
		if part.value != "" && part.value != "Inner" && part.value != "Plain" {
			line += " " + part.word + part.value
		}
	}
	return line
}
