package rewrite

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// Change describes a statement that modifies only the relations in Of and any temporary object that it creates.
type Change struct {
	Of          []RelationName // must all be temporary
	Rows        *RelationName  // the table that receives a query's rows, or nil
	Columns     []string       // its column list, if given
	Head, Tail  string         // the text before and after the query
	Makes       bool           // Head creates the table
	IfNotExists bool
	NoData      bool
	Executes    string // the prepared statement that supplies the rows, if any
	Alone       bool   // cannot run in a transaction block
	Frees       bool   // can only shrink tables

	with, from, to int // the query is sql[from:to]; sql[:with] is its WITH clause
}

// Change analyzes a statement that might affect only temporary tables; ok is false for any other.
func (q *Query) Change() (c Change, ok bool) {
	if tables, makes := written(q.stmt); len(tables) > 1 || len(tables) == 1 && !q.changesRows() {
		c.Of = tables
		return c, q.Runs() && !makes
	}
	switch n := pgquery.Content(q.stmt).(type) {
	case *pg.CreateStmt:
		return c, temporary(n.Relation) && len(n.InhRelations) == 0 && n.Partbound == nil
	case *pg.ViewStmt:
		return c, temporary(n.View)
	case *pg.CreateTableAsStmt:
		return q.createdAs(n)
	case *pg.SelectStmt:
		return q.selectedInto(n)
	case *pg.InsertStmt:
		return q.inserted(n)
	case *pg.AlterTableStmt:
		if slices.ContainsFunc(n.Cmds, func(c *pg.Node) bool { return !altered[c.GetAlterTableCmd().GetSubtype()] }) {
			return c, false
		}
		return c.of(n.Relation), true

	case *pg.UpdateStmt, *pg.DeleteStmt, *pg.MergeStmt, *pg.IndexStmt, *pg.RenameStmt:
		r := n.(related).GetRelation()
		return c.of(r), r != nil
	case *pg.TruncateStmt:
		for _, r := range n.Relations {
			c = c.of(r.GetRangeVar())
		}
		c.Frees = true
		return c, true
	case *pg.VacuumStmt:
		for _, r := range n.Rels {
			c = c.of(r.GetVacuumRelation().GetRelation())
		}
		c.Alone = true
		return c, len(c.Of) > 0
	case *pg.DropStmt:
		return c.dropped(n)
	}
	return c, false
}

// Runs reports whether the statement executes a query or modifies rows. Other statements, such as CREATE VIEW or ALTER
// TABLE, do not read the relations they name.
func (q *Query) Runs() bool {
	return q.stmt.GetSelectStmt() != nil || q.stmt.GetCreateTableAsStmt() != nil || q.changesRows()
}

func (q *Query) changesRows() bool {
	return q.stmt.GetInsertStmt() != nil || q.stmt.GetUpdateStmt() != nil || q.stmt.GetDeleteStmt() != nil ||
		q.stmt.GetMergeStmt() != nil
}

// altered lists the ALTER TABLE actions that affect only the table itself, unlike attaching it to another.
var altered = map[pg.AlterTableType]bool{
	pg.AlterTableType_AT_AddColumn: true, pg.AlterTableType_AT_DropColumn: true, pg.AlterTableType_AT_ColumnDefault: true,
	pg.AlterTableType_AT_AlterColumnType: true, pg.AlterTableType_AT_SetNotNull: true,
	pg.AlterTableType_AT_DropNotNull: true, pg.AlterTableType_AT_AddConstraint: true,
	pg.AlterTableType_AT_DropConstraint: true,
}

type related interface{ GetRelation() *pg.RangeVar }

// written returns the tables that a statement modifies, including in WITH. makes reports an INTO clause, which can be
// in a UNION branch.
func written(stmt *pg.Node) (tables []RelationName, makes bool) {
	pgquery.Walk(stmt, func(n proto.Message) bool {
		switch n := n.(type) {
		case *pg.InsertStmt, *pg.UpdateStmt, *pg.DeleteStmt, *pg.MergeStmt:
			tables = append(tables, nameOf(n.(related).GetRelation()))
		case *pg.IntoClause:
			makes = true
		}
		return true
	})
	return tables, makes
}

func temporary(r *pg.RangeVar) bool {
	return r.GetRelpersistence() == "t" || r.GetSchemaname() == "pg_temp"
}

func (c Change) of(r *pg.RangeVar) Change {
	c.Of = append(c.Of, nameOf(r))
	return c
}

// dropped reads DROP TABLE, INDEX, VIEW and SEQUENCE.
func (c Change) dropped(n *pg.DropStmt) (Change, bool) {
	switch n.RemoveType {
	case pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_INDEX, pg.ObjectType_OBJECT_VIEW, pg.ObjectType_OBJECT_SEQUENCE:
	default:
		return c, false
	}
	for _, o := range n.Objects {
		name := o.GetList().GetItems()
		c.Of = append(c.Of, RelationName{Schema: pgquery.Last(name[:len(name)-1]), Name: pgquery.Last(name)})
	}
	c.Frees = true
	return c, !n.Concurrent
}

// tokens returns the statement's tokens, without comments, and the parenthesis depth of each.
func (q *Query) tokens() (tokens []*pg.ScanToken, depth []int) {
	scan, err := pgquery.Scan(q.sql)
	if err != nil {
		return nil, nil
	}
	in := 0
	for _, t := range scan.Tokens {
		switch t.Token {
		case pg.Token_SQL_COMMENT, pg.Token_C_COMMENT:
			continue
		case pg.Token_ASCII_41:
			in--
		}
		tokens, depth = append(tokens, t), append(depth, in)
		if t.Token == pg.Token_ASCII_40 {
			in++
		}
	}
	return tokens, depth
}

