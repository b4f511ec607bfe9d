package rewrite

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/types"
)

const tableOID = "tableoid"

// ProvideTableOID provides the system column tableoid. It may add entries to relations.
func (q *Query) ProvideTableOID(relations map[string]*Relation) {
	if namesTableOID(q.stmt, "") {
		q.inlineTableOIDs(relations)
	}
	if namesTableOID(q.stmt, "") {
		q.readTableOIDs(relations)
	}
}

// namesTableOID reports whether a tree may refer to the tableoid of a table; "" stands for any table.
func namesTableOID(tree proto.Message, table string) bool {
	return anywhere(tree, func(n *pg.ColumnRef) bool {
		of, name := dotted(n)
		return name == tableOID && (table == "" || of == "" || of == table)
	})
}

// readTableOIDs gives tables an ordinary column tableoid, which the shadow fills for each partition or child table.
// Stars are expanded so that they exclude it. The statement is left unchanged if the column would be visible elsewhere.
func (q *Query) readTableOIDs(relations map[string]*Relation) {
	stmt := proto.CloneOf(q.stmt)
	captured, extended, expanded := map[*pg.RangeVar]*Relation{}, map[*pg.RangeVar]*Relation{}, true
	tables(stmt, nil, func(rv *pg.RangeVar) { captured[rv] = relations[nameOf(rv).Key()] })
	called := calledOn(stmt, captured)
	pgquery.Each(stmt, func(sel *pg.SelectStmt) {
		items, plain := fromItems(sel.FromClause)
		for _, item := range items {
			rv := item.GetRangeVar()
			if rel := captured[rv]; rel != nil && rel.Schema != "foreshadow" && namesTableOID(sel, visibleName(rv)) {
				extended[rv] = rel
				expanded = expanded && plain && !called[rv] && expandStars(sel, items, rv, rel)
			}
		}
	})

	if !expanded {
		return
	}
	for rv, rel := range extended {
		rv.Alias = cmp.Or(rv.Alias, &pg.Alias{Aliasname: rv.Relname})
		with := *rel
		with.Columns = append(slices.Clip(rel.Columns), Column{Name: tableOID, OID: types.OID, TypMod: -1})
		rv.Relname += "\x00" + tableOID // no other relation can have this name
		relations[nameOf(rv).Key()] = &with
	}
	q.stmt, q.tableOIDs = stmt, true
}

// fromItems lists the items of FROM below its joins. plain is false if a join merges or renames columns.
func fromItems(from []*pg.Node) (items []*pg.Node, plain bool) {
	plain = true
	for _, item := range from {
		j := item.GetJoinExpr()
		if j == nil {
			items = append(items, item)
			continue
		}
		below, ok := fromItems([]*pg.Node{j.Larg, j.Rarg})
		items, plain = append(items, below...), plain && ok && !j.IsNatural && j.Alias == nil && j.UsingClause == nil
	}
	return items, plain
}

// itemName returns the visible name of an item of FROM, or "" if that is not evident.
func itemName(item *pg.Node) string {
	return cmp.Or(item.GetRangeVar().GetAlias().GetAliasname(), item.GetRangeVar().GetRelname(),
		item.GetRangeSubselect().GetAlias().GetAliasname(), item.GetRangeFunction().GetAlias().GetAliasname())
}

// expandStars replaces the stars in a select list with a table's columns, and reports whether no other reference to the
// whole row remains.
func expandStars(sel *pg.SelectStmt, items []*pg.Node, rv *pg.RangeVar, rel *Relation) bool {
	var values []*pg.Node
	table, ok := visibleName(rv), true
	add := func(of string) {
		ok = ok && of != ""
		if of != table {
			values = append(values, pg.MakeResTargetNodeWithVal(
				pg.MakeColumnRefNode([]*pg.Node{pg.MakeStrNode(of), pg.MakeAStarNode()}, -1), -1))
			return
		}
		for i, c := range rel.Columns {
			values = append(values, pg.MakeResTargetNodeWithVal(pgquery.ColumnRef(table, columnName(rv, i, c)), -1))
		}
	}

	for _, target := range sel.TargetList {
		switch ref := target.GetResTarget().Val.GetColumnRef(); {
		case ref == nil || pgquery.Last(ref.Fields) != "":
			values = append(values, target)
		case len(ref.Fields) > 1:
			add(pgquery.Last(ref.Fields[:len(ref.Fields)-1]))
		default:
			for _, item := range items {
				add(itemName(item))
			}
		}
	}

	sel.TargetList = values
	return ok && !anywhere(sel, func(n *pg.ColumnRef) bool {
		of, name := dotted(n)
		return of == table && name == "" || of == "" && name == table
	})
}

