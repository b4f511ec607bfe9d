package rewrite

import (
	"regexp"
	"strconv"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

var truncUnits = set("microseconds milliseconds second minute hour day week month quarter year")

// dateTrunc keeps the type, except that a date becomes a timestamptz.
func dateTrunc(c *converter, args []value, at int32) value {
	unit := strings.ToLower(args[0].text("the unit"))
	unsupportedIf(!truncUnits[unit], at, "date_trunc to %s", unit)
	v := args[1]
	unsupportedIf(!isDateTime(v.oid), at, "date_trunc of this type")
	if v.oid != types.Timestamp {
		v = c.explicit(v, types.TimestampTZ)
		c.checkZone("", at)
	}

	// DuckDB ignores that a local hour can occur twice.
	if v.oid == types.TimestampTZ && (unit == "hour" || unit == "minute") && !c.in.UTC {
		local := "CAST(x AS TIMESTAMP)"
		return of(v.oid, let(v.sql,
			"CASE WHEN isfinite(x) THEN make_timestamptz(epoch_us(x) - (epoch_us("+local+") - epoch_us("+
				call("date_trunc", quote.Standard(unit), local)+"))) ELSE x END"))
	}

	trunc := func(text string) string { return call("date_trunc", quote.Standard(unit), text) }
	duck := types.Of(v.oid, -1).DuckDB
	cut := cast(trunc(v.sql), duck)
	if v.oid == types.TimestampTZ && (c.in.UTC || !strings.Contains(unit, "second")) {
		// DuckDB's version starts a quarter at 1:00 if the first day of its second month has no midnight.
		cut = c.instant(trunc(c.local(v.sql)))
	}
	// greatest hides the call: DuckDB mishandles NULL when it compares date_trunc with a constant.
	return of(v.oid, call("greatest", cut, cast("NULL", duck)))
}

var (
	wholeFields    = set("year month day hour minute dow isodow doy week quarter isoyear")
	intervalFields = set("year month day hour minute second epoch")
)

// extract returns numeric with PostgreSQL's scale: six digits for seconds and epoch, and none for other fields.
func extract(c *converter, args []value, at int32) value {
	field := strings.ToLower(args[0].text("the field"))
	v := args[1]
	clock := field == "hour" || field == "minute"
	if v.oid == types.Interval && !intervalFields[field] || v.oid == types.Date && clock ||
		v.oid == types.Time && !clock && field != "second" ||
		!isDateTime(v.oid) && v.oid != types.Interval && v.oid != types.Time {
		unsupported(at, "extract of %s from %s", field, v.typeName())
	}
	if v.oid == types.TimestampTZ && field != "epoch" { // DuckDB would ignore the era of the year
		v = c.explicit(v, types.Timestamp)
	}

	part := call("date_part", quote.Standard(field), v.sql)
	switch {
	case v.oid != types.Interval && (field == "year" || field == "isoyear"): // there is no year 0
		return finiteOnly(v, inDecimal(part+" - CASE WHEN "+part+" <= 0 THEN 1 ELSE 0 END", 38, 0))
	case wholeFields[field]:
		return finiteOnly(v, inDecimal(part, 38, 0))
	case field == "second" && v.oid != types.Date:
		return finiteOnly(v, micros(call("date_part", "'microseconds'", v.sql)))
	case field == "epoch" && v.oid == types.Date:
		return finiteOnly(v, inDecimal("epoch_us("+v.sql+") // 1000000", 38, 0))
	case field == "epoch" && v.validOrigin().micros != "":
		return micros(v.validOrigin().micros)
	case field == "epoch" && v.oid == types.Interval:
		return micros(let(v.sql, "(1461 * year(x) + 120 * month(x) + 4 * day(x)) * 21600000000 + "+clockOf("x")))
	case field == "epoch":
		return finiteOnly(v, micros("epoch_us("+v.sql+")"))
	}
	return unsupported(at, "extract of %s", field)
}

func isFinite(_ *converter, args []value, at int32) value {
	unsupportedIf(!isDateTime(args[0].oid), at, "isfinite of this type")
	return of(types.Bool, call("isfinite", args[0].sql))
}

// finiteOnly makes a field of an infinite timestamp fall back to PostgreSQL.
func finiteOnly(at, field value) value {
	if isDateTime(at.oid) {
		field.sql = "CASE WHEN isinf(" + at.sql + ") THEN " +
			fail("0A000", "fields of infinite timestamps are not supported by the shadow") + " ELSE " + field.sql + " END"
	}
	return field
}

// micros converts microseconds to seconds with scale 6.
func micros(v string) value {
	return fixed("("+cast(v, "DECIMAL(31,0)")+" * CAST('0.000001' AS DECIMAL(7,6)))", 38, 6)
}

func datePart(c *converter, args []value, at int32) value {
	if args[1].oid == types.Date {
		args[1] = c.explicit(args[1], types.Timestamp)
	}
	v := extract(c, args, at)
	return of(types.Float8, float(v, "DOUBLE"))
}

// timezone translates AT TIME ZONE between timestamp and timestamptz.
func timezone(c *converter, args []value, at int32) value {
	unsupportedIf(args[0].oid == types.Interval, at, "AT TIME ZONE with an interval")
	zone := args[0].text("the time zone")
	// A single word may be an abbreviation, which has a fixed offset.
	if !strings.Contains(zone, "/") && zone != "UTC" || strings.ContainsAny(zone, "+-<>0123456789") {
		unsupported(at, "this time zone")
	}
	c.checkZone(zone, at)
	oid, ok := map[uint32]uint32{types.Timestamp: types.TimestampTZ, types.TimestampTZ: types.Timestamp}[args[1].oid]
	unsupportedIf(!ok, at, "AT TIME ZONE of this type")
	if zone == "UTC" {
		return of(oid, inUTC(args[1].sql, oid))
	}
	return of(oid, call("timezone", quote.Standard(zone), args[1].sql))
}

func toTimestamp(c *converter, args []value, at int32) value {
	unsupportedIf(!isNumber(args[0].oid), at, "to_timestamp of this type")
	// The cast rounds half to even, as PostgreSQL does.
	since2000 := cast("("+c.explicit(args[0], types.Float8).sql+" - 946684800) * 1000000", "BIGINT")
	return of(types.TimestampTZ, call("make_timestamptz", since2000+" + 946684800000000"))
}

// charTokens maps to_char patterns to strftime's.
var charTokens = map[string]string{"YYYY": "%Y", "HH24": "%H", "HH12": "%I", "IYYY": "%G", "FMMonth": "%B",
	"FMDay": "%A", "Mon": "%b", "DDD": "%j", "MM": "%m", "DD": "%d", "HH": "%I", "MI": "%M", "SS": "%S", "US": "%f",
	"MS": "%g", "YY": "%y", "Dy": "%a", "AM": "%p", "PM": "%p", "IW": "%V"}

// charToken matches those patterns, longest first, and literal text.
var charToken = regexp.MustCompile(`YYYY|HH24|HH12|IYYY|FMMonth|FMDay|Mon|DDD|MM|DD|HH|MI|SS|US|MS|YY|Dy|AM|PM|IW|` +
	`[ /.:,;_-]|"[^"\\]*"`)

// toChar supports the common patterns and rejects all others.
func toChar(c *converter, args []value, at int32) value {
	unsupportedIf(!isDateTime(args[0].oid), at, "to_char of this type")
	format := args[1].text("the format")
	if charToken.ReplaceAllString(format, "") != "" || strings.Contains(format, "SSSS") { // seconds since midnight
		unsupported(at, "this format of to_char")
	}
	format = charToken.ReplaceAllStringFunc(format, func(token string) string {
		if duck, ok := charTokens[token]; ok {
			return duck
		}
		return strings.ReplaceAll(strings.Trim(token, `"`), "%", "%%")
	})
	local := c.explicit(args[0], types.Timestamp).sql
	return of(types.Text, "CASE WHEN date_part('year', "+local+") BETWEEN 1 AND 9999 THEN "+
		call("strftime", local, quote.Standard(format))+" WHEN isfinite("+local+") THEN "+
		fail("0A000", "to_char of this year is not supported by the shadow")+" END")
}

// timeOperator translates arithmetic on dates, times and intervals.
func (c *converter) timeOperator(op string, l, r value, at int32) value {
	plain := "(" + l.sql + " " + op + " " + r.sql + ")"
	additive := op == "+" || op == "-"
	switch {
	case l.oid == types.Date && r.oid == types.Date && op == "-":
		return of(types.Int4, finite(cast(plain, "INTEGER"), l, r))
	case l.oid == types.Date && (r.oid == types.Int4 || r.oid == types.Int2) && additive:
		return of(types.Date, "("+l.sql+" "+op+" "+cast(r.sql, "INTEGER")+")")
	case r.oid == types.Date && l.oid == types.Int4 && op == "+":
		return of(types.Date, "("+r.sql+" + "+l.sql+")")
	case (l.oid == types.Date || l.oid == types.Timestamp) && r.oid == types.Interval && additive:
		return of(types.Timestamp, c.addInterval(op, of(types.Timestamp, cast(l.sql, "TIMESTAMP")), r))
	case l.oid == types.TimestampTZ && r.oid == types.Interval && additive:
		c.checkZone("", at)
		return of(types.TimestampTZ, c.addInterval(op, l, r))
	case l.oid == types.Interval && isDateTime(r.oid) && op == "+":
		return c.timeOperator(op, r, l, at)
	case isDateTime(l.oid) && isDateTime(r.oid) && op == "-":
		oid := laterDateTime(l.oid, r.oid)
		l, r = c.explicit(l, oid), c.explicit(r, oid)
		return elapsed(finite("epoch_us("+l.sql+") - epoch_us("+r.sql+")", l, r))
	case l.oid == types.Interval && r.oid == types.Interval && additive && !l.konst && !r.konst: // see addInterval
		return of(types.Interval, plain)
	case l.oid == types.Interval && isInt(r.oid) && op == "*":
		return multiple(l, r)
	case r.oid == types.Interval && isInt(l.oid) && op == "*":
		return multiple(r, l)
	}
	return refuse(at, noOperator, op, l.typeName(), r.typeName())
}

// finite makes differences of infinities fall back to PostgreSQL, whose versions disagree about them.
func finite(difference string, l, r value) string {
	return "CASE WHEN isinf(" + l.sql + ") OR isinf(" + r.sql + ") THEN " +
		fail("0A000", "infinite timestamps cannot be subtracted in the shadow") + " ELSE " + difference + " END"
}

// addInterval adds an interval's months, then days, then time, as PostgreSQL does regardless of their signs; months and
// days use local time. Each part of a constant uses a different operator form, because DuckDB would merge t + '1 month'
// and t + '30 days' into one expression.
func (c *converter) addInterval(op string, l, r value) string {
	parts := constantInterval.FindStringSubmatch(r.sql)
	switch {
	case parts == nil && l.oid == types.TimestampTZ:
		text := let("{t: "+l.sql+", i: "+r.sql+"}",
			"{t: x.t, m: "+cast(monthsOf("x.i"), "INTEGER")+", d: CAST(day(x.i) AS INTEGER), us: "+clockOf("x.i")+"}")
		text = let(text, "{t: CASE WHEN x.m = 0 THEN x.t ELSE "+
			c.addInLocalTime("x.t", op+" to_months(x.m)")+" END, d: x.d, us: x.us}")
		return let(text, "CASE WHEN x.d = 0 THEN x.t ELSE "+
			c.addInLocalTime("x.t", op+" to_days(x.d)")+" END "+op+" to_microseconds(x.us)")
	case parts == nil:
		return "(" + l.sql + " " + op + " " + r.sql + ")"
	}

	part := func(i, sign int) string {
		n, _ := strconv.Atoi(parts[i]) // the pattern matches only digits
		if op == "-" {
			sign = -sign
		}
		return strconv.Itoa(sign * n)
	}

	add := func(text, what string) string { return "(" + text + " " + what + ")" }
	if l.oid == types.TimestampTZ {
		add = c.addInLocalTime
	}

	text := l.sql
	if parts[1] != "0" {
		text = add(text, "+ to_months("+part(1, 1)+")")
	}
	if parts[2] != "0" {
		text = add(text, "- to_days("+part(2, -1)+")")
	}
	if parts[3] != "0" {
		text = "(to_microseconds(" + part(3, 1) + ") + " + text + ")"
	}
	return text
}

// addInLocalTime adds in local time and resolves an ambiguous hour to the later one, as PostgreSQL does. DuckDB's
// addition picks the earlier one when the clock is set back at midnight.
func (c *converter) addInLocalTime(text, what string) string {
	return c.instant(c.local(text) + " " + what)
}

// local casts a timestamptz to a timestamp.
func (c *converter) local(text string) string {
	if c.in.UTC {
		return inUTC(text, types.Timestamp)
	}
	return cast(text, "TIMESTAMP")
}

// instant casts a timestamp to a timestamptz.
func (c *converter) instant(text string) string {
	if c.in.UTC {
		return inUTC(cast(text, "TIMESTAMP"), types.TimestampTZ)
	}
	return cast(text, "TIMESTAMPTZ")
}

// inUTC converts between timestamp and timestamptz with a shadow function that needs no calendar.
func inUTC(text string, to uint32) string {
	return call("utc_"+strings.ToLower(types.Of(to, -1).DuckDB), text)
}

// constantInterval matches an interval constant as printed by literal.
var constantInterval = regexp.MustCompile(`^\(to_months\((-?\d+)\) \+ to_days\((-?\d+)\) \+ to_microseconds\((-?\d+)\)\)$`)
