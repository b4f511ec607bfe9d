package risk

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// drop handles DROP of relations and of objects that belong to one.
func (k *classifier) drop(n *pg.DropStmt) {
	k.step.Command = "DROP " + objectName(n.RemoveType)
	for _, o := range n.Objects {
		if t := o.GetTypeName(); t != nil && k.catalog.TypeNames[typeKey(t)] == 0 && n.MissingOk {
			continue
		}
		if what := objectOf(n.RemoveType, o); what != "" {
			k.step.breaks(Break{Object: what, How: "dropped"})
		}

		for _, name := range dropped(n.RemoveType, o) {
			r := k.find(name, -1, n.MissingOk)
			if r == nil {
				continue
			}
			switch n.RemoveType {
			case pg.ObjectType_OBJECT_POLICY:
				k.step.locks(AccessExclusive, r)
				k.step.breaks(Break{Relation: r, How: "without the rows that only this policy shows them"})
			case pg.ObjectType_OBJECT_TRIGGER, pg.ObjectType_OBJECT_RULE:
				k.step.locks(AccessExclusive, r)
			case pg.ObjectType_OBJECT_INDEX:
				k.dropIndex(n, o, r)
			default:
				k.dropRelation(n, r)
			}
		}
	}
}

// dropIndex also locks the table. With CONCURRENTLY, it blocks neither reads nor writes.
func (k *classifier) dropIndex(n *pg.DropStmt, o *pg.Node, r *Relation) {
	if r.Table == nil {
		k.step.Fails = r.Name + " is not an index"
		return
	}
	own, _ := first(r.Table.Indexes, func(i Index) bool { return i.OID == r.OID })
	k.step.losesIndex(r.Table, r.OID)
	if own.Identity {
		k.step.suggest("ALTER TABLE " + r.Table.ident() + " REPLICA IDENTITY FULL; -- or another index, before this one goes")
	}

	if n.Concurrent {
		k.step.Command, k.step.Waits = "DROP INDEX CONCURRENTLY", true
		k.step.locks(ShareUpdateExclusive, r, r.Table)
		if own.Identity {
			k.step.note("the index is the replica identity of " + r.Table.Name +
				", which the agent publishes: UPDATE and DELETE fail while this waits")
			k.step.suggest(k.st.changed(func(*pg.Node) {})...)
		}
		return
	}

	for _, t := range k.catalog.tree(r.Table, r.Kind != kindPartitionedIndex) {
		k.step.locks(AccessExclusive, t)
		k.step.locks(AccessExclusive, collect(where(t.Indexes, r.includes), k.catalog.index)...)
	}
	// CONCURRENTLY allows only one index and no CASCADE.
	if r.Kind == kindIndex && len(k.catalog.needing(r.Table, r.OID)) == 0 {
		k.step.suggest(k.st.changed(func(n *pg.Node) {
			s := n.GetDropStmt()
			s.Concurrent, s.Behavior, s.Objects = true, pg.DropBehavior_DROP_RESTRICT, []*pg.Node{o}
		})...)
	}
}

// dropRelation locks the relation with its indexes, sequences, partitions and the tables at the other end of foreign
// keys.
func (k *classifier) dropRelation(n *pg.DropStmt, r *Relation) {
	k.step.breaks(nameBreak(r, "", ""))
	if views := k.catalog.viewsOf(r, 0); views != "" {
		k.step.cascades(n.Behavior, "view "+views+" reads "+r.Name)
		k.step.locks(AccessExclusive, k.catalog.withIndexes(k.catalog.readers(r, 0)...)...)
	}
	for _, t := range k.catalog.tree(r, false) {
		k.step.locks(AccessExclusive,
			slices.Concat(k.catalog.withIndexes(t), k.catalog.sequences(t), k.catalog.references(t, 0))...)
	}
	k.step.locks(AccessExclusive, k.catalog.ancestors(r)...)
	k.step.locks(AccessExclusive, k.cascadedTables(n.Behavior, r, r)...)
}

// cascadedTables returns the tables, except those in but, whose foreign keys reference r and which CASCADE therefore
// affects.
func (k *classifier) cascadedTables(b pg.DropBehavior, r *Relation, but ...*Relation) []*Relation {
	return where(k.catalog.referring(r, 0), func(o *Relation) bool {
		return !slices.Contains(but, o) && k.step.cascades(b, "a foreign key of "+o.Name+" refers to "+r.Name)
	})
}
