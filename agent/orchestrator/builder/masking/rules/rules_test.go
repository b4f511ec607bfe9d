package rules

import (
	"context"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/sqlerr"
)

const detached = "CREATE TABLE p (a text, b text) PARTITION BY LIST (b); MASK COLUMN p.a; " +
	"ALTER TABLE p ATTACH PARTITION t DEFAULT; ALTER TABLE p DETACH PARTITION t; "

// migrations are steps that start from the table t (a text, b text), with the columns that must be masked afterwards,
// or the SQLSTATE of the refusal.
var migrations = []struct{ name, steps, want string }{
	{"column renamed", "MASK COLUMN t.a; ALTER TABLE t RENAME a TO c", "t.c"},
	{"column put aside", "MASK COLUMN t.a; ALTER TABLE t RENAME a TO c; ALTER TABLE t ADD a text", "t.a t.c"},
	{"table put aside", "MASK COLUMN t.a; ALTER TABLE t RENAME TO u; CREATE TABLE t (LIKE u)", "t.a u.a"},
	{"schema changed", "MASK COLUMN t.a; CREATE SCHEMA old; ALTER TABLE t SET SCHEMA old; CREATE TABLE t (a text)",
		"old.t.a t.a"},
	{"swapped with a kept column", "MASK COLUMN t.a; MASK COLUMN t.b USING keep; ALTER TABLE t RENAME a TO c; " +
		"ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME c TO b", "t.a t.b"},
	{"copied, then put aside", "MASK COLUMN t.a; CREATE TABLE u (LIKE t); DROP TABLE t; ALTER TABLE u RENAME TO t; " +
		"ALTER TABLE t RENAME TO v; CREATE TABLE t (LIKE v)", "t.a v.a"},
	{"put aside, then copied", "MASK COLUMN t.a; ALTER TABLE t RENAME TO u; CREATE TABLE t (LIKE u); DROP TABLE u; " +
		"CREATE TABLE u (LIKE t)", "t.a u.a"},
	{"new table unmasked", "MASK COLUMN t.a; ALTER TABLE t RENAME TO u; CREATE TABLE t (LIKE u); UNMASK COLUMN t.a", "u.a"},
	{"old table unmasked", "MASK COLUMN t.a; ALTER TABLE t RENAME TO u; CREATE TABLE t (LIKE u); UNMASK COLUMN u.a", "t.a"},
	{"unmasked under its new name", "MASK COLUMN t.a; ALTER TABLE t RENAME a TO c; UNMASK COLUMN t.c", ""},
	{"dropped", "MASK COLUMN t.a; ALTER TABLE t DROP a", sqlerr.UndefinedColumn},
	{"dropped and unmasked", "MASK COLUMN t.a; ALTER TABLE t DROP a; UNMASK COLUMN t.a, MASK COLUMN t.b", "t.b"},
	{"kept column dropped", "MASK COLUMN t.a USING keep; ALTER TABLE t DROP a", ""},
	{"partition detached", "CREATE TABLE p (a text, b text) PARTITION BY LIST (b); MASK COLUMN p.a; " +
		"ALTER TABLE p ATTACH PARTITION t DEFAULT; ALTER TABLE p DETACH PARTITION t", "p.a t.a"},
	{"renamed in a detached partition", detached + "ALTER TABLE t RENAME a TO c", "p.a t.c"},
	{"dropped from the former parent", detached + "ALTER TABLE p DROP a", sqlerr.UndefinedColumn},
	{"one column twice", "MASK COLUMN t.a, MASK COLUMN t.a USING keep", sqlerr.DuplicateObject},
	{"no such column", "MASK COLUMN t.a, MASK COLUMN t.c USING keep", sqlerr.UndefinedColumn},
}

// migration plays steps on a server, and records the tables' past after each step as capture does.
type migration struct {
	t      *testing.T
	server *pgtest.Server
	legacy bool // the first statements are stored as by earlier versions, without the identity of their columns
	state  maskingState
	past   map[uint32]*change.Lineage
	parent map[uint32]uint32
}