// inlineTableOIDs replaces tableoid with a constant where possible. It skips outer joins, which can make it NULL, and
// tables with partitions or children.
func (q *Query) inlineTableOIDs(relations map[string]*Relation) {
	pgquery.Each(q.stmt, func(sel *pg.SelectStmt) {
		from := map[string]*Relation{}
		if !joined(sel.FromClause, relations, from) {
			return
		}
		if len(from) == 1 { // unqualified names belong to the only table
			from[""] = slices.Collect(maps.Values(from))[0]
		}
		for _, item := range sel.TargetList {
			if t := item.GetResTarget(); t.GetName() == "" && pgquery.Last(pgquery.Uncast(t.GetVal()).GetColumnRef().GetFields()) == "tableoid" {
				t.Name = "tableoid"
			}
		}

		pgquery.Walk(sel, func(below proto.Message) bool {
			n, _ := below.(*pg.Node)
			if f := n.GetColumnRef().GetFields(); len(f) <= 2 && pgquery.Last(f) == "tableoid" {
				if rel := from[pgquery.Last(f[:len(f)-1])]; rel != nil {
					n.Node = parseUnlocated(fmt.Sprintf("'%d'::pg_catalog.oid", rel.OID)).Node
				}
			}
			return n.GetSelectStmt() == nil // subqueries have their own tables
		})
	})
}

// OmitCTID replaces ctid with NULL in a simple select list, and reports whether it did. Clients select ctid when they
// browse a table without a primary key. Elsewhere the result would depend on its value.
func (q *Query) OmitCTID() (omitted bool) {
	sel := q.stmt.GetSelectStmt()
	if len(sel.GetFromClause()) != 1 || sel.FromClause[0].GetRangeVar() == nil || sel.WithClause != nil ||
		len(sel.DistinctClause)+len(sel.GroupClause) > 0 {
		return false
	}
	for _, item := range sel.TargetList {
		t := item.GetResTarget()
		if pgquery.Last(t.GetVal().GetColumnRef().GetFields()) == "ctid" {
			t.Name, t.Val, omitted = cmp.Or(t.Name, "ctid"), parseUnlocated("NULL::pg_catalog.tid"), true
		}
	}
	return omitted
}

// joined collects the tables of FROM by visible name. It returns false if FROM contains anything but plain tables and
// inner joins.
func joined(items []*pg.Node, relations map[string]*Relation, from map[string]*Relation) bool {
	for _, item := range items {
		if j := item.GetJoinExpr(); j != nil {
			if j.Jointype != pg.JoinType_JOIN_INNER || j.Alias != nil || !joined([]*pg.Node{j.Larg, j.Rarg}, relations, from) {
				return false
			}
			continue
		}
		rv := item.GetRangeVar()
		rel := relations[nameOf(rv).Key()]
		if rv == nil || rel == nil || rel.Parent || rel.Schema == "foreshadow" || from[visibleName(rv)] != nil {
			return false
		}
		from[visibleName(rv)] = rel
	}
	return true
}

// parseUnlocated parses an expression and clears its locations.
func parseUnlocated(sql string) *pg.Node {
	stmt := parse("SELECT " + sql)
	relocate(stmt, func(int32) int32 { return -1 })
	return stmt.GetSelectStmt().TargetList[0].GetResTarget().Val
}
