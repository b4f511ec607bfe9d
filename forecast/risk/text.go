package risk

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// ident quotes a name if its characters require it or if it is a reserved word.
var ident = pgquery.Ident

// withSuffix appends a suffix, shortening name so that PostgreSQL does not truncate the result.
func withSuffix(name, suffix string) string {
	const longest = 63 // bytes
	for len(name)+len(suffix) > longest {
		_, size := utf8.DecodeLastRuneInString(name)
		name = name[:len(name)-size]
	}
	return name + suffix
}

// objectNameOf joins the parts of a generated name as makeObjectName does in PostgreSQL. It shortens the longer of the first two.
func objectNameOf(table, columns, label string) string {
	const longest = 63 // bytes
	join := func() string {
		return strings.Join(where([]string{table, columns, label}, func(s string) bool { return s != "" }), "_")
	}
	for len(join()) > longest {
		if len(table) > len(columns) {
			table = table[:len(table)-1]
		} else {
			columns = columns[:len(columns)-1]
		}
	}
	return strings.ToValidUTF8(join(), "")
}

// freeName returns the name that PostgreSQL generates for a constraint or an index of r. The last word is its kind.
func (r *Relation) freeName(table string, words, taken []string) string {
	columns, label := strings.Join(words[:len(words)-1], "_"), words[len(words)-1]
	name := objectNameOf(table, columns, label)
	for i := 1; ; i++ {
		_, isConstraint := r.constraint(name)
		_, isIndex := r.index(name)
		isFree := !isConstraint && !isIndex || slices.Contains(r.freed, name)
		if isFree && !slices.Contains(taken, name) {
			return name
		}
		name = objectNameOf(table, columns, label+strconv.Itoa(i))
	}
}

// unqualified returns a relation's name without its schema.
func (r *Relation) unqualified() string {
	_, name, _ := strings.Cut(r.Name, ".")
	return name
}

// written returns a relation's name as in the script, quoted if necessary.
func written(r *pg.RangeVar) string { return quote.Join(nameParts(r), ".", ident) }

// plain returns a relation's name as written, unquoted.
func plain(r *pg.RangeVar) string { return strings.Join(nameParts(r), ".") }

// key returns a relation's name in the form that to_regclass accepts.
func key(r *pg.RangeVar) string { return quote.Qualified(nameParts(r)...) }

func nameParts(r *pg.RangeVar) []string {
	if r.GetSchemaname() == "" {
		return []string{r.GetRelname()}
	}
	return []string{r.Schemaname, r.Relname}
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
func columnRefs(expr *pg.Node) []string {
	return collect(nodes[*pg.ColumnRef](expr), func(c *pg.ColumnRef) string { return pgquery.Last(c.Fields) })
}

// indexColumns returns the key columns of an index, with "" for an expression.
func indexColumns(n *pg.IndexStmt) []string {
	return collect(n.IndexParams, func(p *pg.Node) string { return p.GetIndexElem().Name })
}

// expression deparses an expression.
func expression(n *pg.Node) string {
	text, _ := pgquery.DeparseExpression(n)
	return cmp.Or(text, "NULL")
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
