package risk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// alteration analyzes the subcommands of one ALTER TABLE.
type alteration struct {
	catalog *Catalog
	r       *Relation
	rv      *pg.RangeVar // the table as named in the script
	st      *statement
	step    *Step
	made    map[string]bool // names that the script creates
	taken   *[]string       // as in classifier
	cmds    []*pg.Node

	listsAllPartitions bool // as in classifier

	moved []*pg.Node // subcommands folded into another one's safer alternative
	apart bool       // a safer alternative conflicts with other subcommands on its column
}

// change is a subcommand's lock and work, on the table and optionally its descendants.
type change struct {
	lock    Lock
	recurse bool
	work    func(r *Relation) Effect // nil if no rows are touched
	below   Lock                     // lock on descendants, if different from the statement's
}

func catalogOnly(lock Lock, recurse bool) change { return change{lock: lock, recurse: recurse} }

// each returns a change with the same effect on every table.
func each(e Effect, recurse bool) change {
	return change{lock: AccessExclusive, recurse: recurse, work: func(*Relation) Effect { return e }}
}

func (k *classifier) alterTable(n *pg.AlterTableStmt) {
	k.step.Command = "ALTER " + objectName(n.Objtype)
	switch r := k.rel(n.Relation, n.MissingOk); {
	case r == nil:
	case r.Table != nil && r.Kind != kindSequence:
		k.alterIndex(n, r)
	case r.Kind == kindCompositeType:
		k.alterAttributes(n, r)
	default:
		a := alteration{catalog: k.catalog, r: r, rv: n.Relation, st: k.st, step: k.step, made: k.made, taken: &k.taken, cmds: n.Cmds,
			listsAllPartitions: k.listsAllPartitions}
		a.apply()
	}
}

// apply records the strongest lock of all subcommands on every table that any of them affects.
func (a *alteration) apply() {
	lock, heavy := NoLock, false
	all, eased := make([]change, len(a.cmds)), make([]bool, len(a.cmds))
	for i, c := range a.cmds {
		said := len(a.step.Safer)
		all[i] = a.subcommand(c.GetAlterTableCmd())
		lock = max(lock, all[i].lock)
		eased[i] = len(a.step.Safer) > said || slices.Contains(a.moved, c)
	}

	for i, ch := range all {
		for _, t := range a.catalog.tree(a.r, !ch.recurse || !a.rv.Inh) {
			e := Effect{}
			if ch.work != nil && t.stored() {
				e = ch.work(t)
			}
			heavy = heavy || !eased[i] && e.Work() != MetadataOnly
			e.Lock = lock
			if t != a.r && ch.below != NoLock {
				e.Lock = ch.below
			}
			a.step.on(e, t)
			if e.Rewrite {
				a.step.locks(AccessExclusive, a.catalog.indexes(t)...)
			}
		}
	}
	a.completeSafer(eased, heavy)
}

// completeSafer completes the safer alternative by running the other subcommands first, in a separate statement. If one of
// those is expensive, no alternative is offered.
func (a *alteration) completeSafer(eased []bool, heavy bool) {
	var rest []*pg.Node
	drops := false
	for i, c := range a.cmds {
		if !eased[i] && !slices.Contains(a.moved, c) {
			rest = append(rest, c)
			drops = drops || c.GetAlterTableCmd().Subtype == pg.AlterTableType_AT_DropColumn
		}
	}

	if a.st.newer.any() { // newer syntax cannot be deparsed
		a.step.Safer = nil
		return
	}
	if !a.apart && (len(a.step.Safer) == 0 || len(rest) == 0) {
		return
	}

	first := a.with(rest...)
	if a.apart || heavy || first == nil || drops && len(a.moved) > 0 { // dropping a column may drop the key
		a.step.Safer = nil
		a.step.note("some of these changes have a safer way: assess each in a separate statement")
		return
	}
	a.step.Safer = slices.Concat(first, a.step.Safer)
}

func (a *alteration) isMoved(c *pg.AlterTableCmd) bool {
	return slices.ContainsFunc(a.moved, func(n *pg.Node) bool { return n.GetAlterTableCmd() == c })
}

// with returns the statement with its subcommands replaced.
func (a *alteration) with(cmds ...*pg.Node) []string {
	return a.st.changed(func(n *pg.Node) {
		n.GetAlterTableStmt().Relation = a.rv
		n.GetAlterTableStmt().Cmds = cmds
	})
}

