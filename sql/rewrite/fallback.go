package rewrite

import (
	"cmp"
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/ast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Fallback is a statement that the mirror runs over copies of the rows it reads.
type Fallback struct {
	Parts      []Part
	Constants  []Constant // those of the Input, followed by those that the parts added
	Undeclared string     // an xml column cast to text, which lacks its XML declaration
	q          *Query     // the original statement
	in         Input
	stmt       *pg.Node
	places     []*pg.Node      // in the order of Parts
	whole      map[string]bool // visible names of tables used as whole-row values
	limited    map[*pg.RangeVar]limited
	work       int // see maxFilterWork
}

// Part is one relation or foreshadow function of the statement, with the columns that may be read. Query selects the
// non-generated columns, from which PostgreSQL computes the others.
type Part struct {
	Query    *Query    // nil for a sequence
	Filtered *Query    // Query with pushed-down filters, or nil
	Relation *Relation // nil for a function
	Columns  []Column
	Period   ast.Period
	Only     bool // without partitions and child tables
	Untyped  bool // a whole row cannot be cast to the relation's type
}

// Fallback extracts the relations from a statement. An error means that the statement cannot run at all. Copied rows
// have no primary key, so regroup adds a table's other columns to a GROUP BY of its key.
func (q *Query) Fallback(in Input, regroup bool) (*Fallback, error) {
	stmt := proto.CloneOf(q.stmt)
	if err := copyable(stmt, q.tableOIDs); err != nil {
		return nil, err
	}
	in.Fields, in.Values, in.Fallback = nil, nil, true
	l := &Fallback{q: q, in: in, stmt: stmt, Constants: in.Constants, whole: wholeRows(stmt),
		limited: in.limited(stmt)}
	ours := map[*pg.RangeVar]*Relation{}
	tables(stmt, nil, func(rv *pg.RangeVar) { ours[rv] = in.relation(rv) })
	l.Undeclared = documentAsText(stmt, ours)
	for rv := range calledOn(stmt, ours) {
		l.whole[visibleName(rv)] = true
	}

	read, filters := readColumns(stmt), filters(stmt)
	maps.Copy(read.last, l.whole)
	var failed error
	pgquery.Walk(stmt, func(c proto.Message) bool {
		switch n, ok := c.(*pg.Node); {
		case !ok || failed != nil:
		case ours[n.GetRangeVar()] != nil:
			failed = l.relation(n, ours[n.GetRangeVar()], read, filters[n.GetRangeVar()])
			return false
		case n.GetRangeFunction() != nil:
			failed = l.function(n)
		}
		return failed == nil
	})

	if failed != nil {
		return nil, failed
	}
	if regroup {
		l.regroup()
	}
	return l, nil
}

// systemColumns are not replicated.
var systemColumns = set("ctid xmin xmax cmin cmax tableoid")

var locks = map[pg.LockClauseStrength]string{
	pg.LockClauseStrength_LCS_FORKEYSHARE:    "FOR KEY SHARE",
	pg.LockClauseStrength_LCS_FORSHARE:       "FOR SHARE",
	pg.LockClauseStrength_LCS_FORNOKEYUPDATE: "FOR NO KEY UPDATE",
	pg.LockClauseStrength_LCS_FORUPDATE:      "FOR UPDATE",
}

// storage lists the functions that report how a value is stored.
var storage = set("pg_column_size pg_column_compression pg_column_toast_chunk_id")

// copyable rejects constructs that would behave differently on copied rows. tableOIDs means that the rows include
// tableoid.
func copyable(stmt *pg.Node, tableOIDs bool) (err error) {
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.LockingClause:
			err = sqlerr.New(sqlerr.ReadOnlyTransaction, "cannot execute SELECT %s in a read-only transaction",
				locks[n.Strength])
		case *pg.RangeTableSample:
			err = sqlerr.New(sqlerr.FeatureNotSupported, "TABLESAMPLE of relations of the shadow is not supported").
				WithDetail(detailRefused)
		case *pg.FuncCall:
			if _, name := qualified(n.Funcname); storage[name] {
				err = sqlerr.New(sqlerr.FeatureNotSupported, "function %s of rows of the shadow is not supported", name).
					WithDetail("The shadow stores values differently.").WithHint("Query the primary itself.")
			}
		case *pg.ColumnRef:
			if name := pgquery.Last(n.Fields); systemColumns[name] && !(tableOIDs && name == tableOID) {
				err = sqlerr.New(sqlerr.FeatureNotSupported, "system column \"%s\" is not captured", name).
					WithDetail("The primary does not replicate it.").WithHint("Leave it out, or query the primary itself.")
			}
		}
		return err == nil
	})
	return err
}

