package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// plan is the shape of a statement's plan. Conditions are omitted because they contain values.
type plan struct{ text, hash string }

type node struct {
	Type     string `json:"Node Type"`
	Join     string `json:"Join Type"`
	Strategy string `json:"Strategy"`
	Index    string `json:"Index Name"`
	Relation string `json:"Relation Name"`
	Plans    []node `json:"Plans"`
}

// explain returns the plan of a statement for one set of values, or the zero value on failure.
func explain(ctx context.Context, conn *pgconn.PgConn, sql string, values [][]byte, types []uint32) plan {
	result := conn.ExecParams(ctx, "EXPLAIN (FORMAT JSON, COSTS OFF) "+sql, values, types, nil, nil).Read()
	if result.Err != nil || len(result.Rows) == 0 {
		return plan{}
	}
	var top []struct{ Plan node }
	if json.Unmarshal(result.Rows[0][0], &top) != nil || len(top) == 0 {
		return plan{}
	}
	var out strings.Builder
	top[0].Plan.print(&out, 0)
	text := strings.TrimSuffix(out.String(), "\n")
	h := fnv.New64a()
	h.Write([]byte(text))
	return plan{text, fmt.Sprintf("%016x", h.Sum64())}
}

func (n node) print(out *strings.Builder, depth int) {
	out.WriteString(strings.Repeat("  ", depth) + n.Type)
	for _, part := range []struct{ word, value string }{{"", n.Join}, {"", n.Strategy}, {"using ", n.Index},
		{"on ", n.Relation}} {
		if part.value != "" && part.value != "Inner" && part.value != "Plain" {
			out.WriteString(" " + part.word + part.value)
		}
	}
	out.WriteByte('\n')
	for _, p := range n.Plans {
		p.print(out, depth+1)
	}
}
