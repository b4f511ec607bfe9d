package risk

import (
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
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
	case e.Rewrite && !a.saferValue(c) && !a.saferIdentity(def):
		a.step.note("add the column without a value, fill it in batches, then set default, sequence or constraint")
	case !e.Rewrite && (e.Builds > 0 || e.Scan):
		a.saferColumnConstraints(c)
	}
	return each(e, true)
}

// constraintOf returns a column's constraint of one type, or nil.
func constraintOf(def *pg.ColumnDef, kind pg.ConstrType) *pg.Constraint {
	found, _ := first(nodes[*pg.Constraint](def), func(c *pg.Constraint) bool { return c.Contype == kind })
	return found
}

// hasOnlyConstraints reports whether a column has no constraints but NULL, NOT NULL and one other type.
func hasOnlyConstraints(def *pg.ColumnDef, other pg.ConstrType) bool {
	kinds := collect(nodes[*pg.Constraint](def), (*pg.Constraint).GetContype)
	return containsAll([]pg.ConstrType{pg.ConstrType_CONSTR_NULL, pg.ConstrType_CONSTR_NOTNULL, other}, kinds)
}

// needsOnlyFilling reports whether a subcommand adds a column with a volatile default, and at most NOT NULL.
func (a *alteration) needsOnlyFilling(c *pg.AlterTableCmd) bool {
	def := c.Def.GetColumnDef()
	return c.Subtype == pg.AlterTableType_AT_AddColumn && hasOnlyConstraints(def, pg.ConstrType_CONSTR_DEFAULT) &&
		a.catalog.isVolatile(constraintOf(def, pg.ConstrType_CONSTR_DEFAULT).GetRawExpr())
}

// saferValue suggests a backfill instead of a rewrite. All such columns of the statement share it.
func (a *alteration) saferValue(c *pg.AlterTableCmd) bool {
	if a.isMoved(c) || !a.needsOnlyFilling(c) {
		return a.isMoved(c)
	}

	table := written(a.rv)
	filled := where(a.cmds, func(n *pg.Node) bool { return a.needsOnlyFilling(n.GetAlterTableCmd()) })
	var subcommands, columns, notNull []string
	for _, n := range filled {
		def := n.GetAlterTableCmd().Def.GetColumnDef()
		value := expression(constraintOf(def, pg.ConstrType_CONSTR_DEFAULT).RawExpr)
		columns = append(columns, def.Colname)
		subcommands = append(subcommands, "ADD COLUMN "+ident(def.Colname)+" "+typeText(def),
			"ALTER COLUMN "+ident(def.Colname)+" SET DEFAULT "+value)
		if constraintOf(def, pg.ConstrType_CONSTR_NOTNULL) != nil {
			notNull = append(notNull, notNullSteps(table, def.Colname)...)
		}
	}

	backfill := a.fillWithDefaults(columns...)
	if backfill == nil {
		return false
	}
	a.moved = append(a.moved, filled[1:]...)
	a.step.suggest(slices.Concat([]string{"ALTER TABLE " + table + " " + strings.Join(subcommands, ", ") + ";"}, backfill, notNull)...)
	return true
}

// saferIdentity suggests filling the column from a temporary sequence, whose position the identity then takes over. Unlike an
// identity, a default needs a privilege on its sequence.
func (a *alteration) saferIdentity(def *pg.ColumnDef) bool {
	identity := constraintOf(def, pg.ConstrType_CONSTR_IDENTITY)
	if identity == nil || identity.Options != nil || !hasOnlyConstraints(def, pg.ConstrType_CONSTR_IDENTITY) {
		return false
	}
	backfill := a.fillWithDefaults(def.Colname)
	if backfill == nil {
		return false
	}

	table, column := written(a.rv), ident(def.Colname)
	sequence := nameBeside(a.rv, objectNameOf(a.rv.Relname, def.Colname, "fill"))
	when := map[string]string{"a": "ALWAYS", "d": "BY DEFAULT"}[identity.GeneratedWhen]
	a.step.suggest(doIf(fmt.Sprintf("NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = %s::regclass AND attname = %s)",
		quote.Literal(table), quote.Literal(def.Colname)),
		"CREATE SEQUENCE "+sequence+";",
		"GRANT USAGE ON SEQUENCE "+sequence+" TO PUBLIC;",
		fmt.Sprintf("ALTER TABLE %s ADD COLUMN %s %s, ALTER COLUMN %[2]s SET DEFAULT nextval(%[4]s);", table, column, typeText(def),
			quote.Literal(sequence))))
	a.step.suggest(append(backfill, notNullSteps(table, def.Colname)...)...)
	a.step.suggest(doIf("to_regclass("+quote.Literal(sequence)+") IS NOT NULL",
		fmt.Sprintf("ALTER TABLE %s ALTER COLUMN %s DROP DEFAULT, ALTER COLUMN %[2]s ADD GENERATED %s AS IDENTITY;", table, column, when),
		fmt.Sprintf("PERFORM setval(pg_get_serial_sequence(%s, %s), nextval(%s), false);", quote.Literal(table),
			quote.Literal(def.Colname), quote.Literal(sequence)),
		"DROP SEQUENCE "+sequence+";"))
	return true
}

const firesTriggers = "the backfill of the safer way fires the table's triggers: "

// fillWithDefaults returns the steps that fill new columns in batches, or nil if the table has no key for that.
func (a *alteration) fillWithDefaults(columns ...string) []string {
	assignments := quote.List(columns, func(name string) string { return ident(name) + " = DEFAULT" })
	update := "UPDATE " + written(a.rv) + " SET " + assignments + " WHERE " + ident(columns[0]) + " IS NULL"
	steps, _ := a.catalog.batched(&statement{text: update, node: pgquery.First(update)})

	var fired []string
	for _, t := range a.catalog.tree(a.r, false) {
		fired = append(fired, t.Triggers...)
	}
	if steps != nil && len(fired) > 0 {
		a.step.note(firesTriggers + strings.Join(distinct(fired), ", "))
	}
	return steps
}

// saferColumnConstraints suggests adding the column first, and then its checks, foreign keys and unique keys.
func (a *alteration) saferColumnConstraints(c *pg.AlterTableCmd) {
	bare := proto.CloneOf(c)
	def := bare.Def.GetColumnDef()
	isSeparable := func(n *pg.Node) bool {
		return slices.Contains([]pg.ConstrType{pg.ConstrType_CONSTR_CHECK, pg.ConstrType_CONSTR_FOREIGN, pg.ConstrType_CONSTR_UNIQUE},
			n.GetConstraint().Contype)
	}
	separate := collect(where(def.Constraints, isSeparable), (*pg.Node).GetConstraint)
	def.Constraints = slices.DeleteFunc(def.Constraints, isSeparable)
	if !hasOnlyConstraints(def, pg.ConstrType_CONSTR_DEFAULT) { // DEFERRABLE would lose its constraint
		return
	}

	a.step.suggest(a.with(&pg.Node{Node: &pg.Node_AlterTableCmd{AlterTableCmd: bare}})...)
	column := []*pg.Node{pg.MakeStrNode(def.Colname)}
	for _, con := range separate {
		switch con.Contype {
		case pg.ConstrType_CONSTR_UNIQUE:
			con.Keys = column
			a.saferKey(con, nil) // a partitioned table allows no such key, which lacks its partition key
		case pg.ConstrType_CONSTR_FOREIGN:
			con.FkAttrs = column
			a.saferForeignKey(con)
		default:
			a.saferConstraint(con, append(columnsOf(con.RawExpr), "check")...)
		}
	}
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
