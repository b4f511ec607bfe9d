package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// acceptedExplainOptions lists the EXPLAIN options that are accepted. The others need PostgreSQL's executor or planner.
var acceptedExplainOptions = map[string]bool{"verbose": true, "costs": true, "summary": true, "settings": true}

// explainer explains a bound query.
type explainer struct {
	*shadowPortal
	fields      []result.Field
	costs, json bool
}

// prepareExplain prepares the query inside an EXPLAIN, which is never executed.
func (s *querySession) prepareExplain(ctx context.Context, p *parsed) (session.Statement, error) {
	options := p.q.ExplainOptions()
	for name, value := range options {
		if !acceptedExplainOptions[name] && !off(value) && (name != "format" || value != "text" && value != "json") {
			return nil, sqlerr.New(sqlerr.FeatureNotSupported, "EXPLAIN option \"%s\" is not supported for captured tables",
				strings.ToUpper(name)).WithHint(explainHint)
		}
	}

	st, err := s.prepareInner(ctx, p, p.inner())
	if err != nil {
		return nil, err
	}
	if _, ok := st.(*shadowStatement); !ok {
		_ = st.Close() // the error below takes precedence
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "EXPLAIN of this statement is not supported").
			WithHint(explainHint)
	}

	fields, asJSON := []result.Field{column("QUERY PLAN", types.Text, -1)}, options["format"] == "json"
	if asJSON {
		fields[0].TypeOID = types.JSON
	}
	start := func(ctx context.Context, p *outerPortal) (result.Rows, error) {
		return explainer{p.Portal.(*shadowPortal), fields, !off(options["costs"]), asJSON}.rows(ctx)
	}
	return &outerStatement{Statement: st, fields: fields, start: start}, nil
}

const explainHint = "For PostgreSQL's own plan, use EXPLAIN in a predictive instance."

func off(value string) bool { return value == "false" || value == "off" || value == "0" }

func (p explainer) rows(ctx context.Context) (result.Rows, error) {
	translated := func(ctx context.Context, k *runValues) (result.Rows, error) {
		plan, err := p.st.q.Translate(p.st.runInput(ctx, k))
		if err != nil {
			return nil, err
		}
		q, err := p.st.query(ctx, plan, nil, k)
		if err != nil {
			return nil, err
		}
		return p.plans(ctx, k, "DuckDB runs this statement over the shadow", q)
	}
	return p.run(ctx, translated, func(ctx context.Context, k *runValues, refusal error) (result.Rows, error) {
		queries, err := p.st.partQueries(ctx, k, false)
		if err != nil {
			return nil, err
		}
		return p.plans(ctx, k, "PostgreSQL runs this statement over rows copied from the shadow ("+
			sqlerr.From(refusal).Message+")", queries...)
	})
}

// plans returns DuckDB's plans for the queries. The first line ends in PostgreSQL's format, because postgres_fdw and
// others parse cost, rows and width from it.
func (p explainer) plans(
	ctx context.Context, k *runValues, head string, queries ...history.Query,
) (result.Rows, error) {
	out := outcome{tag: "EXPLAIN", rows: [][]any{{head}}}
	top := node{Type: head, Width: width(p.st.fields)}
	// Plan nodes reveal column minimums and conditions that no row satisfies.
	if p.st.q.Hiding() || k.rights.readable != nil {
		queries, top.Rows, top.Cost = nil, unknownRows, unknownRows*tupleCost
		out.rows = append(out.rows, []any{"The steps are not shown: they could reveal rows that are hidden from you."})
	}

	for _, q := range queries {
		if !p.json {
			text, err := p.explain(ctx, "EXPLAIN ", q)
			if err != nil {
				return nil, err
			}
			for line := range strings.Lines(text) {
				out.rows = append(out.rows, []any{strings.TrimRight(line, " \n")})
			}
		}

		text, err := p.explain(ctx, "EXPLAIN (FORMAT json) ", q)
		if err != nil {
			return nil, err
		}
		var steps []step
		if err := json.Unmarshal([]byte(text), &steps); err != nil {
			return nil, fmt.Errorf("read the plan of the shadow: %w", err)
		}
		for _, s := range steps {
			top.add(s.node(top.Width))
		}
	}

	switch {
	case p.json:
		text, err := json.MarshalIndent([]map[string]node{{"Plan": top}}, "", "  ")
		if err != nil {
			return nil, err
		}
		out.rows = [][]any{{string(text)}}
	case p.costs:
		out.rows[0][0] = fmt.Sprintf("%s  (cost=0.00..%.2f rows=%.0f width=%d)", head, top.Cost, top.Rows, top.Width)
	}
	return newMemoryRows(p.fields, out), nil
}

// explain returns the text of DuckDB's EXPLAIN output.
func (p explainer) explain(ctx context.Context, how string, q history.Query) (string, error) {
	q.SQL, q.Fields = how+q.SQL, nil
	rows, err := queryShadow(ctx, p.st.s.source.Shadow, q)
	return quote.Join(rows, "", func(row []*string) string { return text(row[len(row)-1]) }), err
}

// tupleCost is PostgreSQL's cpu_tuple_cost, charged per row in each plan node.
const tupleCost = 0.01

// unknownRows is PostgreSQL's default row estimate for a function.
const unknownRows = 1000

// node is a plan node in the format of PostgreSQL's EXPLAIN (FORMAT JSON).
type node struct {
	Type    string  `json:"Node Type"`
	Startup float64 `json:"Startup Cost"`
	Cost    float64 `json:"Total Cost"`
	Rows    float64 `json:"Plan Rows"`
	Width   int     `json:"Plan Width"`
	Plans   []node  `json:"Plans,omitempty"`
}

// add appends a child and inherits its row estimate if that is larger.
func (n *node) add(below node) {
	n.Plans = append(n.Plans, below)
	n.Rows, n.Cost = max(n.Rows, below.Rows), n.Cost+below.Cost
}

// step is a node of DuckDB's JSON plan.
type step struct {
	Name     string         `json:"name"`
	Children []step         `json:"children"`
	Extra    map[string]any `json:"extra_info"`
}

// node converts a step. Without an estimate it inherits its children's, except that an ungrouped aggregate returns one
// row.
func (s step) node(width int) node {
	n := node{Type: strings.TrimSpace(s.Name), Width: width, Rows: 1}
	for _, c := range s.Children {
		n.add(c.node(width))
	}
	if text, ok := s.Extra["Estimated Cardinality"].(string); ok {
		if rows, err := strconv.ParseFloat(text, 64); err == nil {
			n.Rows = max(rows, 1)
		}
	} else if n.Type == "UNGROUPED_AGGREGATE" {
		n.Rows = 1
	}
	n.Cost += n.Rows * tupleCost
	return n
}

// width estimates a row's width as PostgreSQL does without statistics: 32 bytes per variable-length column.
func width(fields []result.Field) int {
	n := 0
	for _, f := range fields {
		if f.TypeSize > 0 {
			n += int(f.TypeSize)
		} else {
			n += 32
		}
	}
	return n
}
