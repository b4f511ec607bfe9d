package rewrite

import (
	"fmt"

	"foreshadow/sql/types"
)

// PostgreSQL stores an interval's months, days and time separately. They are read with year(), day() and so on, because
// inside a lambda DuckDB would parse the first argument of date_part for every row.

func monthsOf(interval string) string {
	return fmt.Sprintf("(year(%[1]s) * 12 + month(%[1]s))", interval)
}

// clockOf returns an interval's time part in microseconds.
func clockOf(interval string) string {
	return fmt.Sprintf("(hour(%[1]s) * 3600000000 + minute(%[1]s) * 60000000 + microsecond(%[1]s))", interval)
}

// intervalKey is the sort key of interval x, with 30 days per month and 24 hours per day. It cannot overflow.
var intervalKey = "CAST(" + monthsOf("x") + " * 30 + day(x) AS HUGEINT) * 86400000000 + " + clockOf("x")

// intervalOf builds an interval from its parts. Doubles are rounded half to even.
func intervalOf(months, days, micros string) string {
	return fmt.Sprintf("to_months(%s) + to_days(%s) + to_microseconds(%s)", cast(months, "INTEGER"), cast(days, "INTEGER"),
		cast(micros, "BIGINT"))
}

// elapsed converts a difference in microseconds to an interval.
func elapsed(micros string) value {
	v := of(types.Interval, let(micros, "to_days(CAST(x // 86400000000 AS INTEGER)) + to_microseconds(x % 86400000000)"))
	v.origin = origin{sql: v.sql, micros: micros}
	return v
}

// multiple multiplies an interval by an integer. A constant is split into parts, because DuckDB would merge 1 month * n
// and 30 days * n into one expression.
func multiple(v, n value) value {
	times := cast(n.sql, "BIGINT")
	if parts := constantInterval.FindStringSubmatch(v.sql); parts != nil {
		return of(v.oid, let(times, intervalOf("x * "+parts[1], "x * "+parts[2], "x * "+parts[3])))
	}
	return of(v.oid, "("+v.sql+" * "+times+")")
}

// partSums sums each part of the intervals and counts them. An infinite interval has the maximum number of months.
func partSums(v value, run aggregateCall) string {
	refuseIf(v.konst, v.at, "constant intervals are not added up in the shadow") // see multiple
	months := let(v.sql, "CASE WHEN abs("+monthsOf("x")+") >= 2147483647 THEN "+
		fail("0A000", "infinite intervals cannot be added up in the shadow")+" ELSE "+monthsOf("x")+" END")
	return fmt.Sprintf("{m: %s, d: %s, us: %s, n: %s}", cast(run("sum", months), "INTEGER"),
		cast(run("sum", call("day", v.sql)), "INTEGER"), cast(run("sum", let(v.sql, clockOf("x"))), "BIGINT"), run("count", v.sql))
}

func sumIntervals(v value, run aggregateCall) value {
	return of(types.Interval, let(partSums(v, run), intervalOf("x.m", "x.d", "x.us")))
}

// averageInterval divides each part as a double. Fractional months carry into days and fractional days into the time,
// each rounded to a millionth.
func averageInterval(v value, run aggregateCall) value {
	millionths := func(of string) string { return cast("("+of+") * 1e6", "BIGINT") + " / 1e6" }
	text := let(partSums(v, run), "{m: x.m / x.n, d: x.d / x.n, us: x.us / x.n}")
	text = let(text, "{m: trunc(x.m), d: x.d, us: x.us, days: "+millionths("(x.m - trunc(x.m)) * 30")+"}")
	text = let(text, "{m: x.m, d: trunc(x.d) + trunc(x.days), us: x.us, s: "+
		millionths("(x.d - trunc(x.d) + x.days - trunc(x.days)) * 86400")+"}")
	return of(types.Interval, let(text, intervalOf("x.m", "x.d + trunc(x.s / 86400)",
		"x.us + (x.s - trunc(x.s / 86400) * 86400) * 1e6")))
}
