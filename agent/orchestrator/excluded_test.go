package orchestrator_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/builder/seed/seedtest"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/history"
)

const listConstraints = `SELECT concat_ws(' ', conname, pg_get_constraintdef(oid)) COLLATE "C" FROM pg_constraint
	WHERE connamespace = 'public'::regnamespace AND conname <> 'impossible'
	UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
	UNION ALL SELECT typname FROM pg_type WHERE typnotnull
	UNION ALL SELECT concat_ws(' ', table_name, column_name, is_nullable, column_default) FROM information_schema.columns
	WHERE table_schema = 'public' ORDER BY 1`

func TestUncapturedTableIsADifference(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, "CREATE TABLE missed (id int); CREATE TABLE hidden (id int); CREATE UNLOGGED TABLE cache (id int)")
	_, pre, post, err := p.SchemaDump(within(t), "")
	if err != nil {
		t.Fatal(err)
	}
	p.CreateDatabase(t, "built")
	if err := (seedtest.Server{Server: p.Server}).Load(within(t), "built", pre); err != nil {
		t.Fatal(err)
	}

	report, err := seed.Build(within(t), seed.Options{Server: seedtest.Server{Server: p.Server}, Database: "built", Post: post,
		Excluded: history.Exclusions{{Schema: "public", Table: "hidden"}}})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, d := range report.Differences {
		got = append(got, d.String())
	}
	want := []string{"public.hidden is excluded by source.exclude", "public.missed is empty, because its rows were not captured"}
	if !slices.Equal(got, want) {
		t.Errorf("differences = %q, want %q", got, want)
	}
}

func TestPlaceholdersSatisfyConstraintsOfExcludedColumns(t *testing.T) {
	t.Parallel()
	script, err := os.ReadFile("testdata/excluded.sql")
	if err != nil {
		t.Fatal(err)
	}
	p := newPrimary(t, string(script))
	source := p.source()
	for i, row := range p.Query(t, p.db, `SELECT table_name, column_name FROM information_schema.columns
		WHERE table_schema = 'public' AND column_name LIKE 'x%'`) {
		source.Excluded = append(source.Excluded,
			history.Exclusion{Schema: "public", Table: row[0], Column: row[1], Number: int16(i + 1)})
	}
	tables := []string{"users", "texts", "typed", "events", "signed"}
	for _, table := range tables {
		p.growth["public."+table] = 2400
	}
	o := newOrchestrator(t, p, func(o *orchestrator.Options) {
		o.Source = func(string) (plan.Source, error) { return source, nil }
	})
	want := slices.Concat(p.Query(t, p.db, listConstraints)...)

	for fidelity, rows := range map[string]string{"full": "= 2400", "sample": "BETWEEN 2 AND 1200"} {
		plan := build(t, o, fidelity, map[string]string{"fidelity": fidelity})
		if !slices.Contains(plan.Excluded, "public.users.xhash") {
			t.Errorf("the plan excludes %q, want public.users.xhash too", plan.Excluded)
		}
		conn := enter(t, o, fidelity, "postgres")
		if diff := cmp.Diff(want, query(t, conn, listConstraints)); diff != "" {
			t.Errorf("%s: constraints (-primary +instance):\n%s", fidelity, diff)
		}
		for _, table := range tables {
			if got := query(t, conn, "SELECT count(*) "+rows+", count(*) FROM "+table)[0]; got[0] != 't' {
				t.Errorf("%s: rows of %s = %s, want %s", fidelity, table, got, rows)
			}
		}
	}

	got := query(t, enter(t, o, "full", "clerk"),
		"SELECT count(*), has_table_privilege('by_column', 'SELECT'), has_table_privilege('by_row', 'SELECT') FROM hidden")
	if want := "0|f|f"; got[0] != want {
		t.Errorf("rows and views that placeholders reveal = %s, want %s", got[0], want)
	}

	for _, i := range o.Registry.List() {
		if want := "impossible (source.exclude excludes public.signed.xsum)"; !strings.Contains(i.Message, want) {
			t.Errorf("message = %q, want %q", i.Message, want)
		}
	}
}
