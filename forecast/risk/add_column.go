package risk

import (
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// addColumn needs a rewrite if each row gets a different value, and a scan if the new column has a constraint.
func (a *alteration) addColumn(c *pg.AlterTableCmd) change {
	def := c.Def.GetColumnDef()
	if _, exists := a.r.column(def.Colname); exists {
		text := fmt.Sprintf("column %q of %s exists already", def.Colname, a.r.Name)
		if c.MissingOk {
			a.step.note(text + ": nothing is done")
			return catalogOnly(AccessExclusive, false)
		}
		a.step.Fails = text
	}

	a.step.Reshaped = a.r
	var e Effect
	value := def.RawDefault
	for _, n := range def.Constraints {
		con := n.GetConstraint()
		switch con.Contype {
		case pg.ConstrType_CONSTR_DEFAULT:
			value = con.RawExpr
		case pg.ConstrType_CONSTR_GENERATED:
			e.Rewrite = e.Rewrite || !a.st.newer.virtual
		case pg.ConstrType_CONSTR_IDENTITY:
			e.Rewrite = true
		case pg.ConstrType_CONSTR_CHECK:
			e.Scan = e.Scan || !a.st.newer.unenforced
		case pg.ConstrType_CONSTR_UNIQUE, pg.ConstrType_CONSTR_PRIMARY:
			e.Builds++
		case pg.ConstrType_CONSTR_FOREIGN:
			a.step.on(Effect{Lock: ShareRowExclusive, Scan: value != nil},
				a.catalog.partitions(a.catalog.named(con.Pktable))...)
			e.Scan, e.Check = e.Scan || value != nil, value != nil
		}
	}

	own := strings.HasSuffix(pgquery.Last(def.TypeName.GetNames()), "serial") || a.catalog.isVolatile(value)
	e.Rewrite = e.Rewrite || own || a.catalog.typ(a.catalog.TypeNames[typeKey(def.TypeName)]).Constrained
	switch {
	case e.Rewrite && (!own || value == nil || !a.saferValue(c, value)):
		a.step.note("add the column without a value, fill it in batches, then set default, sequence or constraint")
	case !e.Rewrite && e.Builds == 1 && !e.Scan && a.r.Kind != kindPartitionedTable:
		a.saferUnique(c)
	}
	return each(e, true)
}

// saferValue suggests a batched backfill instead of a rewrite, if the column has only a default and NOT NULL.
func (a *alteration) saferValue(c *pg.AlterTableCmd, value *pg.Node) bool {
	def := c.Def.GetColumnDef()
	kinds := collect(nodes[*pg.Constraint](def), (*pg.Constraint).GetContype)
	if !containsAll([]pg.ConstrType{pg.ConstrType_CONSTR_NOTNULL, pg.ConstrType_CONSTR_DEFAULT}, kinds) {
		return false
	}
	table, column := written(a.rv), ident(def.Colname)
	a.step.suggest("ALTER TABLE "+table+" ADD COLUMN "+column+" "+typeText(def)+";",
		"ALTER TABLE "+table+" ALTER COLUMN "+column+" SET DEFAULT "+expression(value)+";",
		"UPDATE "+table+" SET "+column+" = DEFAULT WHERE "+column+" IS NULL;"+a.inBatches())
	if slices.Contains(kinds, pg.ConstrType_CONSTR_NOTNULL) {
		a.step.suggest(notNullSteps(table, def.Colname)...)
	}
	return true
}

// inBatches returns the SQL comment for a batched update, naming the triggers that it fires.
func (a *alteration) inBatches() string {
	text := " -- by key, in batches of some thousand rows, each its own transaction"
	var fired []string
	for _, t := range a.catalog.tree(a.r, false) {
		fired = append(fired, t.Triggers...)
	}
	if len(fired) > 0 {
		text += "; this fires the table's triggers: " + strings.Join(distinct(fired), ", ")
	}
	return text
}

// saferUnique suggests adding the column first and building its unique index concurrently.
func (a *alteration) saferUnique(c *pg.AlterTableCmd) {
	bare := proto.CloneOf(c)
	def := bare.Def.GetColumnDef()
	unique := func(n *pg.Node) bool { return n.GetConstraint().Contype == pg.ConstrType_CONSTR_UNIQUE }
	keys := collect(where(def.Constraints, unique), (*pg.Node).GetConstraint)
	def.Constraints = slices.DeleteFunc(def.Constraints, unique)
	deferred := slices.ContainsFunc(def.Constraints, func(n *pg.Node) bool {
		return n.GetConstraint().Contype >= pg.ConstrType_CONSTR_ATTR_DEFERRABLE // may belong to the key or to a foreign key
	})
	if len(keys) != 1 || deferred {
		return
	}
	a.step.suggest(a.with(&pg.Node{Node: &pg.Node_AlterTableCmd{AlterTableCmd: bare}})...)
	keys[0].Keys = []*pg.Node{pg.MakeStrNode(def.Colname)}
	a.saferKey(keys[0], nil)
}

// notNullSteps returns statements that set NOT NULL without a scan under an exclusive lock.
func notNullSteps(table, column string) []string {
	name, column := ident(withSuffix(column, "_not_null")), ident(column)
	return []string{
		"ALTER TABLE " + table + " ADD CONSTRAINT " + name + " CHECK (" + column + " IS NOT NULL) NOT VALID;",
		"ALTER TABLE " + table + " VALIDATE CONSTRAINT " + name + ";",
		// If combined with DROP CONSTRAINT, the drop would run first and force a scan.
		"ALTER TABLE " + table + " ALTER COLUMN " + column + " SET NOT NULL;",
		"ALTER TABLE " + table + " DROP CONSTRAINT " + name + ";",
	}
}

// isVolatile reports whether an expression can return a different value for each row.
func (c *Catalog) isVolatile(expr *pg.Node) bool {
	name := func(f *pg.FuncCall) string { return pgquery.Last(f.Funcname) }
	return overlap(collect(nodes[*pg.FuncCall](expr), name), c.Volatile)
}
