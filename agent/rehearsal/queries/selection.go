package queries

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/statement"
)

// Omission is a reason why a statement is not judged. The values appear in reports.
type Omission string

// Omissions.
const (
	InProduction Omission = "that production runs already"
	NotQueries   Omission = "for DDL, transactions and sessions"
	AboutSchema  Omission = "on catalogs and the tables of migration tools"
	CleanUp      Omission = "that change all rows or reset a sequence"
	TestTables   Omission = "on tables that exist only in tests"
)

// maxForms is the number of texts that are called for statements that differ only in their constants. A constant can
// decide the plan, but a test suite may send thousands.
const maxForms = 4

// selectNew returns the statements to judge, and counts the others.
func (r *run) selectNew(ctx context.Context) ([]*Measurement, error) {
	production := map[string]string{} // by fingerprint
	for _, s := range r.Production {
		if fingerprint, err := pgquery.Fingerprint(s.Text); err == nil && s.Measured {
			production[fingerprint] = s.Text
		}
	}

	var selected []*Measurement
	forms := map[string][]string{}
	for i, s := range r.File.Statements {
		r.Step("new statements", int64(i), int64(len(r.File.Statements)), "statements")
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		fingerprint, err := pgquery.Fingerprint(s.SQL)
		if err != nil || s.Line == 0 { // one with a rate is always judged
			selected = append(selected, &Measurement{Statement: s, Fingerprint: fmt.Sprint("#", i)})
			continue
		}

		known := forms[fingerprint]
		if len(known) >= maxForms || slices.Contains(known, s.SQL) {
			continue
		}
		forms[fingerprint] = append(known, s.SQL)
		omission := InProduction
		if production[fingerprint] == "" {
			omission = r.omissionOf(s.SQL)
		}
		if omission == "" {
			selected = append(selected, &Measurement{Statement: s, Fingerprint: fingerprint})
		} else if known == nil {
			r.result.Omitted[omission]++
		}
	}

	// A statement that the test suite still sends has not been replaced.
	maps.DeleteFunc(production, func(fingerprint, _ string) bool { return forms[fingerprint] != nil })
	findPredecessors(selected, slices.Sorted(maps.Values(production)))
	return selected, nil
}

// omissionOf returns why a statement of the file is left out, or "". It also notes the tables that the file creates.
func (r *run) omissionOf(sql string) Omission {
	s, err := statement.Parse(sql)
	switch {
	case err != nil:
		return ""
	case s.Command == "CALL" || s.Command == "DO":
		r.result.Procedures++
		return NotQueries
	case s.Kind > statement.Write || s.SessionLock:
		r.File.testTables = append(r.File.testTables, s.Created)
		return NotQueries
	case load.IsAboutSchema(s):
		return AboutSchema
	case s.Unconditional, difference.NamesIn(sql)["setval"]:
		return CleanUp
	}
	return ""
}

// TableID returns the identifier that leaves out the statements on a table that does not exist.
func TableID(name string) string { return dismiss.ID("table " + name) }

func (r *run) usesTestTable(e workload.Example) bool {
	return slices.ContainsFunc(e.Tables, func(t workload.NamedTable) bool {
		return t.OID == 0 && (slices.Contains(r.File.testTables, t.Name) || slices.Contains(r.Dismissed, TableID(t.Name)))
	})
}

func findPredecessors(selected []*Measurement, production []string) {
	bySearch := map[string]string{}
	for _, text := range production {
		s, _ := statement.Parse(text) // an invalid statement has no search
		bySearch[s.Search()] = text
	}
	delete(bySearch, "")

	for _, m := range selected {
		m.Parsed, _ = statement.Parse(m.SQL) // the example will have the error
		if text := bySearch[m.Parsed.Search()]; text != "" {
			m.Predecessor = &Measurement{Statement: Statement{SQL: text, Rate: m.Rate}}
		}
	}
}

// runnable returns a statement for workload.Examples, with the types that its driver declares. Drivers choose an
// integer type by the value, so the server infers those.
func runnable(sql string, types []string) workload.Statement {
	casts := map[int]string{}
	for i, name := range types {
		isName := strings.Trim(name, `abcdefghijklmnopqrstuvwxyz0123456789_ []"`) == ""
		if isName && !slices.Contains([]string{"", "unknown", "smallint", "integer", "smallint[]", "integer[]"}, name) {
			casts[i+1] = fmt.Sprintf("$%d::%s", i+1, name)
		}
	}

	text, constants := statement.Parameterize(statement.Bind(sql, casts))
	return workload.Statement{Text: text, IsNew: true, Constants: constants}
}
