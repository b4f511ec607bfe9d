// Package invariants finds simple rules that all real rows of a sample obey, and checks them on the generated rows. It
// repairs what it can, and reports the rest as differences. It knows the generator only through the shared model.
package invariants

import (
	"context"
	"embed"
	"fmt"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
)

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)

// rule is a condition on one column of the row t, and possibly on a related row p.
type rule struct {
	column *dataset.Column
	text   string // continues a sentence about the column, such as "is not before created_at"
	holds  string // SQL; NULL if the rule does not apply to the row
	varies bool   // the rule counts only if the column has several values
	isAged bool   // existing rows can break the rule too
	repair string // SQL for a value that satisfies the rule, or ""

	evidence int64 // the number of real rows that obey it
}

// group holds the rules that one query examines.
type group struct {
	table   *dataset.Table
	related *dataset.Table // may be nil
	on      string         // the condition that joins the rows t and p
	rules   []*rule

	isSampled bool // the table had more real rows than were examined
}

// Checker finds and checks the rules of a schema. Its exported methods are steps of a build.
type Checker struct {
	DB     *dataset.Session
	Schema *dataset.Schema

	tables []*tableRules // parents first
}

type tableRules struct {
	table    *dataset.Table
	groups   []*group
	counters []*counter
}

// Find examines the real rows of the tables that will change. It must run after their growth has been planned.
func (c *Checker) Find(ctx context.Context) error {
	for _, t := range c.Schema.ParentsFirst() {
		if t.Rows >= inspect.MinRows {
			c.tables = append(c.tables, &tableRules{table: t})
		}
	}

	return c.DB.RunParallel(ctx, len(c.tables), func(ctx context.Context, db *dataset.Session, i int) error {
		own := c.tables[i]
		if err := c.findRules(ctx, db, own); err != nil {
			return fmt.Errorf("find the rules of %s: %w", own.table.Label(), err)
		}
		return nil
	})
}

func (c *Checker) findRules(ctx context.Context, db *dataset.Session, own *tableRules) (err error) {
	t := own.table
	own.counters, err = findCounters(ctx, db, c.Schema, t)
	if err := db.Tolerate(t, err); err != nil {
		return err
	}

	var candidates []*group
	for _, f := range t.ForeignKeys {
		candidates = append(candidates, referenceRules(t, f, c.Schema.Secured))
	}
	for _, counter := range own.counters {
		candidates = append(candidates, counter.group())
	}
	candidates = append(candidates, rowRules(t, c.Schema.Secured)) // last, because other repairs can break them

	for _, g := range candidates {
		if t.NewRows == 0 {
			g.rules = dataset.Filter(g.rules, func(r *rule) bool { return r.isAged })
		}
		err := g.keepObeyed(ctx, db)
		if err == nil && len(g.rules) > 0 {
			own.groups = append(own.groups, g)
		}
		if err := db.Tolerate(t, err); err != nil {
			return err
		}
	}
	return nil
}

// maxRules keeps a query on a wide table within PostgreSQL's limits.
const maxRules = 300

// keepObeyed removes the rules that a real row breaks, or for which there is too little evidence.
func (g *group) keepObeyed(ctx context.Context, db *dataset.Session) error {
	g.rules = g.rules[:min(len(g.rules), maxRules)]
	if len(g.rules) == 0 {
		return nil
	}

	evidence := quote.List(g.rules, func(r *rule) string {
		isRule := "bool_and(" + r.holds + ")"
		if r.varies {
			isRule += fmt.Sprintf(` AND min(t.%s::text COLLATE "C") < max(t.%[1]s::text COLLATE "C")`, r.column)
		}
		return fmt.Sprintf("CASE WHEN %s THEN count(%s) ELSE 0 END", isRule, r.holds)
	})
	var counts []int64
	if err := db.Scanf(ctx, &counts, "SELECT ARRAY[%s] FROM %s", evidence, g.sample()); err != nil {
		return err
	}

	for i, r := range g.rules {
		r.evidence = counts[i]
	}
	g.rules = dataset.Filter(g.rules, func(r *rule) bool { return r.evidence >= inspect.MinRows })
	g.isSampled = g.table.IsSmallSamplePartial()
	return nil
}

