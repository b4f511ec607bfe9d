// Package quote writes names and text into SQL so that they cannot be read as anything else. Every package that builds
// a statement uses it. It does not quote for the shell, connection strings or configuration files, whose rules differ.
package quote

import (
	"fmt"
	"regexp"
	"strings"
)

// Ident quotes an identifier for PostgreSQL or DuckDB.
func Ident(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Qualified quotes each part of a name such as schema.table.
func Qualified(parts ...string) string { return Join(parts, ".", Ident) }

// List formats each item with text, which must quote it, and separates the results with commas.
func List[T any](items []T, text func(T) string) string { return Join(items, ", ", text) }

// Join is like List with another separator.
func Join[T any](items []T, separator string, text func(T) string) string {
	parts := make([]string, len(items))
	for i, item := range items {
		parts[i] = text(item)
	}
	return strings.Join(parts, separator)
}

var inArray = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// Array returns the text form of a one-dimensional array, for use as a parameter.
func Array[T any](items []T) string {
	return "{" + Join(items, ",", func(item T) string { return `"` + inArray.Replace(fmt.Sprint(item)) + `"` }) + "}"
}

var plain = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// IdentIfNeeded quotes an identifier only if its characters require it. It does not quote keywords, so it is meant for
// Foreshadow's own statements, which accept keywords as names.
func IdentIfNeeded(name string) string {
	if plain.MatchString(name) {
		return name
	}
	return Ident(name)
}

// Literal quotes text for PostgreSQL, as quote_literal does. The result has the same meaning for either value of
// standard_conforming_strings. Do not use it for DuckDB.
func Literal(text string) string {
	if strings.Contains(text, `\`) {
		return "E" + Standard(strings.ReplaceAll(text, `\`, `\\`))
	}
	return Standard(text)
}

// Standard quotes text as the SQL standard does, where a backslash is an ordinary character. Use it for DuckDB, and for
// text that is only read with standard_conforming_strings on.
func Standard(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
