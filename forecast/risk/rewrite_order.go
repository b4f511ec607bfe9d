package risk

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
)

// The functions of this file decide which statements of a transaction are safe only together, or only in another order.

// needsOneTransaction returns a write for which a transaction cannot be divided, and the reason.
func needsOneTransaction(units []*unit) (write *unit, reason string) {
	var suspendsChecks bool
	for i, u := range units {
		dropsTrigger := u.node.GetDropStmt().GetRemoveType() == pg.ObjectType_OBJECT_TRIGGER
		suspendsChecks = suspendsChecks || dropsTrigger || u.node.GetLockStmt() != nil || slices.ContainsFunc(u.subcommands(), disablesTriggers)
		if !u.isWrite() && u.node.GetCreateTableAsStmt() == nil && u.node.GetDoStmt() == nil {
			continue
		}

		if suspendsChecks && u.isWrite() {
			return u, "its transaction locks a table or disables triggers for it"
		}
		names := u.names()
		for _, later := range units[i+1:] {
			if source, isRemoved := first(removedData(later), func(name string) bool { return names[name] }); isRemoved {
				return u, withSteps("its transaction then removes "+source+", and writes to that would be lost meanwhile",
					replacementSteps(source, targetOf(u)))
			}
			if u.node.GetUpdateStmt() == nil && u.node.GetDeleteStmt() == nil && names[emptiedTable(later)] {
				return u, "its transaction then deletes the rows that it has copied; move each batch with one DELETE ... RETURNING"
			}
			if trigger := later.node.GetCreateTrigStmt(); u.isSlow && trigger.GetEvents()&updateEvent != 0 &&
				u.node.GetUpdateStmt().GetRelation().GetRelname() == trigger.Relation.Relname {
				return u, "its transaction then creates a trigger, which a backfill would either fire or precede; create the " +
					"trigger first if it may fire"
			}
		}
	}
	return nil, ""
}

// targetOf returns the columns or the table that a statement fills.
func targetOf(u *unit) string {
	table := cmp.Or(u.node.GetInsertStmt().GetRelation(), u.node.GetCreateTableAsStmt().GetInto().GetRel())
	return cmp.Or(strings.Join(assignedColumns(u.node.GetUpdateStmt()), " and "), table.GetRelname(), "its replacement")
}

// updateEvent is TRIGGER_TYPE_UPDATE of PostgreSQL.
const updateEvent = 1 << 4

// emptiedTable returns the first table of DELETE or TRUNCATE, and otherwise "".
func emptiedTable(u *unit) string {
	if tables := u.node.GetTruncateStmt().GetRelations(); len(tables) > 0 {
		return tables[0].GetRangeVar().Relname
	}
	return u.node.GetDeleteStmt().GetRelation().GetRelname()
}

func disablesTriggers(c *pg.AlterTableCmd) bool {
	return slices.Contains([]pg.AlterTableType{pg.AlterTableType_AT_DisableTrig, pg.AlterTableType_AT_DisableTrigAll,
		pg.AlterTableType_AT_DisableTrigUser}, c.Subtype)
}

// removedData returns the tables and columns that a statement drops or renames.
func removedData(u *unit) (names []string) {
	for _, c := range u.subcommands() {
		if c.Subtype == pg.AlterTableType_AT_DropColumn {
			names = append(names, c.Name)
		}
	}
	if drop := u.node.GetDropStmt(); drop.GetRemoveType() == pg.ObjectType_OBJECT_TABLE && len(u.step.Effects) > 0 {
		names = append(names, collect(drop.Objects, droppedName)...)
	}
	switch rename := u.node.GetRenameStmt(); rename.GetRenameType() {
	case pg.ObjectType_OBJECT_COLUMN:
		names = append(names, rename.Subname)
	case pg.ObjectType_OBJECT_TABLE:
		names = append(names, rename.Relation.Relname)
	default:
	}
	return names
}

// droppedName returns the unqualified name of an object of DROP.
func droppedName(object *pg.Node) string {
	if function := object.GetObjectWithArgs(); function != nil {
		return pgquery.Last(function.Objname)
	}
	if typeName := object.GetTypeName(); typeName != nil {
		return pgquery.Last(typeName.Names)
	}
	if items := object.GetList().GetItems(); len(items) > 0 {
		return pgquery.Last(items)
	}
	return object.GetString_().GetSval()
}

