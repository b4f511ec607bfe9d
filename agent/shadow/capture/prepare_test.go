package capture

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/pgtest"
)

// prepare runs all steps as the role and returns what was refused.
func prepare(t *testing.T, pg *pgtest.Server, role, db string, p Preparation) (ran, refused []Step) {
	t.Helper()
	c, err := pgx.Connect(t.Context(), pg.DSN(role, db))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close(t.Context()) }()
	steps, err := p.Plan(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range steps {
		if _, err := c.PgConn().Exec(t.Context(), s.SQL).ReadAll(); err != nil {
			t.Logf("%s: %s: %v", role, s.Shown, err)
			refused = append(refused, s)
		}
	}
	return steps, refused
}

// password is a verifier as a plan gets it.
const password = "SCRAM-SHA-256$4096:IoB/Y1o0nwJNZoolZqE+9w==$hhPxEpmjv0bOGZJJ0nkPU4mSfjHGEqPBRnBACFY55TM=" +
	":qgp0GH2ZIg9xIk2J5Xmqr15HQLWmC4CR2q2JX7gPhK4="

func TestPreparationIsCompleteAndIdempotent(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE ROLE "the shop"; CREATE TABLE mine (id int PRIMARY KEY); CREATE TABLE sold (id int PRIMARY KEY);
		ALTER TABLE sold OWNER TO "the shop"`)
	steps, refused := prepare(t, pg, "postgres", "postgres", Preparation{Verifier: password, Owners: true})
	if len(refused) > 0 || len(steps) < 8 {
		t.Errorf("of %q these were refused: %q; want at least 8 steps and none refused", steps, refused)
	}
	for _, s := range steps {
		if strings.Contains(s.Shown, "SCRAM") || strings.Contains(s.Shown, "GRANT postgres TO") {
			t.Errorf("a step must not show a verifier, nor grant an administrator: %s", s.Shown)
		}
	}

	pg.Exec(t, "postgres", "CREATE TABLE later (id int PRIMARY KEY)")
	if later, _ := prepare(t, pg, "postgres", "postgres", Preparation{Verifier: password, Owners: true}); len(later) != 1 {
		t.Errorf("for a new table of the superuser's a run does %q", later)
	}
	if again, _ := prepare(t, pg, "postgres", "postgres", Preparation{Verifier: password, Owners: true}); len(again) > 0 {
		t.Errorf("a second run would do %q, want none", again)
	}

	for _, f := range check(t, pg.DSN(Role, "postgres")) {
		if f.Level == Error || strings.Contains(f.What, "belongs to another role") {
			t.Errorf("still lacking: %s", f.What)
		}
	}
	if got := pg.Query(t, "postgres", "SELECT rolpassword FROM pg_authid WHERE rolname = 'foreshadow'"); got[0][0] != password {
		t.Errorf("the password is %s, want %v", got[0][0], password)
	}
}

// A superuser imitates what the service adds: event triggers, and replication by members of rds_replication.
func TestPreparationWorksWithoutSuperuser(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE ROLE rds_superuser; CREATE ROLE rds_replication; CREATE ROLE master LOGIN CREATEROLE;
		GRANT rds_superuser, rds_replication, pg_monitor, pg_read_all_data TO master WITH ADMIN OPTION;
		CREATE ROLE shop LOGIN ADMIN master`)
	pg.Exec(t, "postgres", "CREATE DATABASE shop OWNER master")
	pg.Exec(t, "shop", `CREATE TABLE kept (id int PRIMARY KEY, n int); CREATE TABLE sold (id int PRIMARY KEY, n int);
		ALTER TABLE kept OWNER TO master; ALTER TABLE sold OWNER TO shop`)
	_, refused := prepare(t, pg, "master", "shop", Preparation{Verifier: password, Owners: true})
	if len(refused) != 2 || !strings.Contains(refused[0].SQL, "EXTENSION") || !strings.Contains(refused[1].SQL, "EVENT TRIGGER") {
		t.Fatalf("refused: %q; want the extension and the event trigger", refused)
	}

	functions, triggers, _ := strings.Cut(refused[1].SQL, "DROP EVENT TRIGGER")
	pg.Exec(t, "shop", "SET ROLE master; "+functions+"; RESET ROLE; DROP EVENT TRIGGER"+triggers)
	pg.Exec(t, "shop", "ALTER ROLE foreshadow REPLICATION")
	s := source(t, pg.DSN(Role, "shop"))
	catalog, err := s.Catalog(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var tables []*Table
	for i := range catalog.Tables {
		tables = append(tables, &catalog.Tables[i])
	}

	published, err := s.Publish(t.Context(), tables)
	if err != nil || len(published.Refused) > 0 || len(published.Members) != 2 {
		t.Errorf("the agent cannot publish: %+v, %v", published, err)
	}
	for _, table := range []string{"kept", "sold"} {
		pg.Exec(t, "shop", "SET ROLE "+map[string]string{"kept": "master", "sold": "shop"}[table]+"; ALTER TABLE "+table+
			" DROP CONSTRAINT "+table+"_pkey; UPDATE "+table+" SET n = 1; RESET ROLE")
	}
	if left := pg.Query(t, "shop", "SELECT tablename FROM pg_publication_tables WHERE pubname = 'foreshadow'"); len(left) > 0 {
		t.Errorf("still published: %q; want none", left)
	}
}
