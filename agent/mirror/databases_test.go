package mirror_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/catalog"
	"foreshadow/sql/sqlerr"
)

// A dropped database keeps its last schema until another gets its name. The agent's sessions must not block the drop.
func TestFollowsCreatedAndDroppedDatabases(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", "CREATE TABLE goods (id int PRIMARY KEY)")
	p.CreateDatabase(t, "rdsadmin") // belongs to a managed service, and is never listed
	found := make(chan mirror.Found, 20)
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"), All: true,
		CatalogSQL: catalog.SQL, Poll: 50 * time.Millisecond,
		Found: func(f mirror.Found) { found <- f }}}
	f.run(t)
	present := func(want ...string) (closed map[string]string) {
		t.Helper()
		for {
			select {
			case got := <-found:
				if slices.Equal(got.Open, want) {
					return got.Closed
				}
			case <-deadline(t).Done():
				t.Fatalf("timed out waiting until the primary's databases are %q", want)
			}
		}
	}
	const listTables = "SELECT relname, oid FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'"
	tables := func(database, want string) {
		t.Helper()
		pacetest.Eventually(t, "the tables of "+database+" are "+want, func() bool {
			s, err := f.Session(t.Context(), "postgres", map[string]string{"database": database})
			if err != nil {
				return false
			}
			defer s.Close()
			rows, _, err := do(t, s, listTables)
			return fmt.Sprint(rows, err) == want
		})
	}
	has := func(database string) string {
		return fmt.Sprint(p.Query(t, database, listTables), nil)
	}
	present("shop")
	p.CreateDatabase(t, "late")
	p.Exec(t, "late", "CREATE TABLE first (id int PRIMARY KEY)")
	present("shop", "late")
	old := has("late")
	tables("late", old)
	tables("shop", has("shop"))

	p.Exec(t, "postgres", "ALTER DATABASE late ALLOW_CONNECTIONS false")
	if why := present("shop")["late"]; why != "it does not allow connections" {
		t.Errorf("reason for omitting the database = %q, want that it does not allow connections", why)
	}
	p.Exec(t, "postgres", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'late' "+
		"AND application_name NOT LIKE 'foreshadow%'") // the test's own
	p.Exec(t, "postgres", "DROP DATABASE late")
	p.Exec(t, "shop", "CREATE TABLE more (id int PRIMARY KEY)")
	tables("shop", has("shop"))
	tables("late", old)
	if w := strings.Join(f.Warnings("late"), "; "); !strings.Contains(w, "late: database was dropped or closed") {
		t.Errorf("the warnings are %q, want one about the dropped database", w)
	}

	p.CreateDatabase(t, "late")
	p.Exec(t, "late", "CREATE TABLE second (id int PRIMARY KEY)")
	tables("late", has("late"))
	f.stop()
	f.run(t)
	tables("late", has("late"))
}

// A dropped database whose schema cannot be restored is refused. An empty one would look
// as if it had never had a table. Its instances are open to roles that the primary has.
func TestDroppedDatabaseWithoutOIDsIsRefused(t *testing.T) {
	if pgtest.Major(t) >= 18 {
		t.Skip("SKIPPED: pg_dump keeps the OIDs there whether the role may read sequences or not")
	}
	t.Parallel()
	p := pgtest.Start(t)
	p.Exec(t, "postgres", "CREATE ROLE agent LOGIN")
	for _, name := range []string{"shop", "late"} {
		p.CreateDatabase(t, name)
		p.Exec(t, name, "CREATE TABLE goods (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY); GRANT SELECT ON goods TO agent")
	}

	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("agent", "shop"), All: true,
		CatalogSQL: catalog.SQL, Poll: 50 * time.Millisecond}}
	f.run(t)
	connect := func(database string) string {
		s, err := f.Session(deadline(t), "postgres", map[string]string{"database": database})
		if err != nil {
			return err.Error()
		}
		defer s.Close()
		rows, _, err := do(t, s, "SELECT count(*)::text FROM pg_class WHERE relname = 'goods' AND oid < 1000000000")
		return fmt.Sprint(rows, err)
	}

	if got := connect("late"); got != "[[0]] <nil>" {
		t.Fatalf("without access to sequences, tables with the primary's OIDs = %s, want 0", got)
	}
	p.Exec(t, "postgres", "ALTER DATABASE late ALLOW_CONNECTIONS false")
	p.Exec(t, "shop", "GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO agent")
	for _, change := range []string{"SELECT", "CREATE TABLE more (id int PRIMARY KEY)"} { // it stays so in later copies
		p.Exec(t, "shop", change)
		if err := f.Refresh(deadline(t)); err != nil {
			t.Fatal(err)
		}
		if shop, late := connect("shop"), connect("late"); shop != "[[1]] <nil>" || !strings.Contains(late, "cannot be read") {
			t.Errorf("shop = %s, late = %s; want one table and a refusal", shop, late)
		}
	}

	p.Exec(t, "postgres", "CREATE ROLE guest LOGIN; GRANT CONNECT ON DATABASE shop TO agent; REVOKE CONNECT ON DATABASE shop FROM PUBLIC")
	if err := f.Refresh(deadline(t)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ role, database, want string }{
		{"postgres", "shop", ""}, {"guest", "shop", sqlerr.InsufficientPrivilege}, {"nobody", "shop", sqlerr.InvalidAuthorization},
		{"guest", "late", ""}, {"guest", "unknown", ""}, {"nobody", "late", sqlerr.InvalidAuthorization},
	} {
		if err := f.MayConnect(deadline(t), c.role, c.database); sqlerr.Code(err) != c.want {
			t.Errorf("MayConnect(%s, %s) = %v, want SQLSTATE %q", c.role, c.database, err, c.want)
		}
	}
}