// documentAsText returns an xml column that the statement casts to text, or "". On the primary that text includes the
// XML declaration, which is not replicated.
func documentAsText(stmt *pg.Node, tables map[*pg.RangeVar]*Relation) (column string) {
	pgquery.Walk(stmt, func(n proto.Message) bool {
		var of *pg.Node
		switch n := n.(type) {
		case *pg.TypeCast:
			if _, name := qualified(n.TypeName.GetNames()); textTypes[name] && len(n.TypeName.ArrayBounds) == 0 {
				of = n.Arg
			}
		case *pg.XmlSerialize:
			of = n.Expr
		}
		if f := of.GetColumnRef().GetFields(); len(f) > 0 && isDocument(f, tables) {
			column = pgquery.Last(f)
		}
		return column == ""
	})
	return column
}

// isDocument reports whether a column reference is xml, or may be xml through a subquery.
func isDocument(fields []*pg.Node, tables map[*pg.RangeVar]*Relation) (found bool) {
	for rv, rel := range tables {
		if rel == nil {
			continue
		}
		for _, c := range rel.Columns {
			if c.Name != pgquery.Last(fields) {
				continue
			}
			xml := c.OID == types.XML && !c.Generated
			if pgquery.Last(fields[:len(fields)-1]) == visibleName(rv) {
				return xml
			}
			found = found || xml
		}
	}
	return found
}

// relation adds the Part for a table.
func (l *Fallback) relation(n *pg.Node, rel *Relation, read columnsRead, filters []*pg.Node) (err error) {
	part, alias := Part{Relation: rel, Only: !n.GetRangeVar().Inh}, n.GetRangeVar().Alias
	part.Period, _ = l.q.Period(int(n.GetRangeVar().Location))
	if rel.Sequence {
		part.Columns = rel.Columns
		l.Parts, l.places = append(l.Parts, part), append(l.places, n)
		return nil
	}
	all := read.all || read.last[visibleName(n.GetRangeVar())] || len(alias.GetColnames()) > 0
	for _, c := range rel.Columns {
		all = all || c.Generated && read.last[c.Name]
	}

	var values []*pg.Node
	var names []string
	for i, c := range rel.Columns {
		name := columnName(n.GetRangeVar(), i, c)
		names = append(names, name)
		if !all && !read.last[c.Name] {
			continue
		}
		part.Columns = append(part.Columns, c)
		if !c.Generated {
			values = append(values, pgquery.ColumnRef(name))
		}
	}

	if len(part.Columns) == 0 { // only the row count matters
		part.Columns = []Column{{Name: "?column?", OID: types.Int4, TypMod: -1}}
		values = []*pg.Node{pg.MakeAConstIntNode(1, -1)}
	}

	sel := proto.CloneOf(selecting(values, n)) // n itself will be replaced
	if part.Query, err = l.part(sel); err != nil {
		return err
	}
	filters = l.applicable(sel, filters)
	for ; len(filters) > 0; filters = filters[:len(filters)/2] { // together they may be too complex
		with := filtered(sel, filters...)
		if q, err := l.part(with); err == nil {
			sel, part.Filtered = with, q
			break
		}
	}

	if by, ok := l.limited[n.GetRangeVar()]; ok && len(filters) == by.conditions {
		if q := l.first(sel, by, names); q != nil {
			part.Filtered = q
		}
	}
	l.Parts, l.places = append(l.Parts, part), append(l.places, n)
	return nil
}

// applicable returns the conditions that can be translated for a SELECT of one table. Only PostgreSQL applies the rest.
func (l *Fallback) applicable(sel *pg.Node, filters []*pg.Node) (out []*pg.Node) {
	for _, f := range filters {
		if l.work += proto.Size(sel) + proto.Size(f) + stepWork + len(l.Constants); l.work > maxFilterWork {
			break
		}
		if _, err := l.part(filtered(sel, f)); err == nil {
			out = append(out, f)
		}
	}
	return out
}

func filtered(sel *pg.Node, conditions ...*pg.Node) *pg.Node {
	with, where := proto.CloneOf(sel), conditions[0]
	if len(conditions) > 1 {
		where = pg.MakeBoolExprNode(pg.BoolExprType_AND_EXPR, conditions, -1)
	}
	with.GetSelectStmt().WhereClause = where
	return with
}

