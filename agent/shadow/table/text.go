package table

import (
	"fmt"
	"strings"
)

// asText returns SQL that casts a value to text, with timestamps in PostgreSQL's format.
func asText(col, typ string) string {
	zone := ""
	if typ == "TIMESTAMPTZ" {
		col, zone = "("+col+" AT TIME ZONE 'UTC')", "+00"
	}
	if !strings.HasPrefix(typ, "TIMESTAMP") {
		return col + "::VARCHAR"
	}
	return fmt.Sprintf("CASE WHEN isinf(%[1]s) THEN %[1]s::VARCHAR WHEN %[1]s::VARCHAR LIKE '%%(BC)%%' THEN "+
		"replace(%[1]s::VARCHAR, ' (BC)', '') || '%[2]s BC' ELSE %[1]s::VARCHAR || '%[2]s' END", col, zone)
}

// outText returns SQL for a text that inText converts back losslessly. Intervals are split into their three parts.
func outText(c, typ string) string {
	if typ == "INTERVAL" {
		return fmt.Sprintf("CASE WHEN %[1]s IS NOT NULL THEN concat_ws(' ', datepart('year', %[1]s) * 12 + "+
			"datepart('month', %[1]s), datepart('day', %[1]s), "+
			"datepart('hour', %[1]s)::BIGINT * 3600000000 + datepart('minute', %[1]s) * 60000000 + "+
			"datepart('microseconds', %[1]s)) END", c)
	}
	return c + "::VARCHAR"
}

func inText(c, typ string) string {
	if typ == "INTERVAL" {
		return fmt.Sprintf("to_months(split_part(%[1]s, ' ', 1)::INTEGER) + to_days(split_part(%[1]s, ' ', "+
			"2)::INTEGER) + to_microseconds(split_part(%[1]s, ' ', 3)::BIGINT)", c)
	}
	return fmt.Sprintf("%s::%s", c, typ)
}

// Differing returns SQL that sums the signed counts n of equal rows, and selects the nonzero ones as text. Rows are
// equal if PostgreSQL prints them alike.
func (g *Generation) Differing(rows string) string {
	var texts, same, whole string
	for i, typ := range g.Types {
		c := fmt.Sprintf("c%d", i)
		key, text := c, outText(fmt.Sprintf("k%d", i), typ)
		switch typ {
		case "FLOAT", "DOUBLE", "INTERVAL":
			key, text = outText(c, typ), fmt.Sprintf("k%d", i)
		case "VARCHAR", "BLOB": // aggregate few values, because first() cannot spill to disk
			key, text = compared(c, typ), outText(fmt.Sprintf("coalesce(%s, k%d)", c, i), typ)
			whole += fmt.Sprintf("first(nullif(%s, k%[2]d)) AS %[1]s, ", c, i)
		}
		texts, same = texts+fmt.Sprintf("%s AS %s, ", text, c), same+fmt.Sprintf(", %s AS k%d", key, i)
	}
	return fmt.Sprintf("SELECT %sn FROM (SELECT %s%ssum(n)::BIGINT AS n FROM (SELECT *%s FROM (%s)) GROUP BY ALL HAVING sum(n) <> 0)",
		texts, list("k%d, ", g.columnIndexes()), whole, same, rows)
}

// An infinite interval has all three fields at their extremes. These are DuckDB's texts for them.
const (
	maxInterval = "178956970 years 7 months 2147483647 days 2562047788:00:54.775807"
	minInterval = "-178956970 years -8 months -2147483648 days -2562047788:00:54.775808"
)

// pgText returns SQL that prints a DuckDB value as PostgreSQL does.
func pgText(col, typ string) string {
	switch typ {
	case "VARCHAR":
		return col
	case "BLOB":
		return `('\x' || lower(hex(` + col + `)))`
	case "FLOAT", "DOUBLE":
		return fmt.Sprintf("CASE WHEN isnan(%[1]s) THEN 'NaN' WHEN isinf(%[1]s) THEN CASE WHEN %[1]s > 0 THEN "+
			"'Infinity' ELSE '-Infinity' END ELSE regexp_replace(%[1]s::VARCHAR, '\\.0$', '') END", col)
	case "DATE":
		return fmt.Sprintf("CASE WHEN NOT isinf(%[1]s) AND %[1]s::VARCHAR LIKE '%%(BC)' THEN replace(%[1]s::VARCHAR, "+
			"' (BC)', ' BC') ELSE %[1]s::VARCHAR END", col)
	case "INTERVAL":
		return fmt.Sprintf("CASE %[1]s::VARCHAR WHEN '"+maxInterval+"' THEN 'infinity' WHEN '"+minInterval+"' THEN '-infinity' "+
			`ELSE regexp_replace(regexp_replace(replace(%[1]s::VARCHAR, 'month', 'mon'), '-1 (year|mon|day)( |$)', '-1 \1s\2', 'g'), `+
			`'(-\d+ [a-z]+) (\d)', '\1 +\2', 'g') END`, col)
	case "UBIGINT": // pg_lsn
		return fmt.Sprintf("printf('%%X/%%X', %[1]s >> 32, %[1]s & 4294967295)", col)
	}
	return asText(col, typ)
}

// jsonText returns SQL that prints a value as JSON. NULL stays NULL.
func jsonText(col, typ string, form jsonForm) string {
	text := pgText(col, typ)
	quoted := "to_json(" + text + ")::VARCHAR"
	switch form {
	case jsonBoolean, jsonRaw:
		return col + "::VARCHAR"
	case jsonNumber:
		if typ == "FLOAT" || typ == "DOUBLE" || typ == "VARCHAR" {
			return fmt.Sprintf("CASE WHEN right(%[1]s, 1) BETWEEN '0' AND '9' THEN %[1]s ELSE %[2]s END", text, quoted)
		}
		return text
	case jsonString:
	}
	return quoted
}
