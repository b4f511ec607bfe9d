package seed

import (
	"context"
	"fmt"

	"foreshadow/sql/quote"
)

// parents holds the ratio of distinct parents in the full table to those in the sample, for one foreign key. It is used
// to scale the planner statistics.
type parents struct {
	OID    uint32  `json:"oid"` // the referencing table or one of its partitions
	Name   string  `json:"-"`
	Number int16   `json:"number"` // of the column Name
	Factor float64 `json:"factor"`
	Rows   float64 `json:"rows"`
	Whole  bool    `json:"whole"` // the sample has all children of these parents
}

// countParents examines all references before the tables grow, because copied rows add no information.
func (s sample) countParents(ctx context.Context) error {
	for _, t := range s.shape.tables {
		for _, f := range t.fks {
			if !t.sampled || t.source == 0 || len(f.columns) > 1 {
				continue
			}
			p, err := s.parentsOf(ctx, t, f)
			if err != nil {
				return fmt.Errorf("count parents of %s: %w", f.name, err)
			}
			t.parents = append(t.parents, p)
		}
	}
	return nil
}

// parentsOf estimates the number of distinct parents. If the parents were sampled with all their children, it is
// proportional to the rows. Otherwise it is estimated from the parents that occur once, as in ANALYZE (Haas and Stokes
// 1998, Duj1). Rows that were sampled together count as one.
func (s sample) parentsOf(ctx context.Context, t *table, f *foreignKey) (parents, error) {
	p := parents{Name: f.columns[0], Factor: float64(t.total) / float64(t.source), Whole: f == t.chosenBy}
	var found, once float64
	if err := s.db.row(ctx, `SELECT count(*), count(*) FILTER (WHERE n = 1), coalesce(sum(n), 0)::float8
		FROM (SELECT count(*) AS n FROM (SELECT DISTINCT t0.%s AS key, %s FROM %s) d WHERE key IS NOT NULL GROUP BY key) s`,
		quote.Ident(p.Name), t.choice(), t.choiceFrom()).Scan(&found, &once, &p.Rows); err != nil || found == 0 {
		return p, err
	}
	if !p.Whole {
		p.Factor = p.Rows / (p.Rows - once + once/p.Factor)
	}
	p.Factor = max(1, min(p.Factor, float64(max(f.parent.total, f.parent.source))/found))
	return p, nil
}

// choices returns the chain of references through which a table's rows were sampled.
func (t *table) choices() []*foreignKey {
	var out []*foreignKey
	for f := t.chosenBy; f != nil; f = f.parent.chosenBy {
		out = append(out, f)
	}
	return out
}

// choice returns SQL for the unit of random sampling: a row's topmost parent, or the row itself.
func (t *table) choice() string {
	out := "t0.tableoid::text || t0.ctid"
	for i, f := range t.choices() {
		row := f.row(fmt.Sprintf("t%d", i))
		out = fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %[1]s::text ELSE %s END", row, out)
	}
	return out
}

// choiceFrom joins the tables that choice needs.
func (t *table) choiceFrom() string {
	out := t.from() + " t0"
	for i, f := range t.choices() {
		if f.parent.chosenBy != nil {
			parent := fmt.Sprintf("t%d", i+1)
			out += fmt.Sprintf(" LEFT JOIN %s %s ON %s", f.parent.from(), parent, f.on(parent, fmt.Sprintf("t%d", i)))
		}
	}
	return out
}