// objectName returns an object type's SQL keyword.
func objectName(t pg.ObjectType) string {
	return strings.NewReplacer("OBJECT_", "", "MATVIEW", "MATERIALIZED VIEW", "_", " ").Replace(t.String())
}

// subcommand analyzes one subcommand. Locks follow AlterTableGetLockLevel in PostgreSQL 14 to 18.
func (a *alteration) subcommand(c *pg.AlterTableCmd) change {
	switch c.Subtype {
	case pg.AlterTableType_AT_AddColumn:
		return a.addColumn(c)
	case pg.AlterTableType_AT_DropColumn:
		return a.dropColumn(c)
	case pg.AlterTableType_AT_AlterColumnType:
		return a.alterType(c)
	case pg.AlterTableType_AT_SetNotNull:
		return a.setNotNull(c)
	case pg.AlterTableType_AT_AddConstraint:
		return a.addConstraint(c.Def.GetConstraint())
	case pg.AlterTableType_AT_ValidateConstraint:
		return a.validate(c)
	case pg.AlterTableType_AT_AlterConstraint:
		return a.alterConstraint(c.Def.GetConstraint().GetConname())
	case pg.AlterTableType_AT_DropConstraint:
		return a.dropConstraint(c)
	case pg.AlterTableType_AT_AttachPartition:
		return a.attach(c.Def.GetPartitionCmd())
	case pg.AlterTableType_AT_DetachPartition, pg.AlterTableType_AT_DetachPartitionFinalize:
		return a.detach(c)
	case pg.AlterTableType_AT_SetExpression:
		return each(Effect{Rewrite: true}, true)
	case pg.AlterTableType_AT_SetLogged, pg.AlterTableType_AT_SetUnLogged:
		rewrite := (c.Subtype == pg.AlterTableType_AT_SetLogged) != (a.r.Persistence == "p")
		if rewrite && a.catalog.Version >= 15 { // since PostgreSQL 15, owned sequences change too
			a.step.locks(AccessExclusive, a.catalog.sequences(a.r)...)
		}
		return each(Effect{Rewrite: rewrite}, false)
	case pg.AlterTableType_AT_SetAccessMethod:
		return each(Effect{Rewrite: cmp.Or(c.Name, a.catalog.AccessMethod) != a.r.AccessMethod}, false)
	case pg.AlterTableType_AT_SetTableSpace:
		return each(Effect{Copy: c.Name != cmp.Or(a.r.Tablespace, "pg_default")}, false)
	case pg.AlterTableType_AT_SetStatistics:
		return catalogOnly(ShareUpdateExclusive, true)
	case pg.AlterTableType_AT_ClusterOn:
		i, _ := a.r.index(c.Name)
		a.step.locks(ShareUpdateExclusive, a.catalog.relation(i.OID))
		return catalogOnly(ShareUpdateExclusive, false)
	case pg.AlterTableType_AT_SetOptions, pg.AlterTableType_AT_ResetOptions, pg.AlterTableType_AT_DropCluster:
		return catalogOnly(ShareUpdateExclusive, false)
	case pg.AlterTableType_AT_SetRelOptions, pg.AlterTableType_AT_ResetRelOptions:
		return catalogOnly(optionsLock(c), false)
	case pg.AlterTableType_AT_EnableTrig, pg.AlterTableType_AT_EnableAlwaysTrig,
		pg.AlterTableType_AT_EnableReplicaTrig, pg.AlterTableType_AT_DisableTrig,
		pg.AlterTableType_AT_EnableTrigAll, pg.AlterTableType_AT_DisableTrigAll, pg.AlterTableType_AT_EnableTrigUser,
		pg.AlterTableType_AT_DisableTrigUser:
		return catalogOnly(ShareRowExclusive, false)
	case pg.AlterTableType_AT_ColumnDefault, pg.AlterTableType_AT_DropNotNull, pg.AlterTableType_AT_SetStorage,
		pg.AlterTableType_AT_DropExpression:
		return catalogOnly(AccessExclusive, true)
	}
	a.alsoLocked(c)
	return catalogOnly(AccessExclusive, false)
}

