package risk

import (
	"cmp"
	"context"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// RowCheck is a constraint that a statement validates on the existing rows of a table.
type RowCheck struct {
	Statement string
	Table     *Relation
	IsCast    bool // a change of type, which may not read the rows at all

	where     string // a WHERE clause for the violating rows, or for those whose key must be unique; "" if it is unknown
	key       string // the expressions of a unique key
	overlap   string // a range; if it is set, rows with the same key conflict only if their ranges overlap
	onlyNulls bool   // the result does not depend on the types of the columns
}

const allRows = " WHERE true"

// RejectsAnyRow reports whether only an empty table passes the check.
func (c RowCheck) RejectsAnyRow() bool { return c.where == allRows && c.key == "" }

// Search looks for a violation in the rows from before the script, and fetches no values. known is false if these rows
// cannot be read, or if they do not determine the result.
func (c RowCheck) Search(ctx context.Context, read RowReader) (violated, known bool) {
	if c.where == "" {
		return false, false
	}

	query := "SELECT 1 FROM " + c.Table.quoted() + c.where
	if c.overlap != "" {
		query = "SELECT 1 FROM (SELECT " + c.conflicts() + " AS conflicts FROM " + c.Table.quoted() + c.where + ") s WHERE conflicts"
	} else if c.key != "" {
		query += " GROUP BY " + c.key + " HAVING count(*) > 1"
	}
	rows, err := read(ctx, query+" LIMIT 1", 1)
	return rows != "", err == nil
}

// conflicts returns a window expression that selects enough rows for the others to satisfy a key. In sorted order, a range
// that does not overlap the next one overlaps no later one.
func (c RowCheck) conflicts() string {
	if c.overlap == "" {
		return "row_number() OVER (PARTITION BY " + c.key + " ORDER BY tableoid, ctid) > 1"
	}
	return quote.Fill("{range} && lead({range}) OVER (PARTITION BY {key} ORDER BY {range})",
		quote.Fields{"range": c.overlap, "key": c.key})
}

// Removal returns a query that deletes the violating rows. Its result is their number and the table's previous row count.
// Of the rows that conflict with each other, it keeps at least one.
func (c RowCheck) Removal() string {
	where := c.where
	if c.key != "" {
		where = quote.Fill(` WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM (SELECT tableoid, ctid,
			{conflicts} AS conflicts FROM {table}{where}) s WHERE conflicts)`,
			quote.Fields{"table": c.Table.quoted(), "where": where, "conflicts": c.conflicts()})
	}
	return quote.Fill(`WITH removed AS (DELETE FROM {table}{where} RETURNING 1)
		SELECT count(*), (SELECT count(*) FROM {table}) FROM removed`, quote.Fields{"table": c.Table.quoted(), "where": where})
}

// checkFinder follows a script's statements in order.
type checkFinder struct {
	filling
	changed     map[*Relation][]string    // quoted columns that have new values; the table's own name stands for all
	cast        map[*Relation][]string    // quoted columns that only have a new type
	unvalidated map[string]*pg.Constraint // by table and name
	checks      []RowCheck
}

// RowChecks returns the checks that the script makes on the tables in c, which is the catalog before it runs.
func (s *Script) RowChecks(c *Catalog) []RowCheck {
	f := checkFinder{filling: filling{catalog: c}, changed: map[*Relation][]string{},
		cast: map[*Relation][]string{}, unvalidated: map[string]*pg.Constraint{}}
	for _, st := range s.statements {
		f.recordChanges(st)

		if n := st.node.GetIndexStmt(); n.GetUnique() {
			check := uniqueCheck(collect(n.IndexParams, indexTerm), n.NullsNotDistinct)
			if n.WhereClause != nil {
				check.where += " AND (" + expression(n.WhereClause) + ")"
			}
			f.addCheck(st, c.named(n.Relation), check)
		}

		n := st.node.GetAlterTableStmt()
		if r := c.named(n.GetRelation()); r != nil {
			for _, cmd := range n.Cmds {
				f.addSubcommand(st, r, cmd.GetAlterTableCmd())
			}
		}
	}
	return f.checks
}

func uniqueCheck(terms []string, nullsAreEqual bool) RowCheck {
	check := RowCheck{where: allRows, key: strings.Join(terms, ", ")}
	if !nullsAreEqual {
		check.where = " WHERE " + strings.Join(terms, " IS NOT NULL AND ") + " IS NOT NULL"
	}
	return check
}

func (f *checkFinder) addSubcommand(st *statement, r *Relation, cmd *pg.AlterTableCmd) {
	con := cmd.GetDef().GetConstraint()
	if st.newer.period && con.GetPktable() != nil && !f.added(con).isTemporal() { // the script adds the referenced key
		f.addCheck(st, r, RowCheck{})
		return
	}
	if con.GetSkipValidation() {
		f.unvalidated[r.Name+" "+con.Conname] = con
		return
	}
	if added := f.unvalidated[r.Name+" "+cmd.Name]; added != nil && cmd.Subtype == pg.AlterTableType_AT_ValidateConstraint {
		con = added
	}

	var conditions []string
	switch cmd.Subtype {
	case pg.AlterTableType_AT_AddColumn:
		def := cmd.Def.GetColumnDef()
		kinds := collect(nodes[*pg.Constraint](def), (*pg.Constraint).GetContype)
		if !slices.Contains(kinds, pg.ConstrType_CONSTR_NOTNULL) || slices.Contains(kinds, pg.ConstrType_CONSTR_DEFAULT) {
			return
		}
		// A serial type, a domain or a further clause may supply a value.
		if !r.has(def.Colname) && len(kinds) == 1 && f.catalog.typ(f.catalog.TypeNames[typeKey(def.TypeName)]).Kind == "b" {
			conditions = []string{allRows}
		}
	case pg.AlterTableType_AT_AlterColumnType:
		f.addCheck(st, r, RowCheck{IsCast: true})
		return
	case pg.AlterTableType_AT_SetNotNull, pg.AlterTableType_AT_ValidateConstraint, pg.AlterTableType_AT_AddConstraint:
		conditions = f.subcommandConditions(r, cmd)
	case pg.AlterTableType_AT_AlterConstraint:
		if !st.newer.enforced {
			return
		}
		conditions = f.subcommandConditions(r, cmd)
		con = f.unvalidated[r.Name+" "+con.Conname]
	default:
		return
	}

	switch keys := pgquery.Strings(con.GetKeys()); {
	case con.GetContype() == pg.ConstrType_CONSTR_EXCLUSION:
		f.addCheck(st, r, exclusionOf(con).check())
		return
	case len(keys) > 0:
		f.addCheck(st, r, uniqueCheck(collect(keys, quote.Ident), con.NullsNotDistinct))
		if st.newer.overlaps {
			f.addCheck(st, r, RowCheck{where: overlapping(r, keys)})
		}
		if con.Contype == pg.ConstrType_CONSTR_UNIQUE {
			return
		}
		conditions = null(r, keys)
	case con != nil:
		conditions = f.constraintConditions(r, con)
	}
	f.addCheck(st, r, RowCheck{where: cmp.Or(conditions...), onlyNulls: cmd.Subtype == pg.AlterTableType_AT_SetNotNull})
}

// addCheck adds a check, whose result is unknown if the script has changed something that it names.
func (f *checkFinder) addCheck(st *statement, r *Relation, check RowCheck) {
	if r == nil {
		return
	}

	names := words(r.quoted()+check.where+" "+check.key+" "+check.overlap, 1)
	for _, table := range f.catalog.Relations {
		columns := f.changed[table]
		if !check.onlyNulls {
			columns = slices.Concat(columns, f.cast[table])
		}
		namesColumn := slices.ContainsFunc(columns, func(c string) bool { return slices.Contains(names, c) })
		if namesColumn && slices.Contains(names, table.quoted()) {
			check.where = ""
		}
	}

	// A key does not extend to inheritance children.
	if r.Kind == kindTable && len(r.Children) > 0 {
		check.where = ""
	}
	check.Statement = st.text
	check.Table = r
	f.checks = append(f.checks, check)
}

// recordChanges records the columns and tables to which a statement may give other values.
func (f *checkFinder) recordChanges(st *statement) {
	mark := func(rv *pg.RangeVar, column string) {
		if r := f.catalog.named(rv); r != nil {
			f.changed[r] = append(f.changed[r], quote.Ident(cmp.Or(column, rv.Relname)))
		}
	}

	pgquery.Each(st.node, func(node any) {
		switch n := node.(type) {
		case *pg.UpdateStmt:
			for _, target := range n.TargetList {
				mark(n.Relation, target.GetResTarget().Name)
			}
		case *pg.RenameStmt:
			mark(n.Relation, n.Subname)
		case *pg.AlterTableCmd:
			table := st.node.GetAlterTableStmt().GetRelation()
			if r := f.catalog.named(table); isPlainCast(n) {
				f.cast[r] = append(f.cast[r], quote.Ident(n.Name))
			} else if def := n.GetDef().GetColumnDef(); def != nil || n.Subtype == pg.AlterTableType_AT_SetExpression {
				mark(table, cmp.Or(n.Name, def.GetColname()))
			}
		case *pg.InsertStmt, *pg.DeleteStmt, *pg.MergeStmt, *pg.CopyStmt, *pg.CreateStmt:
			mark(n.(interface{ GetRelation() *pg.RangeVar }).GetRelation(), "")
		case *pg.DoStmt, *pg.CallStmt, *pg.TruncateStmt:
			for _, r := range f.catalog.Relations {
				f.changed[r] = []string{r.quoted()}
			}
		}
	})
}

// isPlainCast reports whether a subcommand converts a column's own values. Knex does so before every SET NOT NULL.
func isPlainCast(cmd *pg.AlterTableCmd) bool {
	using := cmd.GetDef().GetColumnDef().GetRawDefault()
	operand := pgquery.Strings(using.GetTypeCast().GetArg().GetColumnRef().GetFields())
	return cmd.Subtype == pg.AlterTableType_AT_AlterColumnType && (using == nil || slices.Equal(operand, []string{cmd.Name}))
}