func (m *migration) look() {
	var err error
	m.state.schema, err = masking.ReadSchema(m.t.Context(), func(_ context.Context, sql string) (out []string, _ error) {
		for _, row := range m.server.Query(m.t, "postgres", sql) {
			out = append(out, row[0])
		}
		return out, nil
	})
	if err != nil {
		m.t.Fatal(err)
	}

	ids := m.state.schema.IDs()
	for _, r := range m.state.schema.Relations {
		if r.PartitionKey != "" {
			continue
		}
		if m.past[r.OID] == nil {
			m.past[r.OID] = &change.Lineage{OID: r.OID}
		}
		shape, l := change.Relation{Schema: r.Schema, Name: r.Name}, m.past[r.OID]
		for _, c := range r.Columns {
			shape.Columns = append(shape.Columns, change.Column{Name: c.Name, AttNum: c.Number})
		}
		l.Shapes = append(l.Shapes, shape)
		if len(r.Parents) > 0 {
			m.parent[r.OID] = ids[r.Parents[0]+".b"].Table
		} else if m.parent[r.OID] != 0 {
			l.FormerParents = []uint32{m.parent[r.OID]}
		}
	}

	m.state.history = nil
	for _, l := range m.past {
		m.state.history = append(m.state.history, *l)
	}
}

func (m *migration) decide(statement ast.MaskColumn, request int) error {
	for i, r := range statement.Rules {
		statement.Rules[i].Column = append([]string{"public"}, r.Column...)
	}
	_, stored, replace, err := m.state.change(statement.Rules)
	for _, r := range stored {
		d := masking.Decision{Removed: r.Statement == "", Name: r.Column, Request: uint64(request)}
		d.Rule, _ = masking.ParseRule(r.Statement)
		if !m.legacy || request > 2 {
			d.ID = masking.ColumnID{Table: r.Table, Number: r.Number}
		}
		m.state.decisions = append(slices.DeleteFunc(m.state.decisions, func(old masking.Decision) bool {
			return replace && len(stored) == 1 && old.Name == d.Name
		}), d)
	}
	return err
}

// play returns the masked columns, or the SQLSTATE of the first refusal.
func play(t *testing.T, server *pgtest.Server, steps string, legacy bool, mode masking.Mode) string {
	m := migration{t: t, server: server, legacy: legacy, past: map[uint32]*change.Lineage{}, parent: map[uint32]uint32{}}
	server.Exec(t, "postgres", "DROP SCHEMA IF EXISTS public, old CASCADE; CREATE SCHEMA public; CREATE TABLE t (a text, b text)")
	m.look()
	for i, step := range strings.Split(steps, "; ") {
		parsed, err := parse.Statement(step)
		if err != nil {
			t.Fatal(err)
		}
		if statement, ok := parsed.(ast.MaskColumn); !ok {
			server.Exec(t, "postgres", step)
			m.look()
		} else if err := m.decide(statement, i+1); err != nil {
			return sqlerr.Code(err)
		}
	}

	plan, err := m.state.plan(masking.Options{Mode: mode})
	if err != nil {
		return sqlerr.Code(err)
	}

	var masked []string
	for _, table := range plan.Tables {
		for _, c := range table.Columns {
			if c.Using != "keep" {
				masked = append(masked, strings.TrimPrefix(table.Relation, "public.")+"."+c.Name)
			}
		}
	}
	return strings.Join(masked, " ")
}

// No migration may expose a masked column, even if its rule was stored without the identity of the column.
func TestRulesFollowColumns(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	check := func(name, steps string, legacy bool, mode masking.Mode, want string) {
		if got := play(t, server, steps, legacy, mode); got != want {
			t.Errorf("%s (rules of an earlier version: %t): %q, want %q", name, legacy, got, want)
		}
	}
	for _, c := range migrations {
		check(c.name, c.steps, false, masking.Rules, c.want)
		check(c.name, c.steps, true, masking.Rules, c.want)
	}

	check("keep stays with its column", "MASK COLUMN t.a USING keep; ALTER TABLE t RENAME a TO c; ALTER TABLE t RENAME b TO a",
		false, masking.Strict, "t.a")
	const partitioned = "CREATE TABLE p (a text, b text) PARTITION BY LIST (b); MASK COLUMN p.a; ALTER TABLE p RENAME TO q; " +
		"CREATE TABLE p (LIKE q) PARTITION BY LIST (b)"
	check("partitioned table put aside", partitioned, false, masking.Rules, "p.a q.a")
	check("partitioned table put aside", partitioned, true, masking.Rules, sqlerr.ObjectNotInState)
	const renamed = detached + "CREATE TABLE u PARTITION OF p DEFAULT; ALTER TABLE p RENAME a TO c"
	check("renamed in the former parent", renamed, false, masking.Rules, "p.c t.a")
	check("renamed in the former parent", renamed, true, masking.Rules, sqlerr.UndefinedColumn)
	check("former parent replaced", detached+"DROP TABLE p; CREATE TABLE p (LIKE t)", false, masking.Rules, "p.a t.a")
	check("doubt removed", partitioned+"; MASK COLUMN q.a", true, masking.Rules, "p.a q.a")
}