// sample returns the FROM item of the rows that are examined.
func (g *group) sample() string {
	if g.related == nil {
		return g.table.SmallSample()
	}
	return fmt.Sprintf("%s LEFT JOIN %s p ON %s", g.table.SmallSample(), g.related, g.on)
}

// Check repairs the rules that the generated rows break, and reports those that remain broken.
func (c *Checker) Check(ctx context.Context) error {
	if err := c.advanceCounters(ctx); err != nil {
		return err
	}

	var tables []*dataset.Table
	for _, own := range c.tables {
		tables = append(tables, own.table)
	}
	return c.DB.EachTable(ctx, tables, func(ctx context.Context, db *dataset.Session, i int) error {
		for _, g := range c.tables[i].groups {
			if err := db.Tolerate(g.table, g.check(ctx, db)); err != nil {
				return fmt.Errorf("check the rules of %s: %w", g.table.Label(), err)
			}
		}
		return nil
	})
}

// maxRepairRounds allows for chains of rules, such as the order of three times.
const maxRepairRounds = 3

func (g *group) check(ctx context.Context, db *dataset.Session) error {
	for round := 0; ; round++ {
		broken, err := g.findBroken(ctx, db)
		if err != nil {
			return err
		}

		repaired := false
		for _, v := range broken {
			if v.repair == "" || round == maxRepairRounds {
				continue
			}
			done, err := g.repair(ctx, db, v.rule)
			if err != nil {
				return err
			}
			repaired = repaired || done
		}
		if repaired {
			continue
		}

		for _, v := range broken {
			db.Report.BreakRule(g.table.Label(), v.column.Name, fmt.Sprintf(
				"%s in the real rows, but not in %d of %d generated rows that were checked", v.text, v.rows, v.checked))
		}
		return nil
	}
}

// violation counts the rows that break a rule.
type violation struct {
	*rule
	rows, checked int64
}

// chanceViolations is the number of violations that a sample of real rows may have missed, at a confidence of 99%.
const chanceViolations = 5

func (g *group) findBroken(ctx context.Context, db *dataset.Session) (broken []violation, err error) {
	var counts []string
	for _, r := range g.rules {
		counts = append(counts, fmt.Sprintf("count(*) FILTER (WHERE %s AND NOT (%s)), count(%[2]s) FILTER (WHERE %[1]s)",
			g.mayBreak(r), r.holds))
	}
	var found []int64
	if err := db.Scanf(ctx, &found, "SELECT ARRAY[%s] FROM %s", strings.Join(counts, ", "), g.sample()); err != nil {
		return nil, err
	}

	for i, r := range g.rules {
		v := violation{rule: r, rows: found[2*i], checked: found[2*i+1]}
		var tolerated int64
		if g.isSampled {
			tolerated = chanceViolations * v.checked / r.evidence
		}
		if v.rows > tolerated {
			broken = append(broken, v)
		}
	}
	return broken, nil
}

// mayBreak returns the SQL condition that the build has written the values of a rule in the row t.
func (g *group) mayBreak(r *rule) string {
	if r.isAged {
		return "true"
	}
	return g.table.IsNew("t")
}

// repair returns false if a constraint forbids the new values.
func (g *group) repair(ctx context.Context, db *dataset.Session, r *rule) (bool, error) {
	from := ""
	condition := fmt.Sprintf("%s AND NOT (%s)", g.mayBreak(r), r.holds)
	if g.related != nil {
		from = fmt.Sprintf(" FROM %s p", g.related)
		condition += " AND " + g.on
	}

	tag, err := db.Exec(ctx, fmt.Sprintf("UPDATE %s t SET %s = %s%s WHERE %s", g.table, r.column, r.repair, from, condition))
	if dataset.CausedByRow(err) {
		r.repair = ""
		return false, nil
	}
	return tag.RowsAffected() > 0, err
}
