package rewrite

import (
	"fmt"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// This file translates LIMIT and top-N queries.

// limit prints LIMIT and OFFSET, which must be constant.
func (t *translator) limit(n *pg.SelectStmt) string {
	refuseIf(n.LimitOption == pg.LimitOption_LIMIT_OPTION_WITH_TIES, 0, "FETCH WITH TIES is not supported by the shadow")
	if hasBarrier(n) && !t.mayFail() {
		return ""
	}
	out := ""
	for _, part := range []struct {
		word, code string
		node       *pg.Node
	}{{"LIMIT", "2201W", n.LimitCount}, {"OFFSET", "2201X", n.LimitOffset}} {
		if part.node == nil {
			continue
		}
		count, ok := t.convert.constants.wholeNumber(part.node)
		if count < 0 {
			raise(part.code, part.word+" must not be negative")
		}
		if ok {
			out += " " + part.word + " " + strconv.FormatInt(count, 10)
		}
	}
	return out
}

// top reports whether DuckDB may apply its top-N optimization to a SELECT.
func (t *translator) top(n *pg.SelectStmt) bool {
	return len(n.SortClause) > 0 && len(n.GroupClause) == 0 && t.limited()
}

// where prints the WHERE clause for a possibly empty condition. For an unfiltered ORDER BY ... LIMIT, DuckDB 1.5.6
// skips row groups by min/max statistics that include deleted rows, and returns wrong rows. An opaque always-true
// condition prevents that, while DuckDB still scans the most promising groups first.
func (t *translator) where(n *pg.SelectStmt, condition string) string {
	var all []string
	if condition != "" {
		all = append(all, condition)
	}
	if t.top(n) {
		all = append(all, "random() < 2")
	}
	if len(all) == 0 {
		return ""
	}
	return " WHERE " + strings.Join(all, " AND ")
}

func hasLimit(n *pg.SelectStmt) (found bool) {
	pgquery.Walk(n, func(m proto.Message) bool {
		sel, _ := m.(*pg.SelectStmt)
		found = found || sel.GetLimitCount() != nil || sel.GetLimitOffset() != nil
		return !found
	})
	return found
}

// page applies LIMIT before the select list's subqueries, which DuckDB would otherwise evaluate for all rows.
func (t *translator) page(n *pg.SelectStmt, order string) string {
	if n.LimitCount == nil || strings.Contains(order, " OVER (") || strings.Contains(order, "(SELECT ") {
		return ""
	}
	var offset int64
	count, limited := t.convert.constants.wholeNumber(n.LimitCount)
	if n.LimitOffset != nil {
		offset, _ = t.convert.constants.wholeNumber(n.LimitOffset)
	}
	if !limited || max(count, offset) > maxPage {
		return ""
	}
	return fmt.Sprintf(" QUALIFY row_number() OVER (%s) <= %d", strings.TrimSpace(order), count+offset)
}

// maxPage is the largest LIMIT or OFFSET for which page pays off.
const maxPage = 100_000
