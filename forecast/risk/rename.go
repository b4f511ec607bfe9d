package risk

import (
	"fmt"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// rename breaks statements that use the old name.
func (k *classifier) rename(n *pg.RenameStmt) {
	k.step.Command = "ALTER " + objectName(n.RenameType) + " RENAME"
	switch n.RenameType {
	case pg.ObjectType_OBJECT_COLUMN, pg.ObjectType_OBJECT_ATTRIBUTE, pg.ObjectType_OBJECT_TABCONSTRAINT:
		k.step.Command = "ALTER " + objectName(max(n.RelationType, pg.ObjectType_OBJECT_TABLE)) + " RENAME " +
			objectName(n.RenameType)
	}

	if n.Relation == nil {
		k.step.breaks(Break{Object: objectOf(n.RenameType, n.Object), How: "renamed to " + n.Newname})
		return
	}
	r := k.rel(n.Relation, n.MissingOk)
	if r == nil {
		return
	}

	lock, recurse := AccessExclusive, false
	switch n.RenameType {
	case pg.ObjectType_OBJECT_INDEX:
		lock = ShareUpdateExclusive
	case pg.ObjectType_OBJECT_COLUMN:
		recurse = n.Relation.Inh
		if _, ok := r.column(n.Subname); !ok && len(r.Columns) > 0 {
			k.step.Fails = fmt.Sprintf("column %q of %s does not exist", n.Subname, r.Name)
		}
		k.step.Reshaped = r
		k.step.breaks(nameBreak(r, n.Subname, n.Newname))
		k.step.suggest("-- " + strings.Join(replacementSteps(ident(n.Subname), ident(n.Newname)), "; "))
	case pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_VIEW, pg.ObjectType_OBJECT_MATVIEW,
		pg.ObjectType_OBJECT_SEQUENCE, pg.ObjectType_OBJECT_FOREIGN_TABLE:
		if r.Table != nil && r.Kind != kindSequence { // ALTER TABLE on an index
			lock = ShareUpdateExclusive
			break
		}
		k.step.breaks(nameBreak(r, "", n.Newname))
		k.makes(n.Newname, n.Relation)
		k.oldName(n, r)
	case pg.ObjectType_OBJECT_TABCONSTRAINT:
		c, _ := r.constraint(n.Subname)
		recurse = c.Type == checkConstraint && n.Relation.Inh
	}
	k.step.locks(lock, k.catalog.tree(r, !recurse)...)
}

// oldName suggests a security_invoker view under the old name, so that clients keep working with their own privileges.
// Before PostgreSQL 15, a view runs as its owner, who may see more.
func (k *classifier) oldName(n *pg.RenameStmt, r *Relation) {
	renamed := k.st.changed(func(*pg.Node) {})
	switch {
	case r.Kind == kindSequence || renamed == nil: // nextval needs a sequence
		return
	case k.catalog.Version < 15:
		k.step.note("a view under the old name reads the table with its owner's rights before PostgreSQL 15: whom the " +
			"table's policies bind, or default privileges reach, may see more")
		return
	}
	old := written(n.Relation)
	steps := []string{"BEGIN;", renamed[0], "CREATE VIEW " + old + " WITH (security_invoker = true) AS SELECT * FROM " +
		written(&pg.RangeVar{Schemaname: n.Relation.Schemaname, Relname: n.Newname}) + ";"}
	for _, g := range r.Grants {
		steps = append(steps, "GRANT "+g.What+" ON "+old+" TO "+g.Whom+";")
	}
	k.step.suggest(strings.Join(steps, " ") + " COMMIT; -- the old name keeps working until clients have moved")
}

// setSchema moves the table with its indexes and sequences. It breaks statements that name the old schema.
func (k *classifier) setSchema(n *pg.AlterObjectSchemaStmt) {
	k.step.Command = "ALTER " + objectName(n.ObjectType) + " SET SCHEMA"
	how := "moved to schema " + n.Newschema
	if n.Relation == nil {
		k.step.breaks(Break{Object: objectOf(n.ObjectType, n.Object), How: how})
	} else if r := k.rel(n.Relation, n.MissingOk); r != nil {
		k.step.locks(AccessExclusive, append(k.catalog.sequences(r), r)...)
		k.step.breaks(Break{Relation: r, How: how})
	}
}