// alsoLocked records the other locks and the breaking changes of catalog-only subcommands.
func (a *alteration) alsoLocked(c *pg.AlterTableCmd) {
	column, _ := a.r.column(c.Name)
	switch c.Subtype {
	case pg.AlterTableType_AT_AddInherit:
		a.step.locks(ShareUpdateExclusive, a.catalog.named(c.Def.GetRangeVar()))
	case pg.AlterTableType_AT_DropInherit:
		a.step.locks(AccessShare, a.catalog.named(c.Def.GetRangeVar()))
	case pg.AlterTableType_AT_SetIdentity:
		a.step.locks(ShareRowExclusive, a.catalog.identity(a.r, column.Number))
	case pg.AlterTableType_AT_DropIdentity:
		a.step.locks(AccessExclusive, a.catalog.identity(a.r, column.Number))
	case pg.AlterTableType_AT_EnableRowSecurity:
		a.step.breaks(Break{Relation: a.r, How: "empty but for the rows that a policy shows them, unless they own it"})
	case pg.AlterTableType_AT_ForceRowSecurity:
		a.step.breaks(Break{Relation: a.r, How: "empty but for the rows that a policy shows them, also if they own it"})
	case pg.AlterTableType_AT_ChangeOwner:
		a.step.locks(AccessExclusive, slices.Concat(a.catalog.indexes(a.r), a.catalog.sequences(a.r))...)
	}
}

// optionsLock returns the lock for changing storage parameters. Most do not block reads or writes.
func optionsLock(c *pg.AlterTableCmd) Lock {
	exclusive := []string{"user_catalog_table", "security_barrier", "security_invoker", "check_option"}
	if overlap(collect(nodes[*pg.DefElem](c), (*pg.DefElem).GetDefname), exclusive) {
		return AccessExclusive
	}
	return ShareUpdateExclusive
}

// existing returns a subcommand's column, and records a failure if it is missing.
func (a *alteration) existing(c *pg.AlterTableCmd) (Column, bool) {
	column, ok := a.r.column(c.Name)
	if !ok && !c.MissingOk {
		a.step.Fails = fmt.Sprintf("column %q of %s does not exist", c.Name, a.r.Name)
	}
	return column, ok
}

// dropColumn does not touch the stored values. Statements that name the column fail afterward.
func (a *alteration) dropColumn(c *pg.AlterTableCmd) change {
	col, ok := a.existing(c)
	if !ok {
		return catalogOnly(AccessExclusive, true)
	}
	if views := a.catalog.viewsOf(a.r, col.Number); views != "" {
		a.step.cascades(c.Behavior, fmt.Sprintf("view %s reads column %q", views, c.Name))
		a.step.locks(AccessExclusive, a.catalog.withIndexes(a.catalog.readers(a.r, col.Number)...)...)
	}

	if col.Feeds != "" {
		behavior := c.Behavior
		if a.catalog.Version < 15 { // the generated column is dropped implicitly
			behavior = pg.DropBehavior_DROP_CASCADE
		}
		a.step.cascades(behavior, fmt.Sprintf("column %s is computed from column %q", col.Feeds, c.Name))
	}

	a.step.Reshaped = a.r
	a.step.breaks(nameBreak(a.r, c.Name, ""))
	a.step.note("the column's space is not reclaimed until the rows are rewritten")
	a.step.locks(AccessExclusive, a.catalog.references(a.r, col.Number)...)
	a.step.locks(AccessExclusive, collect(a.r.indexesOn(col.Number), a.catalog.index)...)
	for _, s := range a.r.sequencesOf(col.Number) {
		a.step.locks(AccessExclusive, a.catalog.relation(s.OID))
	}
	return catalogOnly(AccessExclusive, true)
}

// setNotNull scans unless the column is NOT NULL already or a valid CHECK proves it.
func (a *alteration) setNotNull(c *pg.AlterTableCmd) change {
	a.existing(c)
	a.saferNotNull(a.r, a.rv, c.Name)
	return scansForNull(c.Name)
}

// saferNotNull suggests a safer way to set NOT NULL on those columns of a table that may be NULL.
func (a *alteration) saferNotNull(r *Relation, rv *pg.RangeVar, columns ...string) {
	for _, column := range slices.DeleteFunc(slices.Clone(columns), r.neverNull) {
		a.step.suggest(notNullSteps(written(rv), column)...)
	}
}

// scansForNull scans each table in which the column may be NULL.
func scansForNull(column string) change {
	return change{lock: AccessExclusive, recurse: true,
		work: func(t *Relation) Effect { return Effect{Scan: !t.neverNull(column)} }}
}
