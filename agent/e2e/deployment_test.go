package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal/dismiss"
)

// The table is too large for a small copy, which therefore lacks its files.
const eventsSQL = `; CREATE TABLE library.events AS SELECT i AS id, repeat('x', 500) AS body FROM generate_series(1, 20000) i;
	ALTER TABLE library.events ADD PRIMARY KEY (id)`

func TestTrialInterruptsAndRollsBackADeployment(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, 5432)
	primary.QueryOnly(t).Exec(t, "postgres", librarySQL+eventsSQL)
	c := newOneCommand(t, primary)
	c.write(t, dismiss.File, dismiss.ID("the copy is as large as production")+"\n3a29bbed2d96  # no transaction holds a table for long\n")
	test := func(args ...string) *exec.Cmd {
		return c.command(t, append([]string{"test", "--dump=shop.dump", "--data-dir=kept", "--with=max_block=1 min"}, args...)...)
	}
	if err := os.Mkdir(filepath.Join(c.dir, "migrations"), 0o755); err != nil {
		t.Fatal(err)
	}

	c.write(t, "migrations/1_kind.up.sql", "ALTER TABLE library.events ADD kind int;")
	c.write(t, "migrations/2_index.up.sql", "CREATE INDEX CONCURRENTLY by_kind ON library.events (kind);")
	c.write(t, "migrations/2_index.down.sql", "DROP INDEX CONCURRENTLY library.by_kind;")
	c.expect(t, test("--migration=migrations", "--tool=golang-migrate", "--rollback"), 2, "1_kind.up.sql", "down migration")

	c.write(t, "migrations/1_kind.down.sql", "-- The name is wrong.\nALTER TABLE library.events DROP sort;")
	c.expect(t, test("--migration=migrations", "--tool=golang-migrate", "--rollback"), 1,
		"fail: the rollback ends with an error [rollback]", "migrations/1_kind.down.sql:2")

	c.write(t, "migrations/1_kind.down.sql", "ALTER TABLE library.events DROP kind;")
	c.expect(t, test("--migration=migrations", "--tool=golang-migrate", "--rollback"), 0,
		"the rollback restores the schema and the rows", "run DROP INDEX CONCURRENTLY library.by_kind", "before any second run")

	c.expect(t, test("--rollback-command=psql -qX -c 'ALTER TABLE library.events DROP kind'", "--",
		"psql", "-qX", "-c", "ALTER TABLE library.events ADD kind int, ADD sort int"), 1, "column library.events.sort remains after the rollback")
}
