package risk

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// object handles objects that are not relations: types, functions, schemas, extensions, roles and privileges. Anything
// that clients may depend on becomes a Break. Dropped tables are detected by the trial run.
func (k *classifier) object(n *pg.Node) {
	gone := func(what, how string) { k.step.breaks(Break{Object: what, How: how}) }
	switch s := pgquery.Content(n).(type) {
	case *pg.DropRoleStmt:
		for _, r := range s.Roles {
			gone("role "+r.GetRoleSpec().GetRolename(), "dropped")
		}
	case *pg.DropOwnedStmt:
		gone("what these roles own", "dropped")
	case *pg.DropdbStmt:
		gone("database "+s.Dbname, "dropped")
	case *pg.DropSubscriptionStmt:
		gone("subscription "+s.Subname, "dropped")
	case *pg.DropTableSpaceStmt:
		gone("tablespace "+s.Tablespacename, "dropped")
	case *pg.CreatePublicationStmt:
		if changes(s.Options) {
			k.publish(s.ForAllTables, s.Pubobjects)
		}
	case *pg.AlterPublicationStmt:
		if s.Action != pg.AlterPublicationAction_AP_DropObjects {
			k.publish(false, s.Pubobjects)
		}
	case *pg.GrantStmt:
		if !s.IsGrant {
			k.step.Command = "REVOKE"
			gone("a privilege", "revoked")
		}
	case *pg.GrantRoleStmt:
		if !s.IsGrant {
			k.step.Command = "REVOKE"
			gone("a membership", "revoked")
		}
	case *pg.AlterEnumStmt:
		if s.OldVal != "" {
			gone("value "+s.OldVal+" of type "+strings.Join(pgquery.Strings(s.TypeName), "."), "renamed to "+s.NewVal)
		}
	}
}

// publish warns of tables that reject updates once they are published.
func (k *classifier) publish(all bool, objects []*pg.Node) {
	const how = "no longer changed by UPDATE and DELETE unless it has a REPLICA IDENTITY"
	if all {
		k.step.breaks(Break{Object: "a table without a primary key", How: how})
	}
	for _, o := range objects {
		spec := o.GetPublicationObjSpec()
		switch spec.GetPubobjtype() {
		case pg.PublicationObjSpecType_PUBLICATIONOBJ_TABLES_IN_SCHEMA:
			k.step.breaks(Break{Object: "a table of schema " + spec.Name + " without a primary key", How: how})
		case pg.PublicationObjSpecType_PUBLICATIONOBJ_TABLES_IN_CUR_SCHEMA:
			k.step.breaks(Break{Object: "a table of this schema without a primary key", How: how})
		}

		r := k.catalog.named(spec.GetPubtable().GetRelation())
		if r == nil {
			continue
		}
		identity := r.identity()
		if r.Identity == "f" { // with REPLICA IDENTITY FULL, the filter may use any column and the list must have all
			identity = collect(r.Columns, func(c Column) string { return c.Name })
		}
		if identity == nil || r.Identity == "n" {
			k.step.breaks(Break{Relation: r, How: how})
			continue
		}

		published, filtered := pgquery.Strings(spec.Pubtable.Columns), columnRefs(spec.Pubtable.WhereClause)
		if len(published) > 0 && !containsAll(published, identity) || !containsAll(identity, filtered) {
			k.step.breaks(Break{Relation: r, How: "no longer changed by UPDATE and DELETE: the column list has to have all columns " +
				"of its REPLICA IDENTITY, and the filter no others"})
		}
	}
}

// changes reports whether a publication publishes updates or deletes.
func changes(options []*pg.Node) bool {
	o, ok := first(options, func(n *pg.Node) bool { return n.GetDefElem().GetDefname() == "publish" })
	what := o.GetDefElem().GetArg().GetString_().GetSval()
	return !ok || strings.Contains(what, "update") || strings.Contains(what, "delete")
}

// identity returns the columns of the replica identity index or primary key, or nil.
func (r *Relation) identity() []string {
	i, ok := first(r.Indexes, func(i Index) bool { return i.Identity })
	if !ok {
		i, _ = first(r.Indexes, func(i Index) bool { return i.Primary })
	}
	return r.names(i.Columns)
}

// commands lists the statements whose command name differs from the parser's node name.
var commands = map[string]string{
	"ALTER_DATABASE_SET": "ALTER DATABASE", "ALTER_ENUM": "ALTER TYPE", "ALTER_EVENT_TRIG": "ALTER EVENT TRIGGER",
	"ALTER_ROLE_SET": "ALTER ROLE", "ALTER_SEQ": "ALTER SEQUENCE", "COMPOSITE_TYPE": "CREATE TYPE",
	"CONSTRAINTS_SET": "SET CONSTRAINTS", "CREATE": "CREATE TABLE", "CREATEDB": "CREATE DATABASE",
	"CREATE_ENUM": "CREATE TYPE", "CREATE_EVENT_TRIG": "CREATE EVENT TRIGGER", "CREATE_RANGE": "CREATE TYPE",
	"CREATE_SEQ": "CREATE SEQUENCE", "CREATE_STATS": "CREATE STATISTICS", "CREATE_TRIG": "CREATE TRIGGER",
	"DEFINE": "CREATE TYPE", "DROPDB": "DROP DATABASE", "GRANT_ROLE": "GRANT", "INDEX": "CREATE INDEX",
	"LOCK": "LOCK TABLE", "REFRESH_MAT_VIEW": "REFRESH MATERIALIZED VIEW", "RULE": "CREATE RULE",
	"VARIABLE_SET": "SET", "VARIABLE_SHOW": "SHOW", "VIEW": "CREATE VIEW",
}

// commandOf derives a statement's command name from its node type.
func commandOf(n *pg.Node) string {
	m := n.ProtoReflect()
	kind := m.WhichOneof(m.Descriptor().Oneofs().Get(0)).Name()
	word := strings.ToUpper(strings.TrimSuffix(string(kind), "_stmt"))
	if c := commands[word]; c != "" {
		return c
	}
	return strings.ReplaceAll(word, "_", " ")
}

// objectOf names the object of a DROP or ALTER. It returns "" for a relation or an object that belongs to one.
func objectOf(kind pg.ObjectType, n *pg.Node) string {
	if len(dropped(kind, n)) > 0 {
		return ""
	}
	names := slices.Concat(n.GetTypeName().GetNames(), n.GetObjectWithArgs().GetObjname(), n.GetList().GetItems())
	name := cmp.Or(strings.Join(pgquery.Strings(names), "."), n.GetString_().GetSval())
	return strings.ToLower(objectName(kind)) + " " + name
}
