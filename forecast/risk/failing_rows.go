package risk

import (
	"context"
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// sample is the number of rows fetched from a large table for each condition.
const sample = 100

// failureConditions returns WHERE clauses that select the rows of a large table on which the script could fail. The trial run
// then determines whether it does. Columns that the script creates are filled on the copy.
func (f *filling) failureConditions(r *Relation) (out []string) {
	for _, c := range f.altering(r) {
		out = append(out, f.subcommandConditions(r, c)...)
	}
	for _, st := range f.script.statements {
		if n := st.node.GetIndexStmt(); n.GetUnique() && f.concerns(r, n.Relation) {
			out = append(out, duplicates(r, indexColumns(n))...)
		}
	}
	return out
}

// concerns reports whether a statement on rv affects the rows of r, which is rv or one of its descendants.
func (f *filling) concerns(r *Relation, rv *pg.RangeVar) bool {
	named := f.catalog.named(rv)
	return named != nil && slices.Contains(f.catalog.tree(named, false), r)
}

// altering returns the ALTER TABLE subcommands that affect a table.
func (f *filling) altering(r *Relation) (out []*pg.AlterTableCmd) {
	for _, st := range f.script.statements {
		if n := st.node.GetAlterTableStmt(); n != nil && f.concerns(r, n.Relation) {
			out = append(out, nodes[*pg.AlterTableCmd](n)...)
		}
	}
	return out
}

// subcommandConditions returns the conditions for one ALTER TABLE subcommand.
func (f *filling) subcommandConditions(r *Relation, c *pg.AlterTableCmd) []string {
	switch c.Subtype {
	case pg.AlterTableType_AT_SetNotNull:
		return null(r, []string{c.Name})
	case pg.AlterTableType_AT_AlterColumnType:
		return extremes(r, c.Name)
	case pg.AlterTableType_AT_ValidateConstraint:
		switch con, _ := r.constraint(c.Name); con.Type {
		case checkConstraint:
			return []string{" WHERE NOT (" + con.Check + ")"}
		case notNullConstraint:
			return null(r, r.names(con.Columns))
		case foreignKeyConstraint:
			return orphans(r, f.kept(r, con))
		}
	case pg.AlterTableType_AT_AlterConstraint:
		if con, _ := r.constraint(c.Def.GetConstraint().GetConname()); con.Unenforced {
			return orphans(r, f.kept(r, con))
		}
	case pg.AlterTableType_AT_AddConstraint:
		return f.constraintConditions(r, c.Def.GetConstraint())
	}
	return nil
}

// constraintConditions returns the conditions for a new constraint.
func (f *filling) constraintConditions(r *Relation, con *pg.Constraint) []string {
	keys := pgquery.Strings(con.Keys)
	switch con.Contype {
	case pg.ConstrType_CONSTR_NOTNULL:
		return null(r, keys)
	case pg.ConstrType_CONSTR_PRIMARY:
		return append(null(r, keys), duplicates(r, keys)...)
	case pg.ConstrType_CONSTR_UNIQUE:
		return duplicates(r, keys)
	case pg.ConstrType_CONSTR_CHECK:
		return []string{" WHERE NOT (" + expression(con.RawExpr) + ")"}
	case pg.ConstrType_CONSTR_FOREIGN:
		return orphans(r, f.added(con))
	}
	return nil
}

// link is a foreign key. parent is nil if the referenced table is unknown.
type link struct {
	columns []string
	parent  *Relation
	keys    []string
}

// whole reports whether both tables have the columns before the script runs.
func (l link) whole(r *Relation) bool {
	return l.parent != nil && r.has(l.columns...) && l.parent.has(l.keys...) && len(l.columns) == len(l.keys)
}

// isTemporal reports whether the last column is a PERIOD, as it must be if the referenced key is WITHOUT OVERLAPS.
func (l link) isTemporal() bool {
	return l.parent != nil && slices.ContainsFunc(l.parent.Constraints, func(c Constraint) bool {
		return c.Temporal && c.Type != foreignKeyConstraint && containsAll(l.keys, l.parent.names(c.Columns))
	})
}

// kept returns the link for an existing foreign key.
func (f *filling) kept(r *Relation, c Constraint) link {
	l := link{columns: r.names(c.Columns), parent: f.catalog.relation(c.References)}
	if l.parent != nil {
		l.keys = l.parent.names(c.Referenced)
	}
	return l
}

// added returns the link for a foreign key that the script adds.
func (f *filling) added(con *pg.Constraint) link {
	l := link{columns: pgquery.Strings(con.FkAttrs), parent: f.catalog.named(con.Pktable), keys: pgquery.Strings(con.PkAttrs)}
	if l.parent != nil && len(l.keys) == 0 { // defaults to the primary key
		primary, _ := first(l.parent.Indexes, func(i Index) bool { return i.Primary })
		l.keys = l.parent.names(primary.Columns)
	}
	return l
}

// links returns a table's foreign keys, including those that the script adds.
func (f *filling) links(r *Relation) (out []link) {
	for _, c := range where(r.Constraints, func(c Constraint) bool { return c.Type == foreignKeyConstraint }) {
		out = append(out, f.kept(r, c))
	}
	for _, c := range f.altering(r) {
		if con := c.GetDef().GetConstraint(); con.GetPktable() != nil { // nil for ALTER CONSTRAINT
			out = append(out, f.added(con))
		}
	}
	return where(out, func(l link) bool { return l.whole(r) })
}

func (r *Relation) names(numbers []int16) (out []string) {
	for _, n := range numbers {
		if c, ok := first(r.Columns, func(c Column) bool { return c.Number == n }); ok {
			out = append(out, c.Name)
		}
	}
	return out
}

// has reports whether the table has all these columns before the script runs.
func (r *Relation) has(columns ...string) bool {
	return len(columns) > 0 && !slices.ContainsFunc(columns, func(c string) bool { _, ok := r.column(c); return !ok })
}

// perColumn formats each quoted column and joins the results.
func perColumn(columns []string, format, between string) string {
	return quote.Join(columns, between, func(c string) string { return fmt.Sprintf(format, quote.Ident(c)) })
}

func null(r *Relation, columns []string) []string {
	if !r.has(columns...) {
		return nil
	}
	return []string{" WHERE " + perColumn(columns, "%s IS NULL", " OR ")}
}

// duplicates returns a condition for duplicate values.
func duplicates(r *Relation, columns []string) []string {
	if !r.has(columns...) {
		return nil
	}
	list := perColumn(columns, "%s", ", ")
	return []string{fmt.Sprintf(" WHERE (%s) IN (SELECT %s FROM %s WHERE %s GROUP BY %s HAVING count(*) > 1 LIMIT 1)",
		list, list, r.quoted(),
		perColumn(columns, "%s IS NOT NULL", " AND "), list)}
}

// orphans returns a condition for rows that violate a foreign key.
func orphans(r *Relation, l link) []string {
	if !l.whole(r) {
		return nil
	}

	// PostgreSQL would need quadratic time for NOT IN.
	var matches []string
	for i, key := range l.keys {
		matches = append(matches, "referenced."+quote.Ident(key)+" = "+r.quoted()+"."+quote.Ident(l.columns[i]))
	}
	var coverage string
	if last := len(l.keys) - 1; l.isTemporal() { // the referenced rows must cover the period together
		key := "referenced." + quote.Ident(l.keys[last])
		period := r.quoted() + "." + quote.Ident(l.columns[last])
		matches[last] = key + " && " + period
		coverage = " HAVING range_agg(" + key + ") @> " + period
	}
	return []string{fmt.Sprintf(" WHERE %s AND NOT EXISTS (SELECT 1 FROM %s AS referenced WHERE %s%s)",
		perColumn(l.columns, "%s IS NOT NULL", " AND "), l.parent.quoted(), strings.Join(matches, " AND "), coverage)}
}

// overlapping returns a condition for rows that violate a key WITHOUT OVERLAPS, other than duplicates. It returns "" if
// the table lacks a column.
func overlapping(r *Relation, columns []string) string {
	if !r.has(columns...) {
		return ""
	}

	var same string
	for _, c := range collect(columns[:len(columns)-1], quote.Ident) {
		same += "other." + c + " = " + r.quoted() + "." + c + " AND "
	}
	return quote.Fill(` WHERE EXISTS (SELECT 1 FROM {table} AS other WHERE {same}(isempty({table}.{period})
		OR other.{period} && {table}.{period} AND other.{period} <> {table}.{period}))`,
		quote.Fields{"table": r.quoted(), "period": quote.Ident(columns[len(columns)-1]), "same": same})
}

// extremes returns conditions for the values least likely to fit a new type: the longest, the smallest and the largest.
func extremes(r *Relation, column string) []string {
	if !r.has(column) {
		return nil
	}
	c := quote.Ident(column)
	return []string{" WHERE " + c + " IS NOT NULL ORDER BY length(" + c + "::text) DESC",
		" WHERE " + c + " IS NOT NULL ORDER BY " + c, " WHERE " + c + " IS NOT NULL ORDER BY " + c + " DESC"}
}

// parents adds the rows of large tables that the copied rows reference, so that partial copying causes no foreign key
// violations.
func (f *filling) parents(ctx context.Context) error {
	for _, child := range f.tables {
		for _, l := range f.links(child.Relation) {
			parent, _ := first(f.tables, func(t *filled) bool { return t.Relation == l.parent })
			if parent == nil || !parent.part || len(l.columns) != 1 {
				continue
			}
			at := slices.Index(child.names, quote.Ident(l.columns[0]))
			field := func(line string) string { return strings.Split(strings.TrimSuffix(line, "\n"), "\t")[at] }
			values := collect(child.lines, field)
			values = distinct(collect(where(values, func(v string) bool { return v != `\N` }), quote.Literal))
			for some := range slices.Chunk(values, 1000) {
				if _, err := f.add(ctx, parent,
					" WHERE "+quote.Ident(l.keys[0])+" IN ("+strings.Join(some, ", ")+")", len(some)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
