package invariants_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/builder/seed/seedtest"
	"foreshadow/agent/orchestrator/difference"
)

func loadFixture(t *testing.T, name string) seedtest.Source {
	t.Helper()
	sql, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return seedtest.NewSource(t, string(sql))
}

// bookkeeping holds in testdata/bookkeeping.sql, and must hold at the horizon.
var bookkeeping = map[string]string{
	"the parent's counter is ahead": "SELECT bool_and(number < next_issue) FROM issues JOIN projects p ON p.id = project_id",
	"the other table's counter is exact": `SELECT bool_and(value = highest) FROM last_numbers
		JOIN (SELECT project_id, max(number) AS highest FROM reviews GROUP BY 1) r USING (project_id) WHERE usage = 'reviews'`,
	"the table's counter is ahead": "SELECT nextid - (SELECT max(id) FROM issues) = 5 FROM ids WHERE table_name = 'issues'",
	"other numbers stay": `SELECT (SELECT nextid = 7 FROM ids WHERE table_name = 'other') AND (SELECT max_issues = 2000 FROM plans)
		AND (SELECT max(stars) = 6 FROM projects) AND (SELECT max(value) = 0 FROM last_numbers WHERE usage = 'releases')`,
	"numbers have no gaps": "SELECT bool_and(whole) FROM (SELECT max(number) = count(*) AS whole FROM reviews GROUP BY project_id) s",
	"copies agree":         "SELECT bool_and(project_slug = slug) FROM issues JOIN projects p ON p.id = project_id",
	"copies in keys agree": "SELECT bool_and(m.slug = p.slug) FROM mirrors m JOIN projects p ON p.id = project_id",
	"issues follow their project": `SELECT bool_and(i.created_at >= p.created_at) FROM issues i
		JOIN projects p ON p.id = project_id`,
	"runs point to their newest state": `SELECT bool_and(((s.id, s.type) = (state_id, state_type)) IS TRUE) FROM runs r
		LEFT JOIN (SELECT DISTINCT ON (run_id) * FROM run_states ORDER BY run_id, created DESC, id DESC) s ON run_id = r.id`,
}

// relations holds in testdata/relations.sql, and must hold at the horizon.
var relations = map[string]string{
	"a name in upper case":      "SELECT bool_and(normalized = upper(login)) FROM people",
	"a copy under another name": "SELECT bool_and(recipient = login) FROM notices n JOIN people p ON p.id = n.person",
	"a link of three parts": `SELECT bool_and(link = '/it''s $$/' || p.login || '/' || n.token || '#' || n.id) FROM notices n
		JOIN people p ON p.id = n.person`,
	"a member of a document": `SELECT bool_and(payload #>> '{to,"a b"}' = 'Dear ' || login AND payload ->> 'kind' = 'mail')
		FROM notices n JOIN people p ON p.id = n.person`,
	"a flag goes with its time": "SELECT bool_and(is_open = (closed_at IS NULL)) FROM notes",
	"addresses are distinct":    "SELECT count(DISTINCT email) = count(*) FROM teams",
	"accounts have a known provider and password": `SELECT bool_and(provider IN ('first', 'second'))
		AND count(DISTINCT password) = 300 FROM accounts`,
	"slugs are distinct": "SELECT count(DISTINCT slug) = count(*) FROM pages",
	"an author is a member": `SELECT bool_and(m.team IS NOT NULL) FROM notes n JOIN boards b ON b.id = n.board
		LEFT JOIN members m ON m.team = b.team AND m.person = n.author`,
}

