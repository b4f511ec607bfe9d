package duckdb

import (
	"strings"
	"text/template"
)

// Templates parses SQL fragments in the syntax of text/template, and returns a function that renders one of them. The
// function takes the fragment's variables as alternating names and values. It panics if a fragment is faulty.
func Templates(text string, funcs template.FuncMap) func(name string, variables ...any) string {
	all := template.Must(template.New("").Option("missingkey=error").Funcs(funcs).Parse(text))
	return func(name string, variables ...any) string {
		data := map[any]any{}
		for i := 0; i < len(variables); i += 2 {
			data[variables[i]] = variables[i+1]
		}
		var sql strings.Builder
		if err := all.ExecuteTemplate(&sql, name, data); err != nil {
			panic(err)
		}
		return strings.TrimSpace(sql.String())
	}
}
