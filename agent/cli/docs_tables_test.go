package cli

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"foreshadow/agent/cli/client"
	"foreshadow/agent/cli/server"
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

// TestDocsTables compares the reference of settings and commands with the program; -rewrite writes it.
func TestDocsTables(t *testing.T) {
	all, settings := model(t)
	var text strings.Builder
	for _, f := range settings.Flags {
		if f.Name != "config" && f.Name != "help" {
			text.WriteString(describeFlag(code(config.Key(f.Name)), f))
		}
	}
	block(t, "../../docs/reference/settings.md", "settings", text.String())

	connection := describeArguments(kong.Must(&client.ConnectionFlags{}).Model.Node)
	series := describeArguments(kong.Must(&server.SeriesFlags{}).Model.Node)
	shared := []struct {
		link  string
		items []string
	}{
		{"[settings](settings.md), as flags", describeArguments(settings.Node)},
		{"[connection arguments](#connection-arguments)", connection},
		{"[series arguments](#series-arguments)", series},
	}

	text.Reset()
	for _, c := range all.Leaves(true) {
		items := describeArguments(c)
		for _, group := range shared {
			own := slices.DeleteFunc(slices.Clone(items), func(s string) bool { return slices.Contains(group.items, s) })
			if len(own)+len(group.items) == len(items) {
				items = append([]string{"- All " + group.link + ".\n"}, own...)
			}
		}
		fmt.Fprintf(&text, "## %s\n\n%s\n\n", strings.TrimPrefix(c.FullPath(), "foreshadow "), c.Help)
		if len(items) > 0 {
			text.WriteString(strings.Join(items, "") + "\n")
		}
	}
	text.WriteString("## Connection arguments\n\n" + strings.Join(connection, ""))
	text.WriteString("\n## Series arguments\n\n" + strings.Join(series, ""))
	block(t, "../../docs/reference/commands.md", "commands", text.String())
}

// describeArguments returns a list item for each argument and flag of a command, and for flags that exclude each other.
func describeArguments(command *kong.Node) (items []string) {
	for _, p := range command.Positional {
		items = append(items, listItem(code(p.Summary())+": "+p.Help))
	}

	exclusive := map[string][]string{}
	for _, f := range command.Flags {
		if f.Name == "help" {
			continue
		}
		name := code("--" + f.Name)
		for _, group := range f.Xor {
			exclusive[group] = append(exclusive[group], name)
		}
		if f.Short != 0 {
			name = fmt.Sprintf("`-%c`, %s", f.Short, name)
		}
		items = append(items, describeFlag(name, f))
	}

	for _, group := range slices.Sorted(maps.Keys(exclusive)) {
		items = append(items, listItem("Give only one of "+strings.Join(exclusive[group], ", ")+"."))
	}
	return items
}

func describeFlag(name string, f *kong.Flag) string {
	switch {
	case f.Required:
		name += " (required)"
	case f.Default != "":
		name += " (" + code(f.Default) + ")"
	}
	return listItem(name + ": " + f.Help)
}

func listItem(text string) string {
	return strings.ReplaceAll(strings.TrimSpace(wrap("- "+text, " ")), "\n", "\n  ") + "\n"
}

// These patterns match the parts of the definition of schema foreshadow that the reference shows.
var (
	relation = regexp.MustCompile(`(?s)CREATE TABLE foreshadow\.(\w+) \((.*?)\);`)
	function = regexp.MustCompile(`(?s)CREATE FUNCTION foreshadow\.(\w+)\((.*?)\)\s+RETURNS TABLE \((.*?)\)\s+LANGUAGE`)
	comment  = regexp.MustCompile(`COMMENT ON (?:TABLE|COLUMN|FUNCTION) foreshadow\.([\w.]+)(?:\([^)]*\))? IS '((?:[^']|'')*)'`)
)

// TestDocsRelations compares the reference of schema foreshadow with its definition and comments; -rewrite writes it.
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
				notes += listItem(code(column) + ": " + c)
			}
		}
		if notes != "" {
			text.WriteString("\n" + notes)
		}
		text.WriteString("\n")
	}
	block(t, "../../docs/reference/views.md", "relations", strings.TrimSuffix(text.String(), "\n"))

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
	block(t, "../../docs/reference/views.md", "functions", text.String()+"```\n")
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
