package risk

import (
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// ident quotes a name if its characters require it or if it is a reserved word.
func ident(name string) string {
	if quote.IdentIfNeeded(name) == name {
		if tokens, err := pgquery.Scan(name); err == nil && tokens.Tokens[0].KeywordKind != pg.KeywordKind_RESERVED_KEYWORD {
			return name
		}
	}
	return quote.Ident(name)
}

// withSuffix appends a suffix, shortening name so that PostgreSQL does not truncate the result.
func withSuffix(name, suffix string) string {
	const longest = 63 // bytes
	for len(name)+len(suffix) > longest {
		_, size := utf8.DecodeLastRuneInString(name)
		name = name[:len(name)-size]
	}
	return name + suffix
}

// written returns a relation's name as in the script, quoted if necessary.
func written(r *pg.RangeVar) string {
	if r.Schemaname != "" {
		return ident(r.Schemaname) + "." + ident(r.Relname)
	}
	return ident(r.Relname)
}

// key returns a relation's name in the form that to_regclass accepts.
func key(r *pg.RangeVar) string {
	if r.GetSchemaname() != "" {
		return quote.Qualified(r.Schemaname, r.Relname)
	}
	return quote.Ident(r.GetRelname())
}

// typeKey returns a type's name in the form that to_regtype accepts.
func typeKey(t *pg.TypeName) string {
	if len(t.ArrayBounds) > 0 {
		return quoted(t.Names) + "[]"
	}
	return quoted(t.Names)
}

// quoted joins a list of names.
func quoted(list []*pg.Node) string { return quote.Qualified(pgquery.Strings(list)...) }

// columnRefs returns the columns that an expression names.
func columnRefs(expr *pg.Node) (out []string) {
	pgquery.Each(expr, func(c *pg.ColumnRef) { out = append(out, pgquery.Last(c.Fields)) })
	return out
}

// indexColumns returns the key columns of an index, with "" for an expression.
func indexColumns(n *pg.IndexStmt) (out []string) {
	for _, p := range n.IndexParams {
		out = append(out, p.GetIndexElem().Name)
	}
	return out
}

// expression deparses an expression.
func expression(n *pg.Node) string {
	tree, _ := pgquery.Parse("SELECT NULL") // cannot fail
	tree.Stmts[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget().Val = n
	text, err := pgquery.Deparse(tree)
	if err != nil {
		return "NULL"
	}
	return strings.TrimPrefix(text, "SELECT ")
}

// deparsed deparses a statement, or returns nil on failure.
func deparsed(n *pg.Node) []string {
	tree, _ := pgquery.Parse("SELECT NULL") // cannot fail
	tree.Stmts[0].Stmt = n
	text, err := pgquery.Deparse(tree)
	if err != nil {
		return nil
	}
	return []string{text + ";"}
}

// typeText returns a column's type as in the script, with its collation.
func typeText(def *pg.ColumnDef) string {
	null := &pg.Node{Node: &pg.Node_AConst{AConst: &pg.A_Const{Isnull: true}}}
	text := expression(&pg.Node{Node: &pg.Node_TypeCast{TypeCast: &pg.TypeCast{Arg: null, TypeName: def.TypeName}}})
	if c := def.CollClause; c != nil {
		text += " COLLATE " + quoted(c.Collname)
	}
	return strings.TrimPrefix(text, "NULL::")
}
