package ledger

import (
	"fmt"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

func TestEachToolsLedgerYieldsItsEntries(t *testing.T) {
	t.Parallel()
	s := pgtest.Start(t)
	tested := map[string]bool{}
	for _, c := range []struct{ table, columns, rows, want string }{
		{"schema_migrations", "version bigint, dirty bool", "(41, false)", "[[41 t   f]]"},
		{"schema_migrations", "version bigint, dirty bool", "(42, true)", "[[42 t   t]]"},
		{"schema_migrations", "version text", "('01'), ('03')", "[[01 f   f] [03 f   f]]"},
		{"flyway_schema_history", "installed_rank int, version text, description text, type text, checksum int, success bool",
			`(1, '1', 'base', 'BASELINE', NULL, true), (2, '2', 'a', 'SQL', 1, true), (3, '2', 'a', 'UNDO_SQL', 2, true),
			(9, NULL, 'view', 'SQL', 3, true), (10, NULL, 'view', 'SQL', -4, true), (11, '3', 'b', 'SQL', 5, false)`,
			"[[1 t base  f] [3 f b 5 t] [R__view f view -4 f]]"},
		{"databasechangelog", "author text, id text, filename text, md5sum text", "('ann', '1', 'a.sql', '9:ab')",
			"[[ann:1 f a.sql 9:ab f]]"},
		{"goose_db_version", "id int, version_id bigint, is_applied bool", "(0, 0, true), (1, 1, true), (2, 2, true), (3, 2, false)",
			"[[1 f   f]]"},
		{"gorp_migrations", "id text", "('1_a.sql')", "[[1_a.sql f   f]]"},
		{"schema_migrations", "version text, statements text[], name text", "('20260101', '{}', 'a')", "[[20260101 f a  f]]"},
		{"refinery_schema_history", "version int", "(3)", "[[3 f   f]]"},
		{"__drizzle_migrations", "hash text, created_at bigint", "('ab', 1700000000000)", "[[1700000000000 f  ab f]]"},
		{"__drizzle_migrations", "hash text, created_at bigint, name text", "('ab', NULL, '1_a')", "[[ f 1_a ab f]]"},
		{"pgmigrations", "name text", "('1_a')", "[[1_a f   f]]"},
		{"_sqlx_migrations", "version bigint, description text, checksum bytea, success bool",
			`(1, 'a', '\x0aff', true), (2, 'b', NULL, false)`, "[[1 f a 0aff f] [2 f b  t]]"},
		{"__diesel_schema_migrations", "version text", "('20260102030405')", "[[20260102030405 f   f]]"},
		{"_prisma_migrations", "migration_name text, checksum text, finished_at date, rolled_back_at date",
			"('1_a', 'ab', '2026-01-01', NULL), ('2_b', 'cd', NULL, '2026-01-01'), ('3_c', 'ef', NULL, NULL)",
			"[[1_a f  ab f] [3_c f  ef t]]"},
	} {
		tested[c.table] = true
		s.Exec(t, "postgres", "DROP TABLE IF EXISTS "+c.table+"; CREATE TABLE "+c.table+" ("+c.columns+"); INSERT INTO "+
			c.table+" VALUES "+c.rows)
		if got := fmt.Sprint(s.Query(t, "postgres", EntriesSQL(c.table, Table{Schema: "public", Name: c.table}))); got != c.want {
			t.Errorf("%s with %s: entries = %s, want %s", c.table, c.rows, got, c.want)
		}
	}
	if len(tested) != len(Formats()) {
		t.Errorf("%d of %d ledgers are tested", len(tested), len(Formats()))
	}
}
