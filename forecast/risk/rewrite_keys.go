package risk

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// The functions of this file keep a key until its replacement is ready. A key is a unique index, or a foreign key of a partitioned
// table. Unlike other constraints, neither can be added as NOT VALID at the moment at which the old one is dropped.

// keyRemoval describes the keys that a statement drops.
type keyRemoval struct {
	table     *Relation // nil if there are none
	columns   []string
	isForeign bool // deletions can depend on it
}

func (c *Catalog) keyRemovalOf(u *unit) (removal keyRemoval) {
	add := func(table *Relation, isDropped func(Index) bool) {
		for _, index := range where(table.Indexes, func(i Index) bool { return i.Unique && isDropped(i) }) {
			removal.table = table
			removal.columns = append(removal.columns, table.names(index.Uses)...)
		}
	}

	drop := u.node.GetDropStmt()
	for _, name := range dropped(drop.GetRemoveType(), drop.GetObjects()...) {
		if index := c.relation(c.Named[name]); index != nil && index.Table != nil {
			add(index.Table, func(i Index) bool { return i.OID == index.OID })
		}
	}

	table := c.named(u.node.GetAlterTableStmt().GetRelation())
	for _, cmd := range u.subcommands() {
		if table == nil {
			break
		}
		column, isColumn := table.column(cmd.Name)
		constraint, _ := table.constraint(cmd.Name)
		isForeign := constraint.Type == foreignKeyConstraint
		switch {
		case cmd.Subtype == pg.AlterTableType_AT_DropColumn && isColumn:
			add(table, func(i Index) bool { return slices.Contains(i.Uses, column.Number) })
		case cmd.Subtype != pg.AlterTableType_AT_DropConstraint:
		case !isForeign:
			add(table, func(i Index) bool { return i.OID == constraint.Index })
		case table.Kind == kindPartitionedTable:
			removal = keyRemoval{table, append(removal.columns, table.names(constraint.Columns)...), true}
		}
	}
	return removal
}

// isReplacedBy reports whether a statement gives the table a new key.
func (k keyRemoval) isReplacedBy(u *unit) bool {
	if k.table == nil || !slices.Contains(u.lockedTables(), k.table) {
		return false
	}
	isKey := func(c *pg.Constraint) bool {
		return c.Contype == pg.ConstrType_CONSTR_PRIMARY || c.Contype == pg.ConstrType_CONSTR_UNIQUE ||
			c.Contype == pg.ConstrType_CONSTR_FOREIGN && k.isForeign
	}
	return u.node.GetIndexStmt().GetUnique() || slices.ContainsFunc(nodes[*pg.Constraint](u.node.GetAlterTableStmt()), isKey)
}

// isIrrelevantTo reports whether a statement has the same result while the keys still exist.
func (k keyRemoval) isIrrelevantTo(u *unit) bool {
	names := u.names()
	switch {
	case isCode(u.node), u.node.GetRenameStmt() != nil, u.isWrite() && k.isForeign:
		return false
	case u.node.GetUpdateStmt() != nil:
		return !overlap(assignedColumns(u.node.GetUpdateStmt()), k.columns) || !names[k.table.unqualified()]
	case u.node.GetDeleteStmt() != nil, u.node.GetIndexStmt() != nil, u.keyRemoval.table != nil, u.hasOnly(pg.AlterTableType_AT_SetNotNull):
		return true
	}
	return !names[k.table.unqualified()] || !u.isWrite() && !slices.ContainsFunc(k.columns, func(name string) bool { return names[name] })
}

// postponeKeyRemovals moves each statement that only drops keys toward the one that replaces them.
func postponeKeyRemovals(units []*unit) []*unit {
	for i, u := range slices.Backward(slices.Clone(units)) {
		onlyDrops := u.node.GetDropStmt() != nil || u.hasOnly(pg.AlterTableType_AT_DropConstraint)
		if !onlyDrops || !slices.ContainsFunc(units[i+1:], u.keyRemoval.isReplacedBy) {
			continue
		}
		for ; !u.keyRemoval.isReplacedBy(units[i+1]) && u.keyRemoval.isIrrelevantTo(units[i+1]); i++ {
			units[i], units[i+1] = units[i+1], u
		}
	}
	return units
}

// findKeyExchange returns the first range of statements that begins with the removal of a key, and ends with its last replacement.
func findKeyExchange(units []*unit) (from, to int) {
	for from, u := range units {
		for last := len(units) - 1; last > from; last-- {
			if u.keyRemoval.isReplacedBy(units[last]) {
				return from, last + 1
			}
		}
	}
	return 0, 0
}

// rewriteKeyExchange handles statements that commit together, if a new key among them cannot be built before all of them. It
// reports whether that is so.
func (r *rewriter) rewriteKeyExchange(units []*unit) bool {
	from, to := findKeyExchange(units)
	if to == 0 {
		return false
	}
	exchange, removal := units[from:to], units[from].keyRemoval
	build, isSlow := first(exchange, func(u *unit) bool { return u.isSlow && removal.isReplacedBy(u) })
	mustPrecede := func(u *unit) bool {
		isUsed := slices.ContainsFunc(exchange, func(key *unit) bool { return removal.isReplacedBy(key) && usesNewColumn(key, []*unit{u}) })
		return !removal.isReplacedBy(u) && (isUsed || u.isWrite())
	}

	switch {
	case !isSlow:
		return false
	case slices.ContainsFunc(exchange, mustPrecede):
		r.keepTogether(units, build, "its table would lack a key from the removal of the old one until the new one is built; "+
			"prepare the columns and rows before you drop the old key")
	case slices.ContainsFunc(units[:from], mustPrecede):
		r.rewriteBound(slices.Concat(units[:from], units[to:]))
		r.rewriteBound(exchange)
	default:
		return false
	}
	return true
}

// installsKey reports whether a step adds a key for which earlier steps have done the work.
func (u *unit) installsKey() bool {
	return u.isGenerated && slices.ContainsFunc(u.subcommands(), func(c *pg.AlterTableCmd) bool {
		constraint := c.Def.GetConstraint()
		return c.Subtype == pg.AlterTableType_AT_AddConstraint && !constraint.SkipValidation
	})
}

// withSingleAdditions divides each slow statement that only adds constraints, so that each of these can replace a dropped one.
func withSingleAdditions(units []*unit) (divided []*unit) {
	for _, u := range units {
		if !u.hasOnly(pg.AlterTableType_AT_AddConstraint) || len(u.subcommands()) == 1 || u.newer.any() || !u.isSlow {
			divided = append(divided, u)
			continue
		}
		for _, cmd := range u.node.GetAlterTableStmt().Cmds {
			single := *u
			single.statement = u.edited(func(n *pg.Node) { n.GetAlterTableStmt().Cmds = []*pg.Node{cmd} })
			divided = append(divided, &single)
			u.comments = ""
		}
	}
	return divided
}
