package seed

import (
	"context"
	"fmt"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/postgres/catalog"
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
	for _, t := range s.schema.Tables {
		for _, f := range t.ForeignKeys {
			if !t.Sampled || t.SourceRows == 0 || len(f.Columns) > 1 {
				continue
			}
			p, err := s.parentsOf(ctx, t, f)
			if err != nil {
				return fmt.Errorf("count parents of %s: %w", f.Name, err)
			}
			s.samples[t].parents = append(s.samples[t].parents, p)
		}
	}
	return nil
}

// parentsOf estimates the number of distinct parents. If the parents were sampled with all their children, it is
// proportional to the rows. Otherwise it is estimated from the parents that occur once, as in ANALYZE (Haas and Stokes
// 1998, Duj1). Rows that were sampled together count as one.
func (s sample) parentsOf(ctx context.Context, t *dataset.Table, f *dataset.ForeignKey) (parents, error) {
	p := parents{Name: f.Columns[0], Factor: float64(t.TotalRows) / float64(t.SourceRows),
		Whole: f == s.samples[t].chosenBy}
	query := quote.Fill(`SELECT count(*), count(*) FILTER (WHERE n = 1), coalesce(sum(n), 0)::float8
		FROM (SELECT count(*) AS n FROM (SELECT DISTINCT t0.{reference} AS key, {unit} FROM {tables}) d
		WHERE key IS NOT NULL GROUP BY key) s`,
		quote.Fields{"reference": quote.Ident(p.Name), "unit": s.choice(t), "tables": s.choiceFrom(t)})
	var found, once float64
	if err := s.db.Scan(ctx, query, &found, &once, &p.Rows); err != nil || found == 0 {
		return p, err
	}
	if !p.Whole {
		p.Factor = p.Rows / (p.Rows - once + once/p.Factor)
	}
	p.Factor = max(1, min(p.Factor, float64(max(f.Parent.TotalRows, f.Parent.SourceRows))/found))
	return p, nil
}

// choices returns the chain of references through which a table's rows were sampled.
func (s sample) choices(t *dataset.Table) []*dataset.ForeignKey {
	var out []*dataset.ForeignKey
	for f := s.samples[t].chosenBy; f != nil; f = s.samples[f.Parent].chosenBy {
		out = append(out, f)
	}
	return out
}

// choice returns SQL for the unit of random sampling: a row's topmost parent, or the row itself.
func (s sample) choice(t *dataset.Table) string {
	out := "t0.tableoid::text || t0.ctid"
	for i, f := range s.choices(t) {
		row := f.Row(fmt.Sprintf("t%d", i))
		out = fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s::text ELSE %s END", row, row, out)
	}
	return out
}

// choiceFrom joins the tables that choice needs.
func (s sample) choiceFrom(t *dataset.Table) string {
	out := t.From() + " t0"
	for i, f := range s.choices(t) {
		if s.samples[f.Parent].chosenBy != nil {
			parent := fmt.Sprintf("t%d", i+1)
			out += fmt.Sprintf(" LEFT JOIN %s %s ON %s", f.Parent, parent, f.On(parent, fmt.Sprintf("t%d", i)))
		}
	}
	return out
}

// scaleStatistics scales the planner statistics of a sample to the full row counts. It must run last, because VACUUM and
// ANALYZE would reset them.
func (f *finisher) scaleStatistics(ctx context.Context) error {
	type scale struct {
		OID    uint32  `json:"oid"`
		Factor float64 `json:"factor"`
	}

	var scales []scale
	byRoot := map[uint32][]parents{}
	for _, t := range f.schema.Tables {
		if s := f.samples[t]; t.Sampled && s.finalRows > 0 && t.FullRows > s.finalRows {
			scales = append(scales, scale{s.oid, float64(t.FullRows) / float64(s.finalRows)})
			byRoot[s.oid] = s.parents
		}
	}

	if scales == nil {
		return nil
	}
	tables, err := catalog.Tables(ctx, catalog.On(f.db.Admin))
	if err != nil {
		return err
	}

	keys := []parents{}
	for _, t := range tables {
		for _, p := range byRoot[t.Root] {
			p.OID = t.OID
			p.Number = t.Column(p.Name).Number
			keys = append(keys, p)
		}
	}

	if _, err := f.db.Admin.Exec(ctx, sqlFile("show_all"), scales, keys); err != nil {
		return fmt.Errorf("set the planner's sizes: %w", err)
	}
	return nil
}