func index(tokens []*pg.ScanToken, kind pg.Token) int {
	return slices.IndexFunc(tokens, func(t *pg.ScanToken) bool { return t.Token == kind })
}

func (c *Change) part(sql string, with, from, to int) {
	c.with, c.from, c.to, c.Head, c.Tail = with, from, to, sql[:from], sql[to:]
}

// Query returns sql, in either spelling, with everything except the query blanked out.
func (c *Change) Query(sql string) string {
	blank := func(s string) string { return strings.Repeat(" ", len(s)) }
	return sql[:c.with] + blank(sql[c.with:c.from]) + sql[c.from:c.to] + blank(sql[c.to:])
}

// RowsOf returns the tree of that query. It modifies the statement, so it can be called only once.
func (q *Query) RowsOf() *pg.ParseResult {
	switch n := pgquery.Content(q.stmt).(type) {
	case *pg.CreateTableAsStmt:
		return tree(n.Query)
	case *pg.InsertStmt:
		if n.WithClause != nil {
			n.SelectStmt.GetSelectStmt().WithClause = n.WithClause
		}
		return tree(n.SelectStmt)
	case *pg.SelectStmt:
		first(n).IntoClause = nil
	}
	return tree(q.stmt)
}

// first returns the leftmost SELECT of a set operation.
func first(n *pg.SelectStmt) *pg.SelectStmt {
	for n.Larg != nil {
		n = n.Larg
	}
	return n
}

func (q *Query) createdAs(n *pg.CreateTableAsStmt) (c Change, ok bool) {
	if !temporary(n.Into.GetRel()) || n.Objtype != pg.ObjectType_OBJECT_TABLE {
		return c, false
	}
	name := nameOf(n.Into.Rel)
	c.Rows, c.Makes, c.IfNotExists, c.NoData, c.Executes = &name, true, n.IfNotExists, n.Into.SkipData,
		n.Query.GetExecuteStmt().GetName()
	tokens, depth := q.tokens()
	end := len(tokens)
	if tokens[end-1].Token == pg.Token_ASCII_59 {
		end--
	}
	if tokens[end-1].Token == pg.Token_DATA_P && depth[end-1] == 0 { // WITH DATA, WITH NO DATA
		end -= 2
		if n.Into.SkipData {
			end--
		}
	}
	c.part(q.sql, 0, int(tokens[index(tokens, pg.Token_AS)].End), int(tokens[end-1].End))
	return c, true
}

func (q *Query) selectedInto(n *pg.SelectStmt) (c Change, ok bool) {
	into := first(n).IntoClause.GetRel()
	if !temporary(into) {
		return c, false
	}
	name := nameOf(into)
	c.Rows, c.Makes = &name, true
	tokens, _ := q.tokens()
	last := index(tokens, pg.Token_INTO)
	from := int(tokens[last].Start)
	for int(tokens[last].Start) < name.Location {
		last++
	}
	for last+2 < len(tokens) && tokens[last+1].Token == pg.Token_ASCII_46 {
		last += 2
	}
	c.part(q.sql, from, int(tokens[last].End), len(q.sql))
	c.Head, c.Tail = "CREATE TEMPORARY TABLE "+name.Key()+" AS ", ""
	return c, true
}

func (q *Query) inserted(n *pg.InsertStmt) (c Change, ok bool) {
	c = c.of(n.Relation)
	sel := n.SelectStmt.GetSelectStmt()
	if sel == nil || len(sel.ValuesLists) > 0 {
		return c, true
	}
	for _, col := range n.Cols {
		c.Columns = append(c.Columns, col.GetResTarget().GetName())
	}

	c.Rows = &c.Of[0]
	tokens, depth := q.tokens()
	insert, from, to := 0, -1, len(q.sql)
	for i, t := range tokens {
		switch {
		case depth[i] > 0:
		case t.Token == pg.Token_INSERT:
			insert = int(t.Start)
		case int(t.Start) <= int(n.Relation.Location):
		case from < 0 && beginsQuery(t.Token) && (t.Token != pg.Token_ASCII_40 || i+1 < len(tokens) && beginsQuery(tokens[i+1].Token)):
			from = int(t.Start)
		case from >= 0 && (t.Token == pg.Token_RETURNING || t.Token == pg.Token_ASCII_59 ||
			n.OnConflictClause != nil && t.Token == pg.Token_ON && tokens[i+1].Token == pg.Token_CONFLICT):
			to = min(to, int(t.Start))
		}
	}

	if from < 0 {
		return c, false
	}
	c.part(q.sql, insert, from, to)
	return c, true
}

// ReadWrite adds READ WRITE to a BEGIN that has no access mode; ok is false for any other statement.
func (q *Query) ReadWrite() (sql string, ok bool) {
	n := q.stmt.GetTransactionStmt()
	if n == nil || n.Kind != pg.TransactionStmtKind_TRANS_STMT_BEGIN && n.Kind != pg.TransactionStmtKind_TRANS_STMT_START {
		return "", false
	}
	const option = "transaction_read_only"
	if slices.ContainsFunc(n.Options, func(o *pg.Node) bool { return o.GetDefElem().GetDefname() == option }) {
		return "", false
	}
	n.Options = append(n.Options, &pg.Node{Node: &pg.Node_DefElem{DefElem: &pg.DefElem{Defname: option,
		Defaction: pg.DefElemAction_DEFELEM_UNSPEC, Arg: pg.MakeAConstIntNode(0, -1)}}})
	text, err := pgquery.Deparse(tree(q.stmt))
	return text, err == nil
}
