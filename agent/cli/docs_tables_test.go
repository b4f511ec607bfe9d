package cli

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"foreshadow/agent/config"
	"foreshadow/sql/catalog"
)

var rewrite = flag.Bool("rewrite", false, "write the reference tables of docs/ anew")

// model is the command line as kong reads it, and a settings file's part of it.
func model(t *testing.T) (all, settings *kong.Application) {
	t.Helper()
	var c commands
	var s config.Settings
	k, err := kong.New(&c, kong.Name("foreshadow"), kong.DefaultEnvars("FORESHADOW"))
	if err != nil {
		t.Fatal(err)
	}
	f, err := kong.New(&s, kong.DefaultEnvars("FORESHADOW"))
	if err != nil {
		t.Fatal(err)
	}
	return k.Model, f.Model
}

// TestDocsTables holds the tables of commands and settings in docs/ to the program; -rewrite writes them.
func TestDocsTables(t *testing.T) {
	all, settings := model(t)
	inFile := map[string]bool{"config": true, "help": true}
	var rows strings.Builder
	rows.WriteString("| setting | default | meaning |\n|---|---|---|\n")
	for _, f := range settings.Flags {
		if !inFile[f.Name] {
			fmt.Fprintf(&rows, "| `%s` | %s | %s |\n", config.Key(f.Name), code(f.Default), f.Help)
		}
		inFile[f.Name] = true
	}
	block(t, "../../docs/operating.md", "settings", rows.String())

	var text strings.Builder
	for _, c := range all.Leaves(true) {
		fmt.Fprintf(&text, "### %s\n\n%s\n", strings.TrimPrefix(c.FullPath(), "foreshadow "), c.Help)
		takesSettings := slices.ContainsFunc(c.Flags, func(f *kong.Flag) bool { return f.Name == "source-dsn" })
		if takesSettings {
			text.WriteString("It takes `--config FILE` and every [setting](operating.md#settings) as a flag.\n")
		}
		var flags []string
		for _, p := range c.Positional {
			flags = append(flags, fmt.Sprintf("| `%s` | | %s |\n", p.Summary(), p.Help))
		}

		for _, f := range c.Flags {
			if f.Name == "help" || takesSettings && inFile[f.Name] {
				continue
			}
			name := "--" + f.Name
			if f.Short != 0 {
				name = fmt.Sprintf("-%c, %s", f.Short, name)
			}
			value := code(f.Default)
			if f.Required {
				value = "required"
			}
			flags = append(flags, fmt.Sprintf("| `%s` | %s | %s |\n", name, value, f.Help))
		}

		if len(flags) > 0 {
			text.WriteString("\n| argument | default | meaning |\n|---|---|---|\n" + strings.Join(flags, ""))
		}
		text.WriteString("\n")
	}
	block(t, "../../docs/commands.md", "commands", strings.TrimSuffix(text.String(), "\n"))
}

// These patterns match the parts of the definition of schema foreshadow that the reference shows.
var (
	relation = regexp.MustCompile(`(?s)CREATE TABLE foreshadow\.(\w+) \((.*?)\);`)
	function = regexp.MustCompile(`(?s)CREATE FUNCTION foreshadow\.(\w+)\((.*?)\)\s+RETURNS TABLE \((.*?)\)\s+LANGUAGE`)
	comment  = regexp.MustCompile(`COMMENT ON (?:TABLE|COLUMN|FUNCTION) foreshadow\.([\w.]+)(?:\([^)]*\))? IS '((?:[^']|'')*)'`)
)

// TestDocsRelations holds the reference of schema foreshadow in docs/sql.md to its definition, whose comments are its
// text; -rewrite writes it.
func TestDocsRelations(t *testing.T) {
	comments := map[string]string{}
	for _, m := range comment.FindAllStringSubmatch(catalog.SQL, -1) {
		comments[m[1]] = strings.ReplaceAll(m[2], "''", "'")
	}
	var text strings.Builder
	relations := relation.FindAllStringSubmatch(catalog.SQL, -1)
	if n := strings.Count(catalog.SQL, "CREATE TABLE"); len(relations) != n {
		t.Fatalf("%d of %d relations are read", len(relations), n)
	}
	for _, m := range relations {
		fmt.Fprintf(&text, "### %s\n\n", m[1])
		if c := comments[m[1]]; c != "" {
			text.WriteString(wrap(c+".", " ") + "\n")
		}
		text.WriteString("```\n" + wrap(m[2], ", ") + "```\n")
		var notes string
		for _, column := range columns(m[2]) {
			if c := comments[m[1]+"."+column]; c != "" {
				notes += strings.ReplaceAll(strings.TrimSpace(wrap(fmt.Sprintf("- `%s`: %s", column, c), " ")), "\n", "\n  ") + "\n"
			}
		}
		if notes != "" {
			text.WriteString("\n" + notes)
		}
		text.WriteString("\n")
	}
	block(t, "../../docs/sql.md", "relations", strings.TrimSuffix(text.String(), "\n"))

	text.Reset()
	functions := function.FindAllStringSubmatch(catalog.SQL, -1)
	if n := strings.Count(catalog.SQL, "CREATE FUNCTION"); len(functions) != n {
		t.Fatalf("%d of %d functions are read", len(functions), n)
	}
	for i, m := range functions {
		if i == 0 || functions[i-1][1] != m[1] {
			if i > 0 {
				text.WriteString("```\n\n")
			}
			fmt.Fprintf(&text, "### %s\n\n%s\n```\n", m[1], wrap(comments[m[1]]+".", " "))
		}
		text.WriteString(wrap(m[1]+"("+m[2]+")", ", "))
		if i+1 == len(functions) || functions[i+1][1] != m[1] {
			text.WriteString("-> " + strings.ReplaceAll(strings.TrimSpace(wrap(m[3], ", ")), "\n", "\n   ") + "\n")
		}
	}
	block(t, "../../docs/sql.md", "functions", text.String()+"```\n")
}

// columns are the names in a list of columns with their types.
func columns(list string) []string {
	var out []string
	for _, c := range strings.Split(list, ",") {
		out = append(out, strings.Fields(c)[0])
	}
	return out
}

// wrap breaks a text into lines of at most 118 characters or so, where the separator stands.
func wrap(text, separator string) string {
	var out strings.Builder
	line := ""
	for _, word := range strings.Split(strings.Join(strings.Fields(text), " "), separator) {
		switch {
		case line == "":
			line = word
		case len(line)+len(separator)+len(word) > 116:
			out.WriteString(strings.TrimRight(line+separator, " ") + "\n")
			line = word
		default:
			line += separator + word
		}
	}
	return out.String() + line + "\n"
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}

// block compares what stands between <!-- name --> and <!-- end --> of a page, or replaces it.
func block(t *testing.T, file, name, want string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(text), "<!-- "+name+" -->\n")
	have, after, closed := strings.Cut(rest, "<!-- end -->")
	if !ok || !closed {
		t.Fatalf("%s has no block %q", file, name)
	}
	if have == want {
		return
	}
	if !*rewrite {
		t.Errorf("%s differs from the program; go test ./agent/cli -run Docs -rewrite writes it anew", file)
		return
	}
	if err := os.WriteFile(file, []byte(before+"<!-- "+name+" -->\n"+want+"<!-- end -->"+after), 0o644); err != nil {
		t.Fatal(err)
	}
}