// part builds and test-translates a SELECT made from pieces of the statement, with the same time clauses.
func (l *Fallback) part(sel *pg.Node) (*Query, error) {
	part := &Query{Kind: Select, sql: l.q.sql, periods: l.q.periods, stmt: sel}
	part.collect()
	l.in.Constants = l.Constants // including those added by earlier parts
	plan, err := part.Translate(l.in)
	if err != nil {
		return nil, err
	}
	l.Constants = plan.Constants
	return part, nil
}

// regroup adds the columns that depend on a primary key to each GROUP BY of that key. A column that is already listed
// is not added, since grouping sets may omit it.
func (l *Fallback) regroup() {
	parts := map[*pg.RangeVar]Part{}
	for i, n := range l.places {
		parts[n.GetRangeVar()] = l.Parts[i]
	}
	fromTables(l.stmt, func(sel *pg.SelectStmt, rv *pg.RangeVar) {
		if part := parts[rv]; part.Relation != nil && len(part.Relation.Key) > 0 {
			addDependent(sel, rv, part)
		}
	})
}

// addDependent is regroup for one table of a SELECT.
func addDependent(sel *pg.SelectStmt, rv *pg.RangeVar, part Part) {
	var dependent []*pg.Node
	for i, c := range part.Relation.Columns {
		name := columnName(rv, i, c)
		some, all := groupsBy(sel, sel.GroupClause, visibleName(rv), name)
		if !all && slices.Contains(part.Relation.Key, c.Name) {
			return
		}
		if !some && slices.Contains(part.Columns, c) {
			dependent = append(dependent, pgquery.ColumnRef(visibleName(rv), name))
		}
	}
	sel.GroupClause = append(sel.GroupClause, dependent...)
}

// groupsBy reports whether a table's column is in some, and in all, of the grouping sets that items form.
func groupsBy(sel *pg.SelectStmt, items []*pg.Node, table, name string) (some, all bool) {
	for _, g := range items {
		var in, always bool
		if set := g.GetGroupingSet(); set != nil {
			always = set.Kind == pg.GroupingSetKind_GROUPING_SET_SETS
			for i := range set.Content {
				inSome, inAll := groupsBy(sel, set.Content[i:i+1], table, name)
				in, always = in || inSome, always && inAll
			}
		} else if row := g.GetRowExpr(); row != nil {
			in, always = groupsBy(sel, row.Args, table, name)
		} else {
			in = slices.ContainsFunc(groupedExpressions(sel, g), func(n *pg.Node) bool {
				f := n.GetColumnRef().GetFields()
				return pgquery.Last(f) == name && (len(f) == 1 || len(f) == 2 && pgquery.Last(f[:1]) == table)
			})
			always = in
		}
		some, all = some || in, all || always
	}
	return some, all
}

// groupedExpressions returns the possible meanings of a GROUP BY item: itself, or the output column with that position
// or name.
func groupedExpressions(sel *pg.SelectStmt, g *pg.Node) []*pg.Node {
	meant, f := []*pg.Node{g}, g.GetColumnRef().GetFields()
	for i, item := range sel.TargetList {
		t := item.GetResTarget()
		if int(g.GetAConst().GetIval().GetIval()) == i+1 || len(f) == 1 && t.Name == pgquery.Last(f) {
			meant = append(meant, t.Val)
		}
	}
	return meant
}

// function adds the Part for a function of schema foreshadow. PostgreSQL runs all other functions.
func (l *Fallback) function(n *pg.Node) (err error) {
	f := n.GetRangeFunction()
	if len(f.Functions) != 1 {
		return nil
	}
	schema, name := qualified(f.Functions[0].GetList().GetItems()[0].GetFuncCall().GetFuncname())
	if schema != "foreshadow" {
		return nil
	}
	f.Alias = cmp.Or(f.Alias, &pg.Alias{Aliasname: name})
	defined, _ := catalog.FunctionNamed(name) // Translate rejects unknown functions
	part := Part{Columns: ColumnsOf(defined)}
	if len(part.Columns) == 1 && len(f.Alias.Colnames) == 0 {
		part.Columns[0].Name = f.Alias.Aliasname
	}
	all := pg.MakeColumnRefNode([]*pg.Node{pg.MakeAStarNode()}, 0)
	if part.Query, err = l.part(selecting([]*pg.Node{all}, proto.CloneOf(n))); err != nil {
		return err
	}
	l.Parts, l.places = append(l.Parts, part), append(l.places, n)
	return nil
}

// columnsRead holds the last component of every column reference, including whole-row references.
type columnsRead struct {
	all  bool
	last map[string]bool
}

