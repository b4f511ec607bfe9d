package orchestrator_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/postgres/restore"
)

// securedSQL is a database in which rows of memberships and seats decide who sees which documents.
const securedSQL = `
CREATE ROLE ann LOGIN;
CREATE TABLE users (id int PRIMARY KEY); INSERT INTO users SELECT generate_series(1, 30);
CREATE TABLE projects (id int PRIMARY KEY); INSERT INTO projects SELECT generate_series(1, 30);
CREATE TABLE memberships (user_id int REFERENCES users, project_id int REFERENCES projects, PRIMARY KEY (user_id, project_id));
INSERT INTO memberships SELECT u, p FROM generate_series(1, 30) u, generate_series(1, 30) p WHERE (u + p) % 7 = 0;
CREATE TABLE seats (id int PRIMARY KEY, user_id int REFERENCES users, project_id int REFERENCES projects, UNIQUE (user_id, project_id));
INSERT INTO seats SELECT row_number() OVER (), * FROM memberships;
CREATE TABLE documents (id int PRIMARY KEY, project_id int REFERENCES projects);
INSERT INTO documents SELECT i, 1 + i % 30 FROM generate_series(1, 100) i;
CREATE TABLE articles (id int PRIMARY KEY, status text, created_at timestamptz NOT NULL);
INSERT INTO articles SELECT i, CASE WHEN i > 95 THEN 'draft' ELSE 'public' END, date '2026-08-14' + i FROM generate_series(1, 100) i;
CREATE FUNCTION granted() RETURNS bool LANGUAGE sql AS 'SELECT false';
ALTER TABLE documents ENABLE ROW LEVEL SECURITY; GRANT SELECT ON documents TO ann;
CREATE POLICY everybody ON documents USING (true);
CREATE POLICY hidden ON documents AS RESTRICTIVE FOR SELECT TO ann USING (granted())`

// lacking is a primary whose dump is edited to need something that this host lacks.
type lacking struct {
	*primary
	edits *strings.Replacer
}

func (l lacking) SchemaDump(ctx context.Context, name string) (roles, pre, post string, err error) {
	if roles, pre, post, err = l.primary.SchemaDump(ctx, name); err != nil {
		return "", "", "", err
	}
	for _, file := range []string{pre, post} {
		text, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(file, []byte(l.edits.Replace(string(text))), 0o600)
		}
		if err != nil {
			return "", "", "", err
		}
	}
	return roles, pre, post, nil
}

func TestExtensionsNeitherRevealNorDuplicateRows(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, `CREATE EXTENSION citext; CREATE ROLE ann LOGIN;
		CREATE TABLE notes (id int PRIMARY KEY, label citext); INSERT INTO notes VALUES (1, 'SECRET');
		CREATE FUNCTION is_open(n notes) RETURNS bool LANGUAGE sql AS $$ SELECT n.label <> 'secret' $$;
		CREATE FUNCTION list() RETURNS SETOF int SECURITY DEFINER LANGUAGE sql AS 'SELECT id FROM notes n WHERE is_open(n)';
		CREATE VIEW listed AS SELECT list(); CREATE VIEW unaffected AS SELECT id FROM notes;
		ALTER TABLE notes ENABLE ROW LEVEL SECURITY; CREATE POLICY visible ON notes USING (is_open(notes));
		GRANT SELECT ON notes, listed, unaffected TO ann`)
	p.growth = map[string]float64{"public.notes": 1}

	// The INSERT imitates an extension that fills its own table, as PostGIS does.
	const owner = "ALTER TABLE public.notes OWNER"
	edits := strings.NewReplacer("EXISTS citext", "EXISTS missing", owner, "INSERT INTO public.notes VALUES (1);"+owner)
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Schema = lacking{p, edits} })
	build(t, o, "substituted", nil)

	got := query(t, enter(t, o, "substituted", "ann"), `SELECT concat_ws(' ', count(*), (SELECT count(*) FROM unaffected),
		has_table_privilege('listed', 'SELECT'), has_function_privilege('list()', 'EXECUTE')) FROM notes`)[0]
	if want := "0 1 f f"; got != want {
		t.Errorf("row counts and privileges = %q, want %q", got, want)
	}
}

