package risk

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// saferType suggests backfilling a second column and then swapping it with the first.
func (a *alteration) saferType(c *pg.AlterTableCmd, col Column) {
	if a.touched(c) {
		a.apart = true
		return
	}
	def, next := c.Def.GetColumnDef(), withSuffix(col.Name, "_new")
	table, old, wide := written(a.rv), ident(col.Name), ident(next)
	if a.r.Columns[len(a.r.Columns)-1].Number != col.Number {
		a.step.Last = a.r
	}
	if len(a.r.Children) > 0 && a.r.Kind != "p" { // the parent's triggers do not fire for inheritance children
		a.step.suggest("-- add " + wide + " beside " + old + ", with a trigger on " + table + " and on each table that inherits " +
			"from it to fill it; update all rows in batches; then, in one transaction, drop " + old + " and rename " + wide)
		return
	}
	value := def.RawDefault
	if value == nil { // assignment rejects a value that a cast would truncate
		value = pgquery.ColumnRef(col.Name)
	}
	// Triggers fire in name order, and this one must run last.
	trigger := ident("zz_" + next)
	function := written(&pg.RangeVar{Schemaname: a.rv.Schemaname, Relname: a.rv.Relname + "_" + next})
	a.step.suggest("ALTER TABLE "+table+" ADD COLUMN "+wide+" "+typeText(def)+";",
		"CREATE FUNCTION "+function+"() RETURNS trigger LANGUAGE plpgsql"+fromCurrentSettings+" AS "+
			quote.Literal("BEGIN NEW."+wide+" := "+expression(ofNew(value))+"; RETURN NEW; END")+";",
		"CREATE TRIGGER "+trigger+" BEFORE INSERT OR UPDATE ON "+table+" FOR EACH ROW EXECUTE FUNCTION "+function+"();",
		"ALTER TABLE "+table+" ENABLE ALWAYS TRIGGER "+trigger+"; -- also for rows that a subscription brings",
		"UPDATE "+table+" SET "+wide+" = "+expression(value)+" WHERE "+wide+" IS NULL;"+a.inBatches())
	beside, swap, ok := a.successor(col, next)
	if !ok {
		a.step.suggest("-- give " + wide + " all that " + old + " has: default, sequence, NOT NULL, keys, indexes, foreign keys, " +
			"privileges; then, in one transaction, drop the trigger and " + old + ", and rename " + wide + " to " + old)
		return
	}
	a.step.suggest(beside...)
	a.step.suggest("BEGIN; DROP TRIGGER " + trigger + " ON " + table + "; DROP FUNCTION " + function + "(); " +
		strings.Join(swap, " ") + " COMMIT;")
}

// fromCurrentSettings makes a function convert values with the creating session's settings, regardless of the caller.
const fromCurrentSettings = " SET search_path FROM CURRENT SET timezone FROM CURRENT SET datestyle FROM CURRENT" +
	" SET intervalstyle FROM CURRENT"

// successor returns statements that move a column's default, constraints, sequence and indexes to a new column. beside
// runs without blocking clients, and swap runs in the final transaction. ok is false if the column has other
// dependents.
func (a *alteration) successor(col Column, next string) (beside, swap []string, ok bool) {
	table, old, wide := written(a.rv), ident(col.Name), ident(next)
	related := len(a.r.Parents)+len(a.r.Children) > 0
	if a.r.Kind != "r" || related || col.Bound {
		return nil, nil, false
	}
	if col.NotNull {
		steps := notNullSteps(table, next)
		beside, swap = steps[:2], slices.Clone(steps[2:])
	}
	if col.Default != "" {
		swap = append(swap, "ALTER TABLE "+table+" ALTER COLUMN "+wide+" SET DEFAULT "+col.Default+";")
	}
	for _, s := range a.r.sequencesOf(col.Number) {
		swap = append(swap, "ALTER SEQUENCE "+identOf(s.Name)+" OWNED BY "+table+"."+wide+";")
	}
	swap = append(swap, "ALTER TABLE "+table+" DROP COLUMN "+old+";",
		"ALTER TABLE "+table+" RENAME COLUMN "+wide+" TO "+old+";")
	for _, i := range a.r.indexesOn(col.Number) {
		schema, name, _ := strings.Cut(i.Name, ".")
		fresh := withSuffix(name, "_new")
		built := i.over(col.Name, next, fresh)
		if built == nil || i.Identity || !i.Valid {
			return nil, nil, false
		}
		beside = append(beside, built...)
		if con := a.r.keyOf(i); con != nil {
			swap = append(swap, con.usingIndex(table, ident(name), ident(fresh)))
		} else {
			swap = append(swap, "ALTER INDEX "+ident(schema)+"."+ident(fresh)+" RENAME TO "+ident(name)+";")
		}
	}
	return beside, swap, true
}

// touched reports whether other subcommands affect the same column.
func (a *alteration) touched(c *pg.AlterTableCmd) bool {
	return slices.ContainsFunc(a.cmds, func(n *pg.Node) bool {
		other, words := n.GetAlterTableCmd(), collect(nodes[*pg.String](n), (*pg.String).GetSval)
		return other != c && (other.Name == c.Name || slices.Contains(words, c.Name))
	})
}

// over returns a statement that builds the same index concurrently with one column replaced.
func (i Index) over(column, next, name string) []string {
	s := pgquery.First(i.Definition).GetIndexStmt()
	if s == nil {
		return nil
	}
	s.Idxname, s.Concurrent = name, true
	for _, e := range where(nodes[*pg.IndexElem](s), func(e *pg.IndexElem) bool { return e.Name == column }) {
		e.Name = next
	}
	for _, c := range where(nodes[*pg.ColumnRef](s), func(c *pg.ColumnRef) bool { return pgquery.Last(c.Fields) == column }) {
		c.Fields = []*pg.Node{pg.MakeStrNode(next)}
	}
	return deparsed(&pg.Node{Node: &pg.Node_IndexStmt{IndexStmt: s}})
}

// ofNew rewrites an expression's columns to refer to a trigger's NEW row.
func ofNew(expr *pg.Node) *pg.Node {
	expr = proto.CloneOf(expr)
	pgquery.Each(expr, func(c *pg.ColumnRef) {
		c.Fields = pgquery.ColumnRef("new", pgquery.Last(c.Fields)).GetColumnRef().Fields
	})
	return expr
}
