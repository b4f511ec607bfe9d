package statement

import (
	"fmt"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// Search returns the same string for statements that ask for the same rows in the same order, and differ only in the
// columns that they return or store. It returns "" if that is unknown.
func (s Statement) Search() string {
	tree, err := pgquery.Parse(s.original)
	if err != nil || len(s.Relations) == 0 {
		return ""
	}

	pgquery.Each(tree, func(n *pg.SelectStmt) {
		n.TargetList = nil
		n.GroupClause = n.GroupClause[:min(1, len(n.GroupClause))] // some libraries group by all returned columns
		if n.ValuesLists != nil {
			n.ValuesLists = []*pg.Node{pg.MakeListNode([]*pg.Node{pg.MakeParamRefNode(1, 0)})}
		}
	})
	pgquery.Each(tree, func(n *pg.InsertStmt) {
		n.Cols = nil
		n.ReturningList = nil
	})
	pgquery.Each(tree, func(n *pg.UpdateStmt) {
		n.TargetList = []*pg.Node{pg.MakeResTargetNodeWithNameAndVal("any", pg.MakeParamRefNode(1, 0), 0)}
		n.ReturningList = nil
	})
	pgquery.Each(tree, func(n *pg.DeleteStmt) { n.ReturningList = nil })

	text, err := pgquery.Deparse(tree)
	if err != nil {
		return ""
	}
	fingerprint, err := pgquery.Fingerprint(text)
	if err != nil {
		return ""
	}
	return fmt.Sprint(fingerprint, s.Aggregate)
}
