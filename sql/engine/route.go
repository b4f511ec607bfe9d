package engine

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

// target is where a statement runs.
type target string

const (
	undecided target = "undecided"                    // names must be looked up first
	refused   target = "refused"                      // with PostgreSQL's error where possible
	postgres  target = "PostgreSQL"                   // unchanged on the mirror; needs no captured rows
	temporary target = "PostgreSQL, temporary tables" // the same, in a writable transaction
	filled    target = "a temporary table's rows"     // the source query is routed separately
	nested    target = "the query in it"              // the nested query is routed separately
	duckDB    target = "DuckDB"                       // unless the translator rejects it
	fallback  target = "fallback to PostgreSQL"       // on the mirror, over copied rows
)

// routing is a target and the reason for it. err is set for a refused statement.
type routing struct {
	to  target
	why string
	err error
}

func refuse(err error) routing { return routing{refused, sqlerr.From(err).Message, err} }

// maxRelations limits the input of DuckDB's join planner. It applies before the mirror analyzes a statement, which can
// exhaust the mirror's memory for a thousand joins.
const maxRelations = 200

// route decides where a PostgreSQL statement runs. While the result is undecided, the caller resolves more of m and
// calls route again.
func route(p *parsed, m *resolution) routing {
	q := p.q
	copied, copies, _ := q.Copy() // option errors are reported at execution
	switch {
	case q.Kind == rewrite.Mirror:
		return routing{to: postgres, why: "it affects only the session"}
	case q.Kind == rewrite.Write:
		return routeChange(p, m)
	case copies && copied.Server:
		return refuse(errServerFile)
	case misplaced(p, copies && copied.Relation != nil):
		return refuse(errMisplaced)
	case len(q.Relations()) == 0 && !q.CallsForeshadow() && !m.inline:
		return routing{to: postgres, why: "it reads no table"}
	case m.relations == nil:
		return routing{to: undecided}
	}

	unknown := false
	for _, n := range q.Relations() {
		named := m.relations[n.Key()]
		if _, explicit := q.Period(n.Location); explicit && named.own() {
			return refuse(errTimeless)
		}
		unknown = unknown || named.Relation == nil
	}

	switch {
	case !m.captured && !unknown && len(p.plain.Periods) == 0:
		return routing{to: postgres, why: "it reads only the catalog"}
	case m.past == nil:
		return routing{to: undecided}
	case !m.captured && len(m.past.relations) == 0:
		return routing{to: postgres, why: "its tables do not exist and never existed"}
	case q.Kind == rewrite.Wrapped:
		return routing{to: nested, why: "it holds a query over captured tables"}
	}

	if len(q.Relations()) > maxRelations {
		return refuse(errTooManyRelations)
	}
	for _, n := range q.Relations() {
		if err := usable(m.relations[n.Key()]); err != nil {
			return refuse(err)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(m.relations)) { // includes the views that were expanded
		if n := m.relations[key]; n != nil && n.filtered {
			return refuse(sqlerr.New(sqlerr.InsufficientPrivilege, "view \"%s.%s\" reads a table with row-level security",
				n.Schema, n.Name).WithDetail("Foreshadow does not apply its policies, to which the view's owner is subject."))
		} else if n != nil && n.secret && m.viewsUseSubstitute() {
			return refuse(sqlerr.New(sqlerr.InsufficientPrivilege, "view \"%s.%s\" needs a type that the agent's host lacks",
				n.Schema, n.Name).WithHint("Run foreshadow check there, which names the package to install."))
		}
	}
	return routing{to: duckDB, why: "it reads captured tables"}
}

// viewsUseSubstitute reports whether a view may compare a column as text, and so show rows that the primary hides.
func (m *resolution) viewsUseSubstitute() bool {
	var definitions strings.Builder
	var columns []rewrite.Column
	for _, n := range m.relations {
		if n != nil {
			definitions.WriteString(n.viewDefinition)
			columns = append(columns, n.Columns...)
		}
	}

	views := definitions.String()
	return slices.ContainsFunc(columns, func(c rewrite.Column) bool {
		return c.Substitute && (strings.Contains(views, c.Name) || strings.Contains(views, ".*"))
	})
}

// routeChange routes a statement that writes.
func routeChange(p *parsed, m *resolution) routing {
	change, ok := p.q.Change()
	other := func(n rewrite.RelationName) bool { r := m.relations[n.Key()]; return r != nil && !r.system }
	switch {
	case ok && m.relations == nil:
		return routing{to: undecided}
	case !ok || !m.private || p.q.Runs() && slices.ContainsFunc(change.Of, other): // other: a table behind a temporary view
		return refuse(sqlerr.New(sqlerr.ReadOnlyTransaction,
			"cannot execute %s in a read-only transaction", p.q.Command).WithHint(hintReadOnly))
	case !p.q.Runs() || !m.captured && len(p.plain.Periods) == 0:
		return routing{to: temporary, why: "it changes only temporary tables"}
	}
	return routing{to: filled, why: "it fills a temporary table from captured ones"}
}

// routeTranslated chooses between DuckDB and PostgreSQL from the translator's result.
func routeTranslated(err error) routing {
	switch {
	case err == nil:
		return routing{to: duckDB, why: "it was translated"}
	case sqlerr.Code(err) == sqlerr.FeatureNotSupported:
		return routing{fallback, sqlerr.From(err).Message, err}
	}
	return refuse(err)
}

// fallsBack reports whether a DuckDB run-time error warrants a retry in PostgreSQL. DuckDB may not support the value,
// or PostgreSQL's plan may never evaluate the failing expression for that row.
func fallsBack(err error) bool {
	code := sqlerr.Code(err)
	return code == sqlerr.FeatureNotSupported || strings.HasPrefix(code, "22") || strings.HasPrefix(code, "21")
}

const hintReadOnly = "Write to the primary itself."

var (
	errServerFile = sqlerr.New(sqlerr.InsufficientPrivilege,
		"permission denied to COPY to a file or a program of the server").
		WithHint("Anyone can COPY to stdout. psql's \\copy command also works for anyone.")
	errTooManyRelations = sqlerr.New(sqlerr.StatementTooComplex, "the statement names more than %d relations", maxRelations).
				WithHint("Store a part of the query in a temporary table.")
	errMisplaced = sqlerr.New(sqlerr.FeatureNotSupported, "FOR SYSTEM_TIME needs a captured table").
			WithHint("Write it after the name of a table in FROM.").
			WithDetail("A WITH query, a subquery, a function and the table of a COPY have no history.")
	errTimeless = sqlerr.New(sqlerr.FeatureNotSupported, "FOR SYSTEM_TIME needs a captured table").
			WithDetail("Catalog relations, and those of schema foreshadow, are shown as they are now.")
)

// activity matches the relations and functions that report a server's activity, statistics and positions.
var activity = regexp.MustCompile(`^pg_(stat(io)?_|stats(_ext|$)|(locks|prepared_xacts|replication_slots|sequences)$|` +
	`(sequence_last_value|get_sequence_data)$|(current|last)_wal_|postmaster_start_time$)`)

// noticeActivity is not an error, because tools run such queries when they connect.
var noticeActivity = sqlerr.Notice("statistics, activity and sequences are not known here").
	WithDetail("The values describe the agent's private PostgreSQL, not the primary.").WithHint("Ask the primary itself.")

// asksActivity reports whether a statement would read the mirror's own activity.
func asksActivity(q *rewrite.Query) bool {
	return slices.ContainsFunc(q.Relations(), func(n rewrite.RelationName) bool {
		return (n.Schema == "" || n.Schema == "pg_catalog") && activity.MatchString(n.Name)
	}) || slices.ContainsFunc(q.Functions(), func(f rewrite.FunctionName) bool {
		return f.Schema == "" && activity.MatchString(f.Name)
	})
}

// misplaced reports whether a time clause follows anything other than a table or view name in FROM.
func misplaced(p *parsed, copiesTable bool) bool {
	for at := range p.plain.Periods {
		here := func(n rewrite.RelationName) bool { return n.Location == at || n.Location == -at-2 }
		if copiesTable || !slices.ContainsFunc(p.q.Relations(), here) {
			return true
		}
	}
	return false
}

// usable rejects relations that the shadow cannot serve.
func usable(n *resolvedRelation) error {
	if n.system || n.viewDefinition != "" {
		return nil
	}
	name := n.Schema + "." + n.Name
	switch {
	case n.denied:
		return denied(n.Name)
	case n.rowSecurity:
		return sqlerr.New(sqlerr.InsufficientPrivilege, "table \"%s\" has row-level security", name).
			WithDetail("Foreshadow does not apply its policies.").
			WithHint("Use a role that bypasses row-level security.")
	case n.kind == "f":
		return sqlerr.New(sqlerr.FeatureNotSupported, "\"%s\" is not a captured table", name).
			WithDetail("Rows of foreign tables are not captured.")
	case n.uncaptured != "":
		return sqlerr.New(sqlerr.FeatureNotSupported, "table \"%s\" is not captured completely", name).
			WithDetail("The primary's WAL has no rows of %s, which is foreign or unlogged.", n.uncaptured).
			WithHint("Query the other partitions by name.")
	}
	return nil
}
