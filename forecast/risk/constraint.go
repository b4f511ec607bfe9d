package risk

import (
	"fmt"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

func (a *alteration) addConstraint(con *pg.Constraint) change {
	switch con.Contype {
	case pg.ConstrType_CONSTR_CHECK:
		if con.SkipValidation {
			return catalogOnly(AccessExclusive, true)
		}
		if a.st.newer.notNull {
			return scansForNull(columnOf(con.RawExpr.GetNullTest().GetArg()))
		}
		a.saferConstraint(con, append(columnsOf(con.RawExpr), "check")...)
		return each(Effect{Scan: true}, true)
	case pg.ConstrType_CONSTR_FOREIGN:
		return a.addForeignKey(con)
	case pg.ConstrType_CONSTR_UNIQUE, pg.ConstrType_CONSTR_PRIMARY:
		if con.Indexname != "" {
			return a.useIndex(con)
		}
		return a.addKey(con)
	case pg.ConstrType_CONSTR_EXCLUSION:
		return each(Effect{Builds: 1, Method: con.AccessMethod}, true)
	}
	return catalogOnly(AccessExclusive, true)
}

// columnsOf returns an expression's column if it has exactly one. PostgreSQL names a CHECK constraint after that
// column.
func columnsOf(expr *pg.Node) []string {
	if columns := slices.Compact(columnRefs(expr)); len(columns) == 1 {
		return columns
	}
	return nil
}

// nameOf returns a constraint's name, or the one that PostgreSQL would generate from the table name and words.
func (a *alteration) nameOf(con *pg.Constraint, words ...string) string {
	if con.Conname != "" {
		return con.Conname
	}
	table := *a.r
	table.freed = slices.Concat(table.freed, a.r.constraintsDroppedBy(a.cmds))
	name := table.freeName(a.rv.Relname, words, *a.taken)
	*a.taken = append(*a.taken, name)
	return name
}

// constraintsDroppedBy returns the names of the constraints that subcommands drop, directly or with a column.
func (r *Relation) constraintsDroppedBy(cmds []*pg.Node) []string {
	isDropped := func(c Constraint) bool {
		return slices.ContainsFunc(collect(cmds, (*pg.Node).GetAlterTableCmd), func(cmd *pg.AlterTableCmd) bool {
			return cmd.Subtype == pg.AlterTableType_AT_DropConstraint && cmd.Name == c.Name ||
				cmd.Subtype == pg.AlterTableType_AT_DropColumn && slices.Contains(r.names(c.Columns), cmd.Name)
		})
	}
	return collect(where(r.Constraints, isDropped), func(c Constraint) string { return c.Name })
}

// replacing returns a statement that adds a constraint and drops the ones that it replaces, so that the table always
// has one of them.
func (a *alteration) replacing(con *pg.Constraint, name string) []string {
	replaceable := map[pg.ConstrType][]ConstraintType{
		pg.ConstrType_CONSTR_PRIMARY: {primaryKeyConstraint, uniqueConstraint},
		pg.ConstrType_CONSTR_UNIQUE:  {primaryKeyConstraint, uniqueConstraint},
		pg.ConstrType_CONSTR_FOREIGN: {foreignKeyConstraint},
		pg.ConstrType_CONSTR_CHECK:   {checkConstraint},
	}
	cmds := where(a.cmds, func(c *pg.Node) bool {
		cmd := c.GetAlterTableCmd()
		old, ok := a.r.constraint(cmd.Name)
		if cmd.Subtype == pg.AlterTableType_AT_DropColumn { // it takes its keys along
			column, exists := a.r.column(cmd.Name)
			isKeyColumn := exists && slices.ContainsFunc(a.r.indexesOn(column.Number), func(i Index) bool { return i.Unique })
			return con.Indexname != "" && isKeyColumn && !a.touched(cmd) && !slices.Contains(a.moved, c)
		}
		return cmd.Subtype == pg.AlterTableType_AT_DropConstraint && ok && !slices.Contains(a.moved, c) &&
			(cmd.Name == name || slices.Contains(replaceable[con.Contype], old.Type))
	})
	a.moved = append(a.moved, cmds...)
	con.Conname = name
	return a.with(append(cmds, &pg.Node{Node: &pg.Node_AlterTableCmd{AlterTableCmd: &pg.AlterTableCmd{
		Subtype: pg.AlterTableType_AT_AddConstraint, Behavior: pg.DropBehavior_DROP_RESTRICT,
		Def: &pg.Node{Node: &pg.Node_Constraint{Constraint: con}}}}})...)
}

// saferConstraint adds the constraint as NOT VALID and validates it without blocking reads or writes.
func (a *alteration) saferConstraint(con *pg.Constraint, words ...string) {
	unproved, name := proto.CloneOf(con), a.nameOf(con, words...)
	unproved.SkipValidation, unproved.InitiallyValid = true, false
	a.step.suggest(a.replacing(unproved, name)...)
	a.step.suggest("ALTER TABLE " + written(a.rv) + " VALIDATE CONSTRAINT " + ident(name) + ";")
}

// addForeignKey checks every row and blocks writes to both tables.
func (a *alteration) addForeignKey(con *pg.Constraint) change {
	scans, partitioned := !con.SkipValidation, a.r.Kind == kindPartitionedTable
	if !scans && partitioned && a.catalog.Version < 18 {
		a.step.Fails = "a foreign key of a partitioned table cannot be NOT VALID before PostgreSQL 18"
	}
	if other := a.catalog.named(con.Pktable); other != nil {
		unchecked := func(p *Relation) bool { return p.stored() && !p.hasForeignKey(con, other) }
		if partitioned && !slices.ContainsFunc(a.catalog.tree(a.r, false), unchecked) && len(a.r.Children) > 0 {
			scans = false // the partitions' foreign keys are attached to the new one
		}
		a.step.on(Effect{Lock: ShareRowExclusive, Scan: scans && other.stored()}, a.catalog.partitions(other)...)
	}
	if scans {
		a.saferForeignKey(con)
	}
	return change{lock: ShareRowExclusive, recurse: partitioned,
		work: func(*Relation) Effect { return Effect{Scan: scans, Check: scans} }}
}

// hasForeignKey reports whether a table has a valid foreign key to another with the same definition as con.
func (r *Relation) hasForeignKey(con *pg.Constraint, other *Relation) bool {
	form := func(c *pg.Constraint) string {
		referenced := pgquery.Strings(c.PkAttrs)
		if key, exists := other.primaryKey(); exists && len(referenced) == 0 {
			referenced = other.names(key.Columns)
		}
		return fmt.Sprintf("%q %q %s %s %s %t %t", pgquery.Strings(c.FkAttrs), referenced, c.FkMatchtype,
			c.FkUpdAction, c.FkDelAction, c.Deferrable, c.Initdeferred)
	}
	return slices.ContainsFunc(r.Constraints, func(c Constraint) bool {
		return c.Foreign != "" && c.Valid && c.References == other.OID &&
			slices.Contains(collect(nodes[*pg.Constraint](pgquery.First("ALTER TABLE t ADD "+c.Foreign)), form), form(con))
	})
}

// nullable returns the columns of a primary key that the catalog does not prove to be NOT NULL. It returns nil for
// other keys.
func (a *alteration) nullable(con *pg.Constraint, columns []string) []string {
	if con.Contype != pg.ConstrType_CONSTR_PRIMARY {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(columns), a.r.neverNull)
}

func (a *alteration) useIndex(con *pg.Constraint) change {
	index, ok := a.r.index(con.Indexname)
	if !ok {
		if !a.made[quote.Ident(con.Indexname)] {
			a.step.Fails = fmt.Sprintf("index %q of %s does not exist", con.Indexname, a.r.Name)
		}
		return catalogOnly(AccessExclusive, false)
	}
	if !index.Unique || !index.Valid || !index.Whole || index.Expressions {
		a.step.Fails = fmt.Sprintf("index %q is not a valid unique index of plain columns", con.Indexname)
	}
	if con.Conname != "" && con.Conname != con.Indexname { // the index is renamed
		a.step.locks(ShareUpdateExclusive, a.catalog.relation(index.OID))
	}
	nullable := a.nullable(con, a.r.names(index.Columns))
	if len(nullable) > 0 {
		a.step.note("its columns may hold NULL according to the catalog, so every row is checked")
		a.saferNotNull(a.r, a.rv, nullable...)
		a.step.suggest(a.replacing(proto.CloneOf(con), con.Conname)...)
	}
	return each(Effect{Scan: len(nullable) > 0}, false)
}

func (a *alteration) addKey(con *pg.Constraint) change {
	nullable := a.nullable(con, pgquery.Strings(con.Keys))
	e := Effect{Builds: 1}
	switch {
	case a.r.Kind != kindPartitionedTable:
		a.saferKey(con, nullable)
	case slices.ContainsFunc(a.catalog.tree(a.r, false), func(t *Relation) bool { return t.stored() && !t.hasAdoptableKey(con) }):
		a.saferPartitionedKey(proto.CloneOf(con), nullable)
	default:
		e = Effect{}
	}
	if a.st.newer.overlaps {
		e.Method = "gist"
	}
	ch := each(e, true)
	if len(nullable) == 0 && (con.Contype == pg.ConstrType_CONSTR_PRIMARY || a.catalog.Version < 18) {
		ch.below = Share
	}
	return ch
}

func (a *alteration) nameOfKey(con *pg.Constraint) string {
	if con.Contype == pg.ConstrType_CONSTR_PRIMARY {
		return a.nameOf(con, "pkey")
	}
	return a.nameOf(con, slices.Concat(pgquery.Strings(con.Keys), pgquery.Strings(con.Including), []string{"key"})...)
}

// saferKey suggests building the key's index concurrently, and taking the lock only to attach it.
func (a *alteration) saferKey(con *pg.Constraint, nullable []string) {
	columns := pgquery.Strings(con.Keys)
	element := func(name string) *pg.Node {
		return &pg.Node{Node: &pg.Node_IndexElem{IndexElem: &pg.IndexElem{Name: name,
			Ordering: pg.SortByDir_SORTBY_DEFAULT, NullsOrdering: pg.SortByNulls_SORTBY_NULLS_DEFAULT}}}
	}
	name := a.nameOfKey(con)
	index := name
	if _, taken := a.r.index(name); taken { // taken by the key being replaced
		index = withSuffix(name, "_new")
	}
	a.step.suggest(deparsed(&pg.Node{Node: &pg.Node_IndexStmt{IndexStmt: &pg.IndexStmt{Idxname: index, Relation: a.rv,
		IndexParams: collect(columns, element), IndexIncludingParams: collect(pgquery.Strings(con.Including), element),
		NullsNotDistinct: con.NullsNotDistinct, Options: con.Options, TableSpace: con.Indexspace, Unique: true,
		AccessMethod: "btree", Concurrent: true}}})...)
	a.saferNotNull(a.r, a.rv, nullable...)
	a.step.suggest(a.replacing(&pg.Constraint{Contype: con.Contype, Indexname: index, Deferrable: con.Deferrable,
		Initdeferred: con.Initdeferred}, name)...)
}

// validate scans without blocking reads or writes.
func (a *alteration) validate(c *pg.AlterTableCmd) change {
	con, ok := a.r.constraint(c.Name)
	if !ok {
		a.step.note(fmt.Sprintf("constraint %q is not known yet; taken for a CHECK", c.Name))
	}
	scans, foreign := !con.Valid, con.Type == foreignKeyConstraint
	if foreign && scans {
		a.step.on(Effect{Lock: RowShare, Scan: true}, a.catalog.relation(con.References))
	}
	return change{lock: ShareUpdateExclusive, recurse: !foreign || a.r.Kind == kindPartitionedTable,
		work: func(*Relation) Effect { return Effect{Scan: scans, Check: scans && foreign} }}
}

// alterConstraint checks every row if it enforces a foreign key. NOT ENFORCED drops the triggers of both tables.
func (a *alteration) alterConstraint(name string) change {
	con, _ := a.r.constraint(name)
	referenced := a.catalog.relation(con.References)
	if a.st.newer.enforced && con.Unenforced {
		a.step.on(Effect{Lock: ShareRowExclusive, Scan: true}, a.catalog.partitions(referenced)...)
		return each(Effect{Scan: true, Check: true}, a.r.Kind == kindPartitionedTable)
	}
	if a.st.newer.unenforced {
		a.step.locks(AccessExclusive, referenced)
	}
	return catalogOnly(AccessExclusive, false)
}

// dropConstraint also locks the referenced table of a foreign key, which loses its triggers.
func (a *alteration) dropConstraint(c *pg.AlterTableCmd) change {
	con, ok := a.r.constraint(c.Name)
	if !ok && !c.MissingOk {
		a.step.Fails = fmt.Sprintf("constraint %q of %s does not exist", c.Name, a.r.Name)
	}
	switch con.Type {
	case foreignKeyConstraint:
		a.step.locks(AccessExclusive, a.catalog.relation(con.References))
		return catalogOnly(AccessExclusive, a.r.Kind == kindPartitionedTable)
	case uniqueConstraint, primaryKeyConstraint, exclusionConstraint:
		a.step.locks(AccessExclusive, a.catalog.relation(con.Index))
		a.step.losesIndex(a.r, con.Index)
		for _, o := range a.catalog.needing(a.r, con.Index) {
			if a.step.cascades(c.Behavior, "a foreign key of "+o.Name+" needs it") {
				a.step.locks(AccessExclusive, o)
			}
		}
	}
	return catalogOnly(AccessExclusive, true)
}
