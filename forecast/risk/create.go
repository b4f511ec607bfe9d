package risk

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// createTable locks the tables that its foreign keys refer to, and the parent of a new partition.
func (k *classifier) createTable(n *pg.CreateStmt) {
	if r := k.catalog.named(n.Relation); r != nil && n.Relation.Relpersistence != "t" {
		if n.IfNotExists {
			k.step.note(r.Name + " exists already: nothing is done")
			return
		}
		k.step.Fails = r.Name + " exists already"
	}

	for _, p := range n.InhRelations {
		parent := k.rel(p.GetRangeVar(), false)
		switch {
		case parent == nil:
		case n.Partbound == nil:
			k.step.locks(ShareUpdateExclusive, parent)
		default:
			k.step.locks(AccessExclusive, parent)
			newPartition(k.catalog, k.step, parent, n.Partbound)
			if parent.Default == 0 {
				k.saferPartition(n, parent, p.GetRangeVar())
			}
		}
	}

	pgquery.Each(n, func(m any) {
		switch m := m.(type) {
		case *pg.Constraint:
			if key(m.Pktable) != key(n.Relation) {
				k.step.locks(ShareRowExclusive, k.catalog.partitions(k.catalog.named(m.Pktable))...)
			}
		case *pg.TableLikeClause:
			k.step.locks(AccessShare, k.catalog.named(m.Relation))
		}
	})
	k.made[key(n.Relation)] = true
}

// saferPartition creates the table first and then attaches it, which takes a weaker lock on the parent.
func (k *classifier) saferPartition(n *pg.CreateStmt, above *Relation, parent *pg.RangeVar) {
	if slices.ContainsFunc(n.TableElts, func(e *pg.Node) bool { return e.GetColumnDef() != nil }) {
		return // column options cannot be combined with LIKE
	}
	const all = 0x7fffffff // INCLUDING ALL
	like := &pg.TableLikeClause{Relation: parent, Options: all}
	table := k.st.changed(func(n *pg.Node) {
		s := n.GetCreateStmt()
		s.InhRelations, s.Partbound = nil, nil
		s.TableElts = append([]*pg.Node{{Node: &pg.Node_TableLikeClause{TableLikeClause: like}}}, s.TableElts...)
	})

	attached := deparsed(&pg.Node{Node: &pg.Node_AlterTableStmt{AlterTableStmt: &pg.AlterTableStmt{Relation: parent,
		Objtype: pg.ObjectType_OBJECT_TABLE, Cmds: []*pg.Node{{Node: &pg.Node_AlterTableCmd{AlterTableCmd: &pg.AlterTableCmd{
			Subtype: pg.AlterTableType_AT_AttachPartition, Behavior: pg.DropBehavior_DROP_RESTRICT,
			Def: &pg.Node{Node: &pg.Node_PartitionCmd{PartitionCmd: &pg.PartitionCmd{Name: n.Relation, Bound: n.Partbound}}},
		}}}}}}})
	if table == nil || attached == nil {
		return
	}
	if slices.ContainsFunc(above.Sequences, func(s Sequence) bool { return s.Identity }) { // a partition uses its parent's identity
		table[0] = strings.Replace(table[0], "INCLUDING ALL", "INCLUDING ALL EXCLUDING IDENTITY", 1)
	}
	k.step.suggest(table[0], attached[0])
}

// createView locks the view that it replaces.
func (k *classifier) createView(n *pg.ViewStmt) {
	if r := k.catalog.named(n.View); r != nil {
		if !n.Replace {
			k.step.Fails = r.Name + " exists already"
		}
		k.step.locks(AccessExclusive, r)
	}
	k.step.locks(AccessShare, k.catalog.mentioned(n.Query)...)
	k.made[key(n.View)] = true
}

// createTrigger blocks writes only while it changes the catalog.
func (k *classifier) createTrigger(n *pg.CreateTrigStmt) {
	if r := k.rel(n.Relation, false); r != nil {
		k.step.locks(ShareRowExclusive, k.catalog.tree(r, r.Kind != kindPartitionedTable || !n.Row)...)
		k.step.locks(AccessShare, k.catalog.named(n.Constrrel))
	}
}
