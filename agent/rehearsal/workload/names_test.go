package workload

import (
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
)

func TestUsesFollowRenamesSearchPathsAndViews(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	server.Exec(t, "postgres", `CREATE TABLE people (id int PRIMARY KEY, handle text UNIQUE);
		CREATE TABLE pets (id int, nick text); CREATE VIEW nicks AS SELECT nick FROM pets;
		CREATE SCHEMA "A, b"; CREATE TABLE "A, b".pets (LIKE pets); CREATE ROLE tenant;
		ALTER ROLE tenant SET search_path = public; ALTER ROLE tenant IN DATABASE postgres SET search_path = "A, b", public;
		CREATE ROLE own; CREATE SCHEMA own; CREATE TABLE own.pets (LIKE pets)`)
	shape := func(table, column string) change.Relation {
		return change.Relation{Schema: "public", Name: table,
			Columns: []change.Column{{Name: "id", AttNum: 1}, {Name: column, AttNum: 3}}}
	}
	o.Lineages = []change.Lineage{{}, {Shapes: []change.Relation{shape("users", "nick"), shape("users", "login"),
		shape("people", "handle")}}}

	cases := []struct{ role, text, want string }{ // = marks an assignment
		{"", "SELECT users.nick, p.nick FROM users JOIN pets p USING (id)", "people.handle people.id pets.id pets.nick"},
		{"", `SELECT "public"."users"."login" FROM "public"."users"`, "people.handle"},
		{"", "SELECT s.nick FROM (SELECT nick FROM users) s", "people.handle"},
		{"", "UPDATE users u SET nick = $1 WHERE u.id = $2", "people.handle= people.id"},
		{"", "INSERT INTO users (id, nick) VALUES ($1, $2) ON CONFLICT (nick) DO UPDATE SET nick = excluded.nick",
			"people.handle= people.id="},
		{"", "SELECT FROM people WHERE EXISTS (SELECT FROM pets WHERE nick = handle)", "people.handle pets.nick"},
		{"", "SELECT to_json(p) FROM pets p", "pets.id pets.nick"},
		{"", "SELECT count(*) FROM pets", ""},
		{"", "SELECT * FROM nicks", "nicks.nick pets.nick"},
		{"tenant", "SELECT pets.nick, handle FROM pets, people", `"A, b".pets.nick people.handle`},
		{"tenant", "WITH pets AS (SELECT id FROM public.pets) SELECT * FROM pets", "pets.id"},
		{"own", "SELECT nick FROM pets", "own.pets.nick"},
	}
	for _, c := range cases {
		o.Statements = append(o.Statements, Statement{Text: c.text, Measured: true, Roles: strings.Fields(c.role)})
	}

	r := newTestReplay(t, o)
	for _, s := range r.Skipped() {
		t.Errorf("%s was skipped: %v", s.Text, s.Rejected)
	}
	for i, c := range cases {
		var columns []string
		for _, u := range r.Uses(i) {
			name := strings.TrimPrefix(u.Relation, "public.") + "." + u.Column
			if !u.Read {
				name += "="
			}
			if u.Column != "" {
				columns = append(columns, name)
			}
		}
		slices.Sort(columns)
		if got := strings.Join(columns, " "); got != c.want {
			t.Errorf("%s uses %q, want %q", c.text, got, c.want)
		}
	}
}
