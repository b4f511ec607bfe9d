//go:build cgo

package parse

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// SchemaChange is one change to a table's schema. Schema is empty if the name is unqualified. Object is the column,
// index, constraint or trigger, or the table's former name.
type SchemaChange struct{ Schema, Table, Kind, Object string }

// SchemaChanges returns the table changes in DDL statements, in order, with kinds such as add_column. It skips other
// statements, temporary tables, and changes that do not name their table.
func SchemaChanges(sql string) ([]SchemaChange, error) {
	tree, err := pgquery.Parse(sql)
	if err != nil {
		return nil, syntaxError(err)
	}
	var out []SchemaChange
	for _, raw := range tree.Stmts {
		out = append(out, schemaChange(raw.Stmt)...)
	}
	return slices.DeleteFunc(out, func(c SchemaChange) bool { return c.Table == "" }), nil
}

func schemaChange(n *pg.Node) []SchemaChange {
	switch {
	case n.GetCreateStmt() != nil:
		return created(n.GetCreateStmt().Relation)
	case n.GetCreateTableAsStmt() != nil && n.GetCreateTableAsStmt().Objtype == pg.ObjectType_OBJECT_TABLE:
		return created(n.GetCreateTableAsStmt().Into.Rel)
	case n.GetAlterTableStmt() != nil && n.GetAlterTableStmt().Objtype == pg.ObjectType_OBJECT_TABLE:
		return altered(n.GetAlterTableStmt())
	case n.GetRenameStmt() != nil:
		return renamed(n.GetRenameStmt())
	case n.GetAlterObjectSchemaStmt() != nil && n.GetAlterObjectSchemaStmt().ObjectType == pg.ObjectType_OBJECT_TABLE:
		s := n.GetAlterObjectSchemaStmt()
		return []SchemaChange{{s.Newschema, s.Relation.Relname, "rename_table", former(s.Relation)}}
	case n.GetIndexStmt() != nil:
		s := n.GetIndexStmt()
		return []SchemaChange{{s.Relation.Schemaname, s.Relation.Relname, "add_index", s.Idxname}}
	case n.GetCreateTrigStmt() != nil:
		s := n.GetCreateTrigStmt()
		return []SchemaChange{{s.Relation.Schemaname, s.Relation.Relname, "add_trigger", s.Trigname}}
	case n.GetDropStmt() != nil:
		return dropped(n.GetDropStmt())
	}
	return nil
}

func created(rel *pg.RangeVar) []SchemaChange {
	if rel.Relpersistence == "t" {
		return nil
	}
	return []SchemaChange{{rel.Schemaname, rel.Relname, "create_table", ""}}
}

func former(rel *pg.RangeVar) string {
	if rel.Schemaname == "" {
		return rel.Relname
	}
	return rel.Schemaname + "." + rel.Relname
}

// alterations maps ALTER TABLE actions to kinds. All others are alter_other.
var alterations = map[pg.AlterTableType]string{
	pg.AlterTableType_AT_AddColumn: "add_column", pg.AlterTableType_AT_DropColumn: "drop_column",
	pg.AlterTableType_AT_AlterColumnType: "alter_type", pg.AlterTableType_AT_SetNotNull: "alter_null",
	pg.AlterTableType_AT_DropNotNull: "alter_null", pg.AlterTableType_AT_ColumnDefault: "alter_default",
	pg.AlterTableType_AT_AddConstraint: "add_constraint", pg.AlterTableType_AT_DropConstraint: "drop_constraint",
	pg.AlterTableType_AT_ValidateConstraint: "validate_constraint",
}

func altered(s *pg.AlterTableStmt) []SchemaChange {
	var out []SchemaChange
	for _, n := range s.Cmds {
		c := n.GetAlterTableCmd()
		kind, object := cmp.Or(alterations[c.Subtype], "alter_other"), cmp.Or(c.Name, c.Def.GetColumnDef().GetColname())
		if d := c.Def.GetConstraint(); d != nil {
			object = d.Conname
		}
		out = append(out, SchemaChange{s.Relation.Schemaname, s.Relation.Relname, kind, object})
	}
	return out
}

func renamed(s *pg.RenameStmt) []SchemaChange {
	switch {
	case s.RenameType == pg.ObjectType_OBJECT_TABLE:
		return []SchemaChange{{s.Relation.Schemaname, s.Newname, "rename_table", former(s.Relation)}}
	case s.RenameType == pg.ObjectType_OBJECT_COLUMN && s.RelationType == pg.ObjectType_OBJECT_TABLE:
		return []SchemaChange{{s.Relation.Schemaname, s.Relation.Relname, "rename_column", s.Newname}}
	case s.RenameType == pg.ObjectType_OBJECT_TABCONSTRAINT:
		return []SchemaChange{{s.Relation.Schemaname, s.Relation.Relname, "rename_constraint", s.Newname}}
	}
	return nil
}

// dropped handles tables and triggers. DROP INDEX does not name its table.
func dropped(s *pg.DropStmt) (out []SchemaChange) {
	for _, n := range s.Objects {
		c, name := SchemaChange{Kind: "drop_table"}, n.GetList().GetItems()
		if s.RemoveType == pg.ObjectType_OBJECT_TRIGGER {
			c.Kind, c.Object, name = "drop_trigger", pgquery.Last(name), name[:len(name)-1]
		} else if s.RemoveType != pg.ObjectType_OBJECT_TABLE {
			return nil
		}
		c.Schema, c.Table = pgquery.Last(name[:len(name)-1]), pgquery.Last(name)
		out = append(out, c)
	}
	return out
}
