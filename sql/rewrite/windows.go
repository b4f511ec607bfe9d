package rewrite

import (
	"math"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/types"
)

// windowFunctions maps the non-aggregate window functions to their result types; 0 means the argument's type.
var windowFunctions = map[string]uint32{"row_number": types.Int8, "rank": types.Int8, "dense_rank": types.Int8,
	"percent_rank": types.Float8, "cume_dist": types.Float8, "ntile": types.Int4, "lag": 0, "lead": 0, "first_value": 0,
	"last_value": 0, "nth_value": 0}

// The bits of frameOptions, from PostgreSQL's parsenodes.h. The bound bits are for the start; shift left by one for the
// end.
const (
	frameNonDefault         = 0x00001
	frameRange              = 0x00002
	frameGroups             = 0x00008
	boundUnboundedPreceding = 0x00020
	boundUnboundedFollowing = 0x00080
	boundCurrent            = 0x00200
	boundPreceding          = 0x00800
	boundFollowing          = 0x02000
	frameExclusion          = 0x38000
	frameOffsets            = (boundPreceding | boundFollowing) * 3 // of either end
)

// over prints a window's full definition, resolving names from the WINDOW clause.
func (e *expressions) over(s *scope, w *pg.WindowDef) string {
	if d := s.windows[w.Name]; d != nil && w.Refname == "" && len(w.PartitionClause)+len(w.OrderClause) == 0 {
		w = d
	}
	partition, order := w.PartitionClause, w.OrderClause
	if w.Refname != "" {
		base := s.windows[w.Refname]
		refuseIf(base == nil, w.Location, "window \"%s\" cannot be found in the shadow", w.Refname)
		refuseIf(base.Refname != "", w.Location, "windows of windows are not supported by the shadow")
		partition = base.PartitionClause
		if len(order) == 0 {
			order = base.OrderClause
		}
	}

	text := ""
	if len(partition) > 0 {
		var keys []string
		for i, v := range e.list(s, partition) {
			e.convert.checkGroupable(v)
			// Keep the keys distinct even if a join makes them equal: DuckDB 1.5.6 confuses (a, a) with another
			// window's (a, b).
			v.sql = strings.Repeat("least(", i) + v.sql + strings.Repeat(")", i) // see hideFromOptimizer
			e.convert.spend(v.sql)
			keys = append(keys, v.sql)
		}
		text = "PARTITION BY " + strings.Join(keys, ", ")
	}
	text += e.orderBy(s, order, nil, false)

	// DuckDB's first_value would ignore the frame.
	unsupportedIf(text == "" && w.FrameOptions&frameNonDefault != 0 && w.FrameOptions&boundUnboundedPreceding == 0,
		w.Location, "a moving frame without an order")
	return " OVER (" + strings.TrimSpace(text+e.frame(w)) + ")"
}

func (e *expressions) frame(w *pg.WindowDef) string {
	o := w.FrameOptions
	if o&frameNonDefault == 0 {
		return ""
	}
	if o&(frameGroups|frameExclusion) != 0 || o&frameRange != 0 && o&frameOffsets != 0 {
		unsupported(w.Location, "this window frame")
	}
	unit := " ROWS"
	if o&frameRange != 0 {
		unit = " RANGE"
	}
	start, first := e.bound(o, w.StartOffset)
	end, last := e.bound(o>>1, w.EndOffset)
	// DuckDB 1.5.6 computes a negative row count for such a frame.
	unsupportedIf(first > last, w.Location, "a window frame that ends before it begins")
	return unit + " BETWEEN " + start + " AND " + end
}

// bound returns one end of a frame and its offset from the current row.
func (e *expressions) bound(options int32, offset *pg.Node) (string, int64) {
	word, sign := " FOLLOWING", int64(1)
	switch {
	case options&boundUnboundedFollowing != 0:
		return "UNBOUNDED FOLLOWING", math.MaxInt64
	case options&boundCurrent != 0:
		return "CURRENT ROW", 0
	case options&boundPreceding != 0:
		word, sign = " PRECEDING", -1
	case options&boundFollowing == 0:
		return "UNBOUNDED PRECEDING", math.MinInt64
	}
	i, ok := e.convert.constants.wholeNumber(offset)
	unsupportedIf(!ok || i < 0 || i > math.MaxInt32, location(offset), "this window frame")
	return strconv.FormatInt(i, 10) + word, sign * i
}

func (e *expressions) windowCall(s *scope, n *pg.FuncCall, name string) value {
	over := e.over(s, n.Over)
	oid, ok := windowFunctions[name]
	unsupportedIf(!ok || n.AggFilter != nil, n.Location, "window function %s", name)
	args := e.list(s, n.Args)
	if name == "nth_value" && len(args) == 2 {
		place, _ := e.convert.constants.wholeNumber(n.Args[1])
		unsupportedIf(place < 1, n.Location, "this form of nth_value")
	}

	// PostgreSQL uses the first row's argument, whereas DuckDB uses each row's.
	unsupportedIf(name == "ntile" && !args[0].konst, n.Location, "this form of ntile")
	if len(args) > 0 {
		args[0] = e.convert.settled(args[:1])
	}
	if len(args) > 2 { // the third argument is the default value
		args[0], args[2] = e.convert.unify(args[0], args[2], n.Location)
	}

	text := call(name, texts(args)...) + over
	switch {
	case oid == 0:
		v := args[0]
		v.sql, v.konst = text, false
		return v
	case oid == types.Int4:
		text = cast(text, "INTEGER")
	}
	return of(oid, text)
}
