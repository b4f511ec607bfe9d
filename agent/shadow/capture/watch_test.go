package capture

import (
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

func TestFingerprintIgnoresTemporaryTables(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	s := source(t, pg.DSN("postgres", "postgres"))
	c, app := pg.Conn(t, "postgres"), pg.Conn(t, "postgres")
	last := ""
	for _, step := range []struct {
		sql     string
		changes bool
	}{
		{"CREATE TABLE t (id int PRIMARY KEY)", true},
		{"CREATE TEMP TABLE passing (id serial PRIMARY KEY, note text); CREATE TEMP VIEW v AS SELECT * FROM passing", false},
		{"ALTER TABLE passing ADD more text; DROP TABLE passing CASCADE", false},
		{"ALTER TABLE t ADD note text", true},
		{"CREATE INDEX ON t (note)", true},
	} {
		run(t, app, step.sql)
		now, err := s.fingerprint(t.Context(), c, fingerprint{})
		if err != nil {
			t.Fatal(err)
		}
		if (now.hash != last) != step.changes {
			t.Errorf("%s: the hash changes: %t; want %t", step.sql, !step.changes, step.changes)
		}
		last = now.hash
	}
}
