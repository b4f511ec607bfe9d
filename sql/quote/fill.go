package quote

import (
	"fmt"
	"strings"
)

// Fields maps the names of a template's fields to their values. A value is SQL, so names and text must be quoted first.
type Fields map[string]any

// Fill replaces each {name} in an SQL template with the field's value, as fmt.Sprint formats it. Other braces remain.
// Values are not searched for fields. A template must therefore be constant, never the result of an earlier Fill.
func Fill(template string, fields Fields) string {
	var filled strings.Builder
	for i, part := range strings.Split(template, "{") {
		name, rest, isClosed := strings.Cut(part, "}")
		value, isField := fields[name]
		switch {
		case i == 0:
			filled.WriteString(part)
		case isClosed && isField:
			filled.WriteString(fmt.Sprint(value))
			filled.WriteString(rest)
		default:
			filled.WriteString("{" + part)
		}
	}
	return filled.String()
}
