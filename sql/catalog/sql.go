package catalog

import (
	_ "embed"
	"strings"

	"foreshadow/sql/quote"
)

//go:embed schema.sql
var schemaSQL string

// Approver is the role of account members who have no role on the primary.
const Approver = "foreshadow_approver"

// SQL creates schema foreshadow; the mirror's superuser runs it in every database of the mirror.
var SQL = script()

func script() string {
	out := []string{schemaSQL}
	for _, r := range Relations {
		out = append(out, "CREATE TABLE foreshadow."+r.Name+" ("+list(r.Columns)+");", comment("TABLE", r.Name, r.Comment))
		for _, c := range r.Columns {
			out = append(out, comment("COLUMN", r.Name+"."+c.Name, c.Comment))
		}
	}
	for _, f := range Functions {
		out = append(out, f.create()...)
	}
	out = append(out, "GRANT SELECT ON ALL TABLES IN SCHEMA foreshadow TO PUBLIC;\n")
	return strings.Join(out, "\n")
}

func comment(kind, name, text string) string {
	if text == "" {
		return ""
	}
	return "COMMENT ON " + kind + " foreshadow." + name + " IS " + quote.Literal(text) + ";"
}

func list(columns []Column) string {
	return quote.List(columns, func(c Column) string { return c.Name + " " + c.Type })
}

// create returns the function's DDL, with one overload per time type if it takes AnyTime. Only the first gets the
// comment.
func (f Function) create() (out []string) {
	description, nulls := f.Comment, quote.List(f.Columns, func(c Column) string { return "NULL::" + c.Type })
	for _, time := range []string{"text", "timestamptz", "pg_lsn"} {
		var params, kinds []string
		overloaded := false
		for _, p := range f.Params {
			kind := p.Type
			if kind == AnyTime {
				kind, overloaded = time, true
			}
			param := p.Name + " " + kind
			if p.Default != "" {
				param += " DEFAULT " + p.Default
			}
			params, kinds = append(params, param), append(kinds, kind)
		}

		out = append(out, "CREATE FUNCTION foreshadow."+f.Name+"("+strings.Join(params, ", ")+
			") RETURNS TABLE ("+list(f.Columns)+") LANGUAGE sql AS 'SELECT "+nulls+" WHERE false';",
			comment("FUNCTION", f.Name+"("+strings.Join(kinds, ", ")+")", description))
		description = ""
		if !overloaded {
			break
		}
	}
	return out
}
