package risk

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// assignSearchPaths gives each statement of a migration the schemas that the migration has set before it.
func assignSearchPaths(units []*unit) {
	var path []string
	for _, u := range units {
		if u.node.GetVariableSetStmt().GetName() == "search_path" {
			path = (&Script{statements: []*statement{u.statement}}).searchPath()
		}
		u.searchPath = path
	}
}

// qualifyIfAlone adds the schemas to the relations of a step that cannot repeat the migration's search_path, because it runs
// outside a transaction. A tool may run it in another session, where the name would be that of another schema's table.
func (r *rewriter) qualifyIfAlone(u *unit, path []string) {
	if len(path) == 0 || u.script != nil || !u.runsAlone() || isCode(u.node) {
		return
	}
	schemaOf := func(name string) string {
		schema, _ := first(path, func(schema string) bool {
			return slices.ContainsFunc(r.classifier.catalog.Relations, func(known *Relation) bool { return known.Name == schema+"."+name })
		})
		return schema
	}

	u.statement = u.edited(func(n *pg.Node) {
		for _, relation := range nodes[*pg.RangeVar](n) {
			if relation.Schemaname == "" {
				relation.Schemaname = schemaOf(relation.Relname)
			}
		}
		for _, object := range n.GetDropStmt().GetObjects() {
			name := object.GetList()
			if schema := schemaOf(droppedName(object)); len(name.GetItems()) == 1 && schema != "" {
				name.Items = append([]*pg.Node{pg.MakeStrNode(schema)}, name.Items...)
			}
		}
	})
}

// freeNames notes the constraints and indexes that a statement drops, so that a generated name can be one of theirs. The catalog
// keeps them, because they may still exist when a replacement is built.
func (c *Catalog) freeNames(u *unit) {
	if table := c.named(u.node.GetAlterTableStmt().GetRelation()); table != nil {
		table.freed = append(table.freed, table.constraintsDroppedBy(u.node.GetAlterTableStmt().Cmds)...)
	}

	drop := u.node.GetDropStmt()
	for _, name := range dropped(drop.GetRemoveType(), drop.GetObjects()...) {
		if index := c.relation(c.Named[name]); index != nil && index.Table != nil {
			index.Table.freed = append(index.Table.freed, index.unqualified())
		}
	}
}

// followRename lets the rules find a table or a column under its new name. rename may be nil.
func (c *Catalog) followRename(rename *pg.RenameStmt) {
	table := c.named(rename.GetRelation())
	switch {
	case table == nil || table.Table != nil:
	case rename.RenameType == pg.ObjectType_OBJECT_TABLE:
		delete(c.Named, key(rename.Relation))
		c.Named[key(&pg.RangeVar{Schemaname: rename.Relation.Schemaname, Relname: rename.Newname})] = table.OID
		table.Name = strings.TrimSuffix(table.Name, rename.Relation.Relname) + rename.Newname
	case rename.RenameType == pg.ObjectType_OBJECT_COLUMN:
		if i := slices.IndexFunc(table.Columns, func(c Column) bool { return c.Name == rename.Subname }); i >= 0 {
			table.Columns[i].Name = rename.Newname
		}
	}
}
