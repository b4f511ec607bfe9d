package invariants

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// counter is a column from which the application takes the numbers of one parent's rows, such as those of a project's
// issues. Its holder is that parent, or a table with one row for each parent and possibly for each kind of number. A missing
// row of the holder is not created.
type counter struct {
	table  *dataset.Table
	number *dataset.Column
	scope  *dataset.ForeignKey // the reference to the parent

	holder *dataset.Table
	on     string          // joins the holder's row p to a row t with the columns of scope
	kind   *dataset.Column // may be nil
	usage  string          // the value of kind

	column *dataset.Column
	offset int // 0 if the column holds the last number, and 1 if it holds the next
}

// findCounters returns the counters of the numbers that form a key together with a reference.
func findCounters(ctx context.Context, db *dataset.Session, sh *dataset.Schema, t *dataset.Table) (found []*counter, err error) {
	for _, k := range t.Keys {
		for _, f := range t.ForeignKeys {
			number := t.Column(otherColumn(k, f))
			if t.NewRows == 0 || number == nil || !number.IsInteger() || t.Reference(number.Name) != nil {
				continue
			}

			for _, candidate := range holders(sh, t, f) {
				candidate.table = t
				candidate.number = number
				candidate.scope = f
				counters, err := candidate.confirm(ctx, db)
				if err != nil {
					return found, err
				}
				found = append(found, counters...)
			}
		}
	}
	return found, nil
}

// otherColumn returns the only column that a key has besides those of a reference, or "".
func otherColumn(k *dataset.Key, f *dataset.ForeignKey) string {
	others := dataset.Filter(k.Columns, func(name string) bool { return !slices.Contains(f.Columns, name) })
	if len(others) != 1 || len(k.Columns) != len(f.Columns)+1 || f.Tag != "" {
		return ""
	}
	return others[0]
}

// holders returns the places in which a counter for the parents of a reference could be stored.
func holders(sh *dataset.Schema, t *dataset.Table, f *dataset.ForeignKey) []counter {
	found := []counter{{holder: f.Parent, on: f.On("p", "t")}}
	if !f.IsPlain() {
		return found
	}

	on := func(column string) string { return "p." + quote.Ident(column) + " = t." + f.ColumnIdent() }
	for sibling, g := range sh.ReferencesTo(f.Parent) {
		if sibling == t || !g.IsPlain() || !slices.Equal(g.RefColumns, f.RefColumns) {
			continue
		}
		for _, k := range sibling.Keys {
			kind := sibling.Column(otherColumn(k, g))
			if slices.Equal(k.Columns, g.Columns) || kind != nil && !kind.HoldsTime() && sibling.Reference(kind.Name) == nil {
				found = append(found, counter{holder: sibling, on: on(g.Columns[0]), kind: kind})
				break
			}
		}
	}
	return found
}

// confirm returns a counter for each column and kind of the holder that keeps up with the highest numbers.
func (c counter) confirm(ctx context.Context, db *dataset.Session) (found []*counter, err error) {
	columns := dataset.Filter(c.holder.Columns, func(column *dataset.Column) bool {
		isCount := c.holder.IsAggregate(column) && !plainCounter.MatchString(column.Name)
		return column.IsInteger() && column.Ticks == 0 && c.holder.Updatable(column) && !isCount
	})
	if len(columns) == 0 || c.holder.Rows == 0 {
		return nil, nil
	}

	kind := "''"
	if c.kind != nil {
		kind = "p." + c.kind.Ident() + "::text"
	}
	query := quote.Fill(sqlFile("counters"), quote.Fields{
		"scope":     dataset.ColumnList("t", c.scope.Columns),
		"number":    c.number,
		"table":     c.table,
		"sample":    c.table.SmallSample(),
		"holder":    c.holder,
		"on":        c.on,
		"kind":      kind,
		"columns":   quote.List(columns, func(column *dataset.Column) string { return "p." + column.Ident() + "::bigint" }),
		"threshold": inspect.MatchThreshold,
	})
	var value string
	var position, offset int
	err = db.EachRow(ctx, query, []any{&value, &position, &offset}, func() {
		confirmed := c
		confirmed.column = columns[position-1]
		confirmed.offset = offset
		confirmed.usage = value
		confirmed.on += " AND " + kind + " = " + quote.Literal(value)
		found = append(found, &confirmed)
		db.Reportf(c.holder, fidelity.CheckDerived, "%s counts up with %s in %s", confirmed.column.Name, c.number.Name,
			c.table.Label())
	})
	return found, err
}

// plainCounter matches names that leave no doubt that a column is a counter.
var plainCounter = regexp.MustCompile(`(?i)next|seq|counter|highest|last_?(num|val)`)

// mayAdvance reports whether a higher value cannot reveal rows, as that of a published version would.
func mayAdvance(c *dataset.Column, secured bool) bool {
	return !secured && !c.InView || plainCounter.MatchString(c.Name)
}