// readColumns collects all possible column names, regardless of their table.
func readColumns(stmt *pg.Node) columnsRead {
	r := columnsRead{last: map[string]bool{}}
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.ColumnRef:
			table, name := dotted(n)
			r.all, r.last[cmp.Or(name, table)] = r.all || table == "" && name == "", true
		case *pg.JoinExpr:
			r.all = r.all || n.IsNatural || n.Alias != nil
			for _, name := range pgquery.Strings(n.UsingClause) {
				r.last[name] = true
			}
		}
		return !r.all
	})
	return r
}

// filters returns the WHERE conditions that may be applied to a table before it is joined: they contain no subquery,
// and the table is not on the nullable side of an outer join. Translation later rejects those that involve other
// tables.
func filters(stmt *pg.Node) map[*pg.RangeVar][]*pg.Node {
	out := map[*pg.RangeVar][]*pg.Node{}
	pgquery.Each(stmt, func(n *pg.SelectStmt) {
		if n.WhereClause == nil {
			return
		}
		conditions := slices.DeleteFunc(conjuncts(n.WhereClause), hasSubquery)
		for _, item := range n.FromClause {
			inner(item, func(rv *pg.RangeVar) { out[rv] = conditions })
		}
	})
	return out
}

func conjuncts(n *pg.Node) []*pg.Node {
	b := n.GetBoolExpr()
	if b == nil || b.Boolop != pg.BoolExprType_AND_EXPR {
		return []*pg.Node{n}
	}
	var out []*pg.Node
	for _, a := range b.Args {
		out = append(out, conjuncts(a)...)
	}
	return out
}

// hasSubquery reports whether an expression contains a subquery.
func hasSubquery(n *pg.Node) bool { return anywhere(n, func(*pg.SubLink) bool { return true }) }

// inner calls f for the tables of a FROM item that are not on the nullable side of an outer join. It skips joins that
// merge or rename columns.
func inner(n *pg.Node, f func(*pg.RangeVar)) {
	if rv := n.GetRangeVar(); rv != nil {
		f(rv)
	}
	j := n.GetJoinExpr()
	if j == nil || j.IsNatural || len(j.UsingClause) > 0 || j.Alias != nil {
		return
	}
	if j.Jointype == pg.JoinType_JOIN_INNER || j.Jointype == pg.JoinType_JOIN_LEFT {
		inner(j.Larg, f)
	}
	if j.Jointype == pg.JoinType_JOIN_INNER || j.Jointype == pg.JoinType_JOIN_RIGHT {
		inner(j.Rarg, f)
	}
}

// wholeRows returns the names that may be whole-row references: t, and t.* outside a select list.
func wholeRows(stmt *pg.Node) map[string]bool {
	out := map[string]bool{}
	listed := map[*pg.ColumnRef]bool{}
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.ResTarget:
			listed[n.Val.GetColumnRef()] = true
		case *pg.ColumnRef:
			if table, name := dotted(n); name != "" || table != "" && !listed[n] {
				out[cmp.Or(name, table)] = true
			}
		}
		return true
	})
	return out
}

// columnName returns the name of a table's column i, taking column aliases into account.
func columnName(rv *pg.RangeVar, i int, c Column) string {
	if names := rv.Alias.GetColnames(); i < len(names) {
		return pgquery.Last(names[:i+1])
	}
	return c.Name
}

// rowsOf gives a query's rows the relation's row type, which a subquery in FROM would not have.
func rowsOf(relation, body string) string {
	return "SELECT 1 FROM pg_catalog.unnest((SELECT pg_catalog.array_agg(ROW(copied_row.*)::" + relation + ") FROM (" +
		body + ") AS copied_row))"
}

// SQL prints the statement with bodies in place of the parts. It can be called only once.
func (l *Fallback) SQL(bodies []string) (string, error) {
	for i, n := range l.places {
		body, rel := bodies[i], l.Parts[i].Relation
		whole := rel != nil && l.whole[visibleName(n.GetRangeVar())]
		typed := whole && !rel.Historical && !l.Parts[i].Untyped
		if typed {
			body = rowsOf(quote.Qualified(rel.Schema, rel.Name), body)
		} else if whole && len(n.GetRangeVar().Alias.GetColnames()) > 0 { // the row's fields would have the aliases
			return "", sqlerr.New(sqlerr.FeatureNotSupported, "whole rows of table \"%s\" are not supported with column "+
				"aliases", rel.Name).WithHint("Remove the column aliases from the FROM clause.")
		}
		stmt := parse(body)
		if stmt == nil {
			return "", sqlerr.New(sqlerr.Internal, "the rows of a relation could not be put into the statement")
		}
		if typed {
			stmt = stmt.GetSelectStmt().FromClause[0]
		}
		put(n, stmt)
	}
	return printed(l.stmt)
}