// prepareBackfills gives a table its new defaults and triggers before its slow UPDATE. The original's lock kept other writes
// out until these existed, whereas the batches of a backfill do not.
func (r *rewriter) prepareBackfills(units []*unit) []*unit {
	for i := 0; i < len(units); i++ {
		update := units[i].node.GetUpdateStmt()
		if update == nil || !units[i].isSlow {
			continue
		}

		later := units[i+1:]
		isTrigger := func(u *unit) bool {
			return u.node.GetCreateTrigStmt().GetRelation().GetRelname() == update.Relation.Relname
		}
		hasTrigger := slices.ContainsFunc(later, isTrigger)
		var preparations, others []*unit
		for _, u := range later {
			defaults := defaultsFor(update, u)
			switch {
			case isTrigger(u), hasTrigger && u.node.GetCreateFunctionStmt() != nil, defaults != nil && len(defaults) == len(u.subcommands()):
				preparations = append(preparations, u)
				continue
			case defaults != nil: // the whole statement later sets them again
				preparations = append(preparations, r.generatedUnits(u.changed(func(n *pg.Node) { n.GetAlterTableStmt().Cmds = defaults }))...)
			}
			others = append(others, u)
		}
		units = slices.Concat(units[:i], preparations, units[i:i+1], others)
		i += len(preparations)
	}
	return units
}

// defaultsFor returns the subcommands of a statement that give a default to the columns that an UPDATE fills.
func defaultsFor(update *pg.UpdateStmt, u *unit) (defaults []*pg.Node) {
	alter := u.node.GetAlterTableStmt()
	assigned := assignedColumns(update)
	for _, n := range alter.GetCmds() {
		c := n.GetAlterTableCmd()
		if c.Subtype == pg.AlterTableType_AT_ColumnDefault && c.Def != nil && slices.Contains(assigned, c.Name) &&
			alter.Relation.Relname == update.Relation.Relname {
			defaults = append(defaults, n)
		}
	}
	return defaults
}

// obstacleToScript returns the reason why the script for a type change cannot follow some statements, or "". The script is
// written for the catalog and the settings from before the migration.
func obstacleToScript(u *unit, earlier []*unit) string {
	for _, other := range earlier {
		names := other.names()
		isNamed := func(c *pg.AlterTableCmd) bool {
			return names[c.Name] && names[u.node.GetAlterTableStmt().Relation.Relname]
		}
		renamesTable := other.node.GetRenameStmt().GetNewname() == u.node.GetAlterTableStmt().Relation.Relname
		if renamesTable || other.node.GetVariableSetStmt().GetName() == "timezone" || !other.isWrite() && slices.ContainsFunc(u.subcommands(), isNamed) {
			return "it depends on the earlier " + lexer.Fold(other.text, 80) + "; deploy that separately"
		}
	}
	return ""
}

// boundLength returns how many of the first statements must commit together. A statement that takes something away is bound to
// the last one that may give it back.
func (r *rewriter) boundLength(units []*unit) int {
	length := 1
	for i := 0; i < length; i++ {
		for k := i + 1; k < len(units); k++ {
			if mayRestore(units[i], units[k]) {
				length = max(length, k+1)
			}
		}
	}
	return length
}

// mayRestore reports whether a later statement may replace what an earlier one has taken away.
func mayRestore(earlier, later *unit) bool {
	names := later.names()
	isNamed := func(name string) bool { return names[name] }
	removed := removedData(earlier)

	var tables []string // that lose a constraint or an index
	for _, c := range earlier.subcommands() {
		table := earlier.node.GetAlterTableStmt().Relation.Relname
		switch {
		case c.Subtype == pg.AlterTableType_AT_DropConstraint:
			tables = append(tables, table)
		case c.Subtype == pg.AlterTableType_AT_EnableRowSecurity, c.Subtype == pg.AlterTableType_AT_ForceRowSecurity, disablesTriggers(c):
			removed = append(removed, table)
		case c.Subtype == pg.AlterTableType_AT_ColumnDefault && c.Def == nil:
			removed = append(removed, c.Name)
		}
	}

	switch s := pgquery.Content(earlier.node).(type) {
	case *pg.DropStmt:
		removed = append(removed, collect(s.Objects, droppedName)...)
		if s.RemoveType == pg.ObjectType_OBJECT_INDEX {
			tables = collect(earlier.lockedTables(), (*Relation).unqualified)
		}
	case *pg.GrantStmt:
		return !s.IsGrant && later.node.GetGrantStmt() != nil
	case *pg.LockStmt:
		return true
	}

	addsConstraint := slices.ContainsFunc(later.subcommands(), func(c *pg.AlterTableCmd) bool {
		return c.Subtype == pg.AlterTableType_AT_AddConstraint
	})
	isReplacement := addsConstraint || later.node.GetIndexStmt() != nil
	return slices.ContainsFunc(removed, isNamed) || isReplacement && slices.ContainsFunc(tables, isNamed) ||
		earlier.keyRemoval.isReplacedBy(later)
}

// usesNewColumn reports whether a statement names a column that one of some earlier statements adds or renames.
func usesNewColumn(u *unit, earlier []*unit) bool {
	names := u.names()
	return slices.ContainsFunc(earlier, func(other *unit) bool {
		addsColumn := func(c *pg.AlterTableCmd) bool {
			return c.Subtype == pg.AlterTableType_AT_AddColumn && names[c.Def.GetColumnDef().Colname]
		}
		return slices.ContainsFunc(other.subcommands(), addsColumn) || names[other.node.GetRenameStmt().GetNewname()]
	})
}
