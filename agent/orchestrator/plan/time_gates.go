package plan

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/lexer"
)

// timeGates describes objects that use the current time to decide which rows a role sees. With a shifted clock they
// could show rows that the primary still hides, such as embargoed rows. A field is empty if there is no such object.
type timeGates struct {
	policy string // a row security policy
	view   string // a view that is granted to other roles, or a SECURITY DEFINER function that is not a trigger function

	anyPolicy bool // whether or not it reads the clock
}

func findTimeGates(files ...string) (gates timeGates, err error) {
	var entries []restore.Entry
	bodies := map[string]string{}
	granted := map[string]bool{}
	for _, path := range files {
		if path == "" {
			continue
		}
		dump, err := os.ReadFile(path)
		if err != nil {
			return gates, err
		}
		entries = append(entries, restore.Entries(string(dump))...)
	}

	for _, e := range entries {
		AddBody(bodies, e)
		gates.anyPolicy = gates.anyPolicy || e.Kind == "POLICY"
		if name, ok := strings.CutPrefix(e.Name, "TABLE "); ok && e.Kind == "ACL" {
			granted[strings.Trim(name, `"`)] = true
		}
	}

	for _, e := range entries {
		definer := e.Kind == "FUNCTION" && strings.Contains(e.SQL, " SECURITY DEFINER") &&
			!strings.Contains(e.SQL, " RETURNS trigger") && !strings.Contains(e.SQL, " RETURNS event_trigger")
		if e.Kind == "POLICY" && gates.policy == "" && masking.ReadsClock(e.SQL, bodies) {
			gates.policy = fmt.Sprintf("row security depends on the current time (%s)", e.Title())
		}
		grantedView := e.Kind == "VIEW" && granted[e.Name]
		if (definer || grantedView) && gates.view == "" && masking.ReadsClock(entryBody(e), bodies) {
			gates.view = fmt.Sprintf("%s may hide rows by the current time; if it does not, ask for clock = horizon", e.Title())
		}
	}
	return gates, nil
}

// entryBody returns the body of a function or view. It omits the signature and ALTER statements, whose identifiers
// could be mistaken for column names.
func entryBody(e restore.Entry) (out string) {
	for _, sql := range lexer.Statements(e.SQL) {
		if _, body, ok := strings.Cut(sql, "\n    LANGUAGE "); ok && e.Kind == "FUNCTION" {
			sql = body
		}
		if !strings.HasPrefix(sql, "ALTER ") {
			out += sql
		}
	}
	return out
}

// AddBody adds the body of a function or view to the SQL known under its name.
func AddBody(code map[string]string, e restore.Entry) {
	if slices.Contains([]string{"FUNCTION", "VIEW", "MATERIALIZED VIEW", "RULE"}, e.Kind) {
		name, _, _ := strings.Cut(strings.TrimSuffix(e.Name, " _RETURN"), "(")
		code[name] += entryBody(e)
	}
}
