package findings

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/online"
	"foreshadow/sql/statement"
)

// usedTable is a relation of a statement, with the most selective column of its conditions, if any is selective.
type usedTable struct {
	Object, Name                string
	Rows, Dead, Pages, RowsRead float64 // RowsRead counts sequential scans only
	CachePages                  float64 // effective_cache_size
	Column, Function, Index     string  // Function is applied to Column, and Index begins with the result
	Distinct                    float64
}

// isScannedBy allows for calls from when the table was smaller.
func (t usedTable) isScannedBy(s *busyStatement) bool {
	calls := s.Calls
	if len(s.Days) > 0 { // the plan may have changed
		calls = min(calls, s.Rate*day.Seconds())
	}
	return t.Pages >= manyBlocks && s.Blocks >= t.Pages/4 && t.RowsRead >= calls*t.Rows/4
}

// NewIndex describes the index for the search.
func (t usedTable) NewIndex() online.Build {
	if t.Function != "" {
		return newIndex(t.Name, "("+t.Function+"("+t.Column+"))", false)
	}
	return newIndex(t.Name, "("+t.Column+")", false)
}

func (t usedTable) hasProposedIndex() bool { return strings.HasSuffix(t.Index, t.NewIndex().Index) }

// Any client can put a text into pg_stat_statements, and an index runs its expression as the table's owner. A fix
// therefore repeats only these functions.
var indexableFunction = regexp.MustCompile(`(?i)^(lower|upper|md5|btrim)\(([\w"]+\.)*(\w+|"[^"]+")(::text)?\)$`)

const otherFunction = "other"

// comparedExpression also finds the calls that Parameter.Expression omits, as in lower(name) = lower($1).
func (s *busyStatement) comparedExpression(p statement.Parameter) string {
	call := regexp.MustCompile(`(?i)(\w+\([^()]*\b` + regexp.QuoteMeta(strings.ToValidUTF8(p.Column, "")) + `\b[^()]*\))\s*[=<>]`)
	if match := call.FindStringSubmatch(s.Text); match != nil && p.Expression == "" {
		return match[1]
	}
	return p.Expression
}

// searchKeys returns the searched columns of a relation, and the function that is applied to each, or "".
func (s *busyStatement) searchKeys(relation int) (columns, functions []string) {
	for _, p := range s.parsed.Parameters {
		if !searches(p, relation) {
			continue
		}
		hasOperand := slices.ContainsFunc(s.parsed.Parameters, func(o statement.Parameter) bool {
			return o.Place == statement.Part && o.Column == p.Column
		})
		function, expression := "", s.comparedExpression(p)
		if match := indexableFunction.FindStringSubmatch(expression); match != nil {
			function = strings.ToLower(match[1])
		} else if expression != "" || hasOperand {
			function = otherFunction
		}
		columns = append(columns, p.Column)
		functions = append(functions, function)
	}
	if len(columns) == 0 {
		columns = s.searchedColumns(relation)
		functions = make([]string, len(columns))
	}
	return columns, functions
}

// readMainTable returns the largest table that a statement scans, or else its largest relation. The counters alone give no
// cause for a statement on a view, a function or a partitioned table.
func readMainTable(ctx context.Context, f *finder, s *busyStatement) (usedTable, error) {
	best := usedTable{Object: "statement"}
	for i, r := range s.parsed.Relations {
		columns, functions := s.searchKeys(i)
		tables, err := query[usedTable](ctx, f.db, script("statement_tables"), r.Schema, r.Name, columns, functions)
		if err != nil {
			return best, err
		}
		for _, t := range tables {
			isBetter := t.Pages > best.Pages
			if t.isScannedBy(s) != best.isScannedBy(s) {
				isBetter = t.isScannedBy(s)
			}
			if isBetter || best.Name == "" {
				best = *t
			}
		}
	}
	return best, nil
}

// A cause names the template that explains a statement's cost and fixes it.
type cause string

const (
	missingIndex      cause = "missing_index"
	missingExpression cause = "missing_expression"
	wrongStatistics   cause = "wrong_statistics"
	oldCounters       cause = "old_counters"
	stuckRows         cause = "stuck_rows"
	manyRows          cause = "many_rows"
	littleReading     cause = "little_reading"
	unknownCause      cause = "unknown_cause"
)

func likelyCause(s *busyStatement, t usedTable) cause {
	scans := t.isScannedBy(s)
	isLookup := len(s.parsed.Relations) == 1 && t.Rows < t.Distinct*t.Pages/10 &&
		!slices.ContainsFunc(s.parsed.Parameters, func(p statement.Parameter) bool { return p.Place == statement.Range })
	switch {
	case s.isSlowWithoutReading():
		return littleReading
	case t.Pages <= 0 || s.Blocks < manyBlocks, !scans && len(s.parsed.Joins) > 0 && s.Blocks > t.Pages:
		return unknownCause
	case !scans && !s.parsed.Aggregate && s.Blocks >= manyBlocksPerRow*s.Rows:
		return stuckRows
	case !scans || t.Column == "" || s.Rows > t.Rows/100:
		return manyRows
	case t.Function == otherFunction:
		return missingExpression
	case t.Index == "":
		return missingIndex
	case t.hasProposedIndex(), len(s.Days) == 0 && isLookup: // the planner would use it
		return oldCounters
	}
	return wrongStatistics
}