func TestRelationsFoundByValueAreRepairedOrReported(t *testing.T) {
	t.Parallel()
	source := loadFixture(t, "relations.sql")
	source.Expect(t, source.Database, relations)

	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	report := source.Build(t.Context(), t, "later", seed.Options{
		Projection: dataset.Projection{From: now, To: now.AddDate(0, 0, 90), Targets: map[string]int64{
			"public.people": 368, "public.notices": 1100, "public.teams": 74, "public.members": 368, "public.boards": 147,
			"public.notes": 1500, "public.badges": 340, "public.tags": 340, "public.logouts": 90,
			"public.accounts": 368, "public.pages": 368, "public.revisions": 368,
		}},
	})
	source.Expect(t, "later", relations)
	source.Expect(t, "later", map[string]string{
		"a refused row does not keep the others from being repaired": `SELECT count(*) FILTER (WHERE label = login) = count(DISTINCT login)
			AND count(*) > count(DISTINCT login) FROM badges b JOIN people p ON p.id = b.person`,
		"real notes have been closed":    "SELECT max(closed_at) > '2026-11-23' FROM notes WHERE created_at < '2026-11-22'",
		"unrelated keys grow separately": "SELECT (SELECT count(*) FROM logins) = 40 AND count(*) = 90 FROM logouts",
		"a deferrable key stays unique":  "SELECT count(DISTINCT label || '') = count(*) FROM tags",
	})

	var broken []string
	for _, d := range report.Differences.Of(difference.BrokenRule) {
		broken = append(broken, d.Table+"."+d.Column)
	}
	want := []string{"public.accounts.shown", "public.badges.label", "public.badges.person", "public.notices.body", "public.pages.slug",
		"public.tags.label", "public.tags.person"}
	if slices.Sort(broken); !slices.Equal(broken, want) {
		t.Errorf("broken rules = %v, want %v; the report is %v", broken, want, report.Rows)
	}
	if !slices.ContainsFunc(report.Rows, func(r fidelity.Row) bool { return r.CheckName == fidelity.CheckRules }) {
		t.Errorf("the report is %v, want it to say which rules are not checked", report.Rows)
	}
}

func TestRepairCopiesNoValueThatAFunctionCouldReveal(t *testing.T) {
	t.Parallel()
	source := loadFixture(t, "relations.sql")
	source.Exec(t, source.Database, `CREATE FUNCTION recipients() RETURNS SETOF text LANGUAGE sql SECURITY DEFINER
		AS 'SELECT recipient FROM public.notices'`)

	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	report := source.Build(t.Context(), t, "later", seed.Options{Projection: dataset.Projection{From: now, To: now.AddDate(0, 0, 90),
		Targets: map[string]int64{"public.people": 368, "public.notices": 1100}}})
	source.Expect(t, "later", map[string]string{
		"no new login was copied": "SELECT NOT EXISTS (SELECT FROM notices JOIN people p ON login = recipient WHERE p.id > 300)",
	})

	isRecipient := func(d difference.Difference) bool { return d.Column == "recipient" }
	if broken := report.Differences.Of(difference.BrokenRule); !slices.ContainsFunc(broken, isRecipient) {
		t.Errorf("broken rules = %v, want that of recipient among them", broken)
	}
}

func TestBookkeepingStaysTrueOrIsReported(t *testing.T) {
	t.Parallel()
	source := loadFixture(t, "bookkeeping.sql")
	source.Expect(t, source.Database, bookkeeping)

	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	report := source.Build(t.Context(), t, "later", seed.Options{
		Projection: dataset.Projection{From: now, To: now.AddDate(0, 0, 90), Targets: map[string]int64{
			"public.projects": 122, "public.issues": 2200, "public.reviews": 860, "public.last_numbers": 244, "public.runs": 980,
			"public.run_states": 2850, "public.mirrors": 122, "public.pages": 122, "public.versions": 2200,
		}},
	})
	source.Expect(t, "later", bookkeeping)
	const realPages = "SELECT string_agg((published, first_id)::text, '' ORDER BY id) FROM pages WHERE id <= 100"
	if got, want := source.Query(t, "later", realPages)[0][0], source.Query(t, source.Database, realPages)[0][0]; got != want {
		t.Errorf("the real pages are %s, want them unchanged: %s", got, want)
	}

	var broken []string
	for _, d := range report.Differences.Of(difference.BrokenRule, difference.NotGrown) {
		broken = append(broken, d.Subject())
	}
	want := []string{"column public.pages.published", "column public.mirrors.code"}
	if !slices.Equal(broken, want) {
		t.Errorf("broken rules = %v, want %v; the report is %v", broken, want, report.Rows)
	}

	report.SummarizeWarnings()
	const warning = "generated rows break a rule in public.mirrors, public.pages; see foreshadow.instance_differences"
	if got := report.Rows[len(report.Rows)-1].Result; got != warning {
		t.Errorf("warning = %q, want %q", got, warning)
	}
}