// group returns the rule that each row's number has been taken from the counter.
func (c *counter) group() *group {
	return newJoinedGroup(c.table, c.holder, c.on, &rule{
		column: c.number,
		text:   fmt.Sprintf("stays behind the counter %s.%s", c.holder.Label(), c.column.Name),
		holds: fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN (t.%s::bigint + %d <= p.%s) IS TRUE END", c.scope.Row("t"),
			c.number, c.offset, c.column),
	})
}

// advanceCounters moves all counters past the numbers of the new rows.
func (c *Checker) advanceCounters(ctx context.Context) error {
	advance := func(holder *dataset.Table, column *dataset.Column, err error) error {
		if !dataset.CausedByRow(err) {
			return err
		}
		c.DB.Report.BreakRule(holder.Label(), column.Name, "is a counter that could not be advanced: "+dataset.Reason(err))
		return nil
	}

	isScoped := map[*dataset.Column]bool{}
	isSet := map[[2]any]bool{} // several tables can take their numbers from one counter
	for _, own := range c.tables {
		for _, counter := range own.counters {
			if !mayAdvance(counter.column, c.Schema.Secured) {
				c.DB.Report.BreakRule(counter.holder.Label(), counter.column.Name,
					"is a counter that was not advanced, because a view or policy may depend on it")
				continue
			}
			isScoped[counter.column] = true
			place := [2]any{counter.column, counter.usage}
			err := counter.advance(ctx, c.DB, !isSet[place])
			isSet[place] = true
			if err := advance(counter.holder, counter.column, err); err != nil {
				return fmt.Errorf("advance the counter of %s: %w", own.table.Label(), err)
			}
		}
	}

	advanced := advancedColumns(c.Schema)
	for _, t := range c.Schema.Tables {
		for _, column := range t.Columns {
			if advanced == "" || isScoped[column] || !mayCountForTable(t, column) || !mayAdvance(column, c.Schema.Secured) {
				continue
			}
			if err := advance(t, column, advanceTableCounter(ctx, c.DB, t, column, advanced)); err != nil {
				return fmt.Errorf("advance the counters in %s: %w", t.Label(), err)
			}
		}
	}
	return nil
}

// advance raises the counter. If mayLower is set, it also lowers the values that new rows have copied.
func (c *counter) advance(ctx context.Context, db *dataset.Session, mayLower bool) error {
	return db.Run(ctx, quote.Fill(sqlFile("advance_counter"), quote.Fields{
		"holder":    c.holder,
		"counter":   c.column,
		"on":        c.on,
		"may_lower": fmt.Sprintf("%t AND %s", mayLower, c.holder.IsNew("p")),
		"table":     c.table,
		"scope":     dataset.ColumnList("t", c.scope.Columns),
		"number":    c.number,
		"offset":    c.offset,
		"is_new":    c.table.IsNew("t"),
	}))
}

// The sizes of the largest tables that are taken for lists of counters: if their rows name the counted tables, and if not.
const (
	maxNamedCounters   = 1000
	maxUnnamedCounters = 100
)

// These match the names of columns and tables that hold counters for whole tables.
var (
	counterColumn = regexp.MustCompile(`(?i)^next\w*(id|no|num|number|val|value)$|^last_?(id|no|num|number|val|value)$|(^|_)(next|counter)$`)
	counterTable  = regexp.MustCompile(`(^|_)(?i:sequence|counter)s?$|[a-z](Sequence|Counter)s?$`)
)

// mayCountForTable reports whether a column could hold the last or the next key of a whole table. Values alone do not
// show that, because any quantity can equal a table's highest key.
func mayCountForTable(t *dataset.Table, c *dataset.Column) bool {
	isNamed := counterColumn.MatchString(c.Name) || counterTable.MatchString(t.Name)
	return isNamed && t.Rows > 0 && t.Rows <= maxNamedCounters && c.IsQuantity() && t.Updatable(c) && !t.IsAggregate(c)
}

// advancedColumns returns a VALUES list with the table and the advance of each column that has counted up.
func advancedColumns(sh *dataset.Schema) string {
	var rows []string
	for _, t := range sh.Tables {
		for _, c := range t.Columns {
			if a := c.Advanced; a.To > a.From && (t.Grown || t.Moved) {
				rows = append(rows, fmt.Sprintf("(%s, %d::bigint, %d::bigint)", quote.Literal(t.Name), a.From, a.To))
			}
		}
	}
	return strings.Join(rows, ", ")
}

func advanceTableCounter(ctx context.Context, db *dataset.Session, t *dataset.Table, c *dataset.Column, advanced string) error {
	labels := dataset.Filter(t.Columns, (*dataset.Column).IsText)
	tag, err := db.Exec(ctx, quote.Fill(sqlFile("advance_table_counter"), quote.Fields{
		"holder":   t,
		"counter":  c,
		"labels":   quote.List(labels, func(label *dataset.Column) string { return "lower(p." + label.Ident() + "::text)" }),
		"advanced": advanced,
		"is_short": t.Rows <= maxUnnamedCounters,
		"min_rows": inspect.MinRows,
	}))
	if tag.RowsAffected() > 0 {
		db.Reportf(t, fidelity.CheckDerived, "%s counts up with the keys of other tables, in %d rows", c.Name, tag.RowsAffected())
	}
	return err
}
