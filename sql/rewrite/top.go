package rewrite

import (
	"fmt"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// This file translates LIMIT and top-N queries.

// limit prints LIMIT and OFFSET, which must be constant.
func (t *translator) limit(n *pg.SelectStmt) string {
	unsupportedIf(n.LimitOption == pg.LimitOption_LIMIT_OPTION_WITH_TIES, 0, "FETCH WITH TIES")
	if hasBarrier(n) && !t.mayFail() {
		return ""
	}
	return t.count("LIMIT", "2201W", n.LimitCount) + t.count("OFFSET", "2201X", n.LimitOffset)
}

// count prints one of these clauses, unless it is absent or NULL. code is the SQLSTATE for a negative count.
func (t *translator) count(word, code string, n *pg.Node) string {
	count, ok := t.convert.constants.wholeNumber(n)
	if count < 0 {
		raise(code, word+" must not be negative")
	}
	if !ok {
		return ""
	}
	return " " + word + " " + strconv.FormatInt(count, 10)
}

// top reports whether DuckDB may apply its top-N optimization to a SELECT.
func (t *translator) top(n *pg.SelectStmt) bool {
	return len(n.SortClause) > 0 && len(n.GroupClause) == 0 && t.limited()
}

// where prints the WHERE clause for a possibly empty condition. For an unfiltered ORDER BY ... LIMIT, DuckDB 1.5.6
// skips row groups by min/max statistics that include deleted rows, and returns wrong rows. An opaque always-true
// condition prevents that, while DuckDB still scans the most promising groups first.
func (t *translator) where(n *pg.SelectStmt, condition string) string {
	if t.top(n) {
		condition = strings.TrimPrefix(condition+" AND random() < 2", " AND ")
	}
	if condition == "" {
		return ""
	}
	return " WHERE " + condition
}

func hasLimit(stmt *pg.SelectStmt) bool {
	return anywhere(stmt, func(n *pg.SelectStmt) bool { return n.LimitCount != nil || n.LimitOffset != nil })
}

// page applies LIMIT before the select list's subqueries, which DuckDB would otherwise evaluate for all rows.
func (t *translator) page(n *pg.SelectStmt, order string) string {
	if n.LimitCount == nil || strings.Contains(order, " OVER (") || strings.Contains(order, "(SELECT ") {
		return ""
	}
	count, limited := t.convert.constants.wholeNumber(n.LimitCount)
	offset, _ := t.convert.constants.wholeNumber(n.LimitOffset)
	if !limited || max(count, offset) > maxPage {
		return ""
	}
	return fmt.Sprintf(" QUALIFY row_number() OVER (%s) <= %d", strings.TrimSpace(order), count+offset)
}

// maxPage is the largest LIMIT or OFFSET for which page pays off.
const maxPage = 100_000
