package table

import (
	_ "embed"
	"fmt"
	"strings"
	"text/template"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

var (
	//go:embed values.sql
	valuesSQL string
	//go:embed deltas.sql
	deltasSQL string
	//go:embed statements.sql
	statementsSQL string
)

var (
	expression    = duckdb.Templates(valuesSQL, template.FuncMap{"isFraction": isFraction})
	deltaFragment = duckdb.Templates(deltasSQL, nil)
	statement     = duckdb.Templates(statementsSQL, template.FuncMap{
		"pgText": pgText, "outText": outText, "compared": compared,
		"literal": quote.Standard, "time": formatTime, "hasPrefix": strings.HasPrefix,
		"column":  func(name string) string { return quote.Ident(types.Column(name)) },
		"element": func(name string) string { return quote.Standard(`"` + inElement.Replace(name) + `"`) },
	})
	asText, pgText  = conversion("asText"), conversion("pgText")
	outText, inText = conversion("outText"), conversion("inText")
)

var inElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// isFraction reports whether a type is a DECIMAL without integer digits, which DuckDB prints without a leading zero.
func isFraction(typ string) bool {
	precision, scale, _ := strings.Cut(strings.TrimPrefix(typ, "DECIMAL("), ",")
	return precision+")" == scale
}

// conversion returns a function that renders an expression of values.sql for a value of a DuckDB type.
func conversion(name string) func(value, typ string) string {
	return func(value, typ string) string { return expression(name, "c", value, "type", typ) }
}

// Differing returns SQL that sums the signed counts n of equal rows, and selects the nonzero ones as text.
func (g *Generation) Differing(rows string) string {
	return statement("differing", "types", g.Types, "rows", rows)
}

// jsonText returns SQL that prints a value as JSON. NULL stays NULL.
func jsonText(col, typ string, form jsonForm) string {
	text := pgText(col, typ)
	quoted := "to_json(" + text + ")::VARCHAR"
	switch {
	case form == jsonString:
		return quoted
	case form != jsonNumber:
		return col + "::VARCHAR"
	case typ == "FLOAT" || typ == "DOUBLE" || typ == "VARCHAR":
		return fmt.Sprintf("CASE WHEN right(%[1]s, 1) BETWEEN '0' AND '9' THEN %[1]s ELSE %[2]s END", text, quoted)
	}
	return text
}
