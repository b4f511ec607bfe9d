package rewrite

import (
	"fmt"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// What is printed for a SELECT of which only the top rows are wanted.

// limit prints LIMIT and OFFSET, which must be constant.
func (t *translator) limit(n *pg.SelectStmt) string {
	refuseIf(n.LimitOption == pg.LimitOption_LIMIT_OPTION_WITH_TIES, 0, "FETCH WITH TIES is not supported by the shadow")
	if barred(n) && !t.mayFail() {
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

// top says that DuckDB may read less for a SELECT, because only the first rows of its order are wanted.
func (t *translator) top(n *pg.SelectStmt) bool {
	return len(n.SortClause) > 0 && len(n.GroupClause) == 0 && t.limited()
}

// where is the WHERE clause of a SELECT with a condition, which may be empty. For ORDER BY ... LIMIT over a table without any
// condition, DuckDB 1.5.6 leaves out row groups by their least and greatest values, also those of rows that were deleted, and
// gives other rows. One that it cannot know to be true prevents that; it still begins with the most promising groups.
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

// hasLimit says that a query has a LIMIT or an OFFSET anywhere.
func hasLimit(n *pg.SelectStmt) (found bool) {
	visit(n, func(m proto.Message) bool {
		sel, _ := m.(*pg.SelectStmt)
		found = found || sel.GetLimitCount() != nil || sel.GetLimitOffset() != nil
		return !found
	})
	return found
}

// page leaves only the rows up to a LIMIT, before the subqueries of the select list are computed: DuckDB would do that for
// all rows first.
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

// maxPage bounds what page is worth it for.
const maxPage = 100_000