//suite:core
func TestInstanceRevealsNoRowsHiddenByRowSecurity(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, securedSQL)
	p.growth = map[string]float64{"public.memberships": 400, "public.seats": 400}
	p.own = restore.Database{Absent: []string{"publication sales"},
		ServerSettings: restore.ServerSettings{"random_page_cost": "1.25", "default_statistics_target": "7",
			"TimeZone": "No/Where"}}
	edits := strings.NewReplacer("granted())", "missing())")
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Schema = lacking{p, edits} })
	build(t, o, "secured", nil)
	conn := enter(t, o, "secured", "postgres")
	for what, sql := range map[string]string{
		"members":    "SELECT count(*) >= 128 AND bool_and((user_id + project_id) % 7 = 0) FROM memberships",
		"seats":      "SELECT count(*) >= 128 AND bool_and(coalesce((user_id + project_id) % 7 = 0, false)) FROM seats",
		"drafts":     "SELECT count(*) = 5 FROM articles WHERE status = 'draft'",
		"costs":      "SELECT current_setting('random_page_cost') = '1.25'",
		"statistics": "SELECT max(cardinality(histogram_bounds::text::text[])) = 8 FROM pg_stats WHERE tablename = 'documents'",
	} {
		if got := query(t, conn, sql); got[0] != "t" {
			t.Errorf("%s: %v, want t", what, got)
		}
	}

	if got := query(t, enter(t, o, "secured", "ann"), "SELECT count(*) FROM documents"); got[0] != "0" {
		t.Errorf("ann sees %s documents, want 0", got[0])
	}
	const want = "incomplete: lacks all or part of documents hidden, time zones;"
	if got := o.Registry.List()[0].Message; !strings.HasPrefix(got, want) {
		t.Errorf("message = %q, want %q", got, want)
	}

	notes := ""
	for _, r := range o.Registry.Reports() {
		notes += r.Relation + ": " + r.Result + "\n"
	}
	for _, want := range []string{"documents hidden: not restored", "lets no row through", "publication sales: left out",
		`lacks time zone "No/Where"`} {
		if !strings.Contains(notes, want) {
			t.Errorf("the report does not say %q:\n%s", want, notes)
		}
	}
}

// secured are policies on tables with notes of ann, of bob and of nobody, and how many of these ann sees once texts are
// masked.
var secured = []struct {
	policy string
	seen   int
}{
	{"USING (id > 1)", 2},
	{"USING (owner IS NULL)", 1},
	{"USING (state = 'open')", 2},
	{"USING (state <> 'open')", 1},
	{"USING (state IN ('open', 'new') AND id > 1)", 1},
	{"USING (granted(id))", 3},
	{"USING (owner <> current_user)", 0},
	{"USING (owner IS NULL OR owner = current_user)", 0},
	{"USING (hidden IS NULL OR hidden = current_user)", 0},
	{"USING (NOT owned(id))", 0},
	{"USING (id NOT IN (SELECT n FROM own_notes))", 0},
	{"USING (id NOT IN (SELECT o.id FROM notes0 o WHERE o.owner = current_user))", 0},
	{"USING (to_jsonb(notes12) ->> 'owner' <> current_user)", 0},
	{"USING (true); CREATE POLICY others ON notes13 AS RESTRICTIVE USING (owner IS DISTINCT FROM current_user)", 0},
	{"USING (bobs IS NOT TRUE)", 0},
	{"USING (NOT EXISTS (SELECT FROM notes6 o WHERE o.id = notes15.id))", 0}, // which sees less of notes6 than the primary
	{"USING (id = current_setting('app.tenant')::int - 123455)", 1},
}

func TestMaskingKeepsSafePoliciesAndDeniesTheOthers(t *testing.T) {
	t.Parallel()
	sql := "CREATE ROLE ann LOGIN;"
	for i, c := range secured {
		sql += fmt.Sprintf(`CREATE TABLE notes%d (id int PRIMARY KEY, owner text, state text, hidden text,
				bobs bool GENERATED ALWAYS AS (hidden = 'bob') STORED);
			INSERT INTO notes%[1]d VALUES (1, 'ann', 'open', 'ann'), (2, 'bob', 'done', 'bob'), (3, NULL, 'open', 'bob');
			GRANT SELECT ON notes%[1]d TO ann; ALTER TABLE notes%[1]d ENABLE ROW LEVEL SECURITY;`, i)
		if i == 0 {
			sql += `CREATE VIEW own_notes AS SELECT id AS n FROM notes0 WHERE owner = current_user; GRANT SELECT ON own_notes TO ann;
				CREATE FUNCTION granted(int) RETURNS bool LANGUAGE sql AS $$ SELECT current_user = 'ann' $$;
				CREATE FUNCTION owned(int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN RETURN found($1); END $$;
				CREATE FUNCTION found(int) RETURNS bool LANGUAGE sql SECURITY DEFINER AS
					$$ SELECT EXISTS (SELECT FROM notes0 WHERE id = $1 AND owner = session_user) $$;`
		}
		sql += fmt.Sprintf("CREATE POLICY p ON notes%d %s;", i, c.policy)
	}

	p := newPrimary(t, sql)
	p.growth = map[string]float64{"public.notes0": 3}
	p.own = restore.Database{Comment: "ask Quill", ServerSettings: restore.ServerSettings{"app.boss": "quill"},
		StoredSettings: []restore.Settings{{Values: []string{"app.key=quill=s3cret", "app.debug=on", "app.tenant=123457",
			"plpgsql.variable_conflict=use_column", "work_mem=5MB"}}}}
	o := newOrchestrator(t, p, func(o *orchestrator.Options) { o.Masking = p.masked })
	build(t, o, "masked", nil)
	conn := enter(t, o, "masked", "ann")
	said := query(t, conn, `SELECT shobj_description(oid, 'pg_database'), current_setting('app.key'), current_setting('app.boss'),
		current_setting('app.debug'), current_setting('work_mem'), current_setting('plpgsql.variable_conflict')
		FROM pg_database WHERE datname = current_database()`)[0]
	if !regexp.MustCompile(`^\w{3} \w{5}\|\w{5}=\w\d\w{4}\|\w{5}\|on\|5MB\|use_column$`).MatchString(said) ||
		regexp.MustCompile(`(?i)quill|s3cret`).MatchString(said) {
		t.Errorf("the comment and the settings are %s, want only their free text masked", said)
	}

	closed := 0
	for i, c := range secured {
		if got := query(t, conn, fmt.Sprintf("SELECT count(*) FROM notes%d", i)); got[0] != fmt.Sprint(c.seen) {
			t.Errorf("%s: ann sees %s notes, want %d", c.policy, got[0], c.seen)
		}
		if c.seen == 0 {
			closed++
		}
	}

	for _, r := range o.Registry.Reports() {
		if strings.Contains(r.Result, "lets no row through") {
			closed--
		}
	}
	if closed != 0 {
		t.Errorf("the report lacks %d policies that let no row through", closed)
	}
}

// masked plans that all texts are masked, and one column is emptied in two tables.
func (p *primary) masked(ctx context.Context, _ string, o masking.Options) (masking.Plan, error) {
	schema, err := masking.ReadSchema(ctx, func(_ context.Context, sql string) (out []string, err error) {
		for _, r := range p.Query(p.t, p.db, sql) {
			out = append(out, r[0])
		}
		return out, nil
	})
	if err != nil {
		return masking.Plan{}, err
	}
	var rules []masking.Rule
	for _, table := range []string{"notes8", "notes14"} {
		rule, err := masking.ParseRule("MASK COLUMN " + table + ".hidden USING null")
		if err != nil {
			return masking.Plan{}, err
		}
		rules = append(rules, rule)
	}
	o.Mode = masking.Strict
	return masking.Make(schema, rules, o)
}
