package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/report"
)

// The pause holds the locks for longer than max_block on any host.
const blockingMigration = `-- Loans get a token and a total.
ALTER TABLE library.loans ADD token uuid DEFAULT gen_random_uuid(), ADD seen timestamptz DEFAULT now();
ALTER TABLE library.members ADD total int;
UPDATE library.members SET total = id * 2;
DO $$ BEGIN PERFORM pg_sleep(4); END $$;
`

func TestBlockingMigrationIsRewrittenAndProven(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, 5432)
	primary.QueryOnly(t).Exec(t, "postgres", librarySQL+"; CREATE TABLE schema_migrations (version text)")
	c := newOneCommand(t, primary)
	c.write(t, dismiss.File, dismiss.ID("the copy is as large as production")+"\n") // the dump is complete
	test := func(args ...string) *exec.Cmd {
		return c.command(t, append([]string{"test", "--dump=shop.dump", "--data-dir=kept", "--with=max_block=2 s"}, args...)...)
	}
	prove := func(args ...string) (safer report.SaferMigration) {
		t.Helper()
		var got report.JSON
		out := c.expect(t, test(append([]string{"--format=json"}, args...)...), 1)
		if err := json.Unmarshal([]byte(out), &got); err != nil || got.SaferMigration == nil || got.SaferMigration.Proof == nil {
			t.Fatalf("report = %s, %v, want a proof", out, err)
		}
		return *got.SaferMigration
	}

	c.write(t, "7_loans.sql", "-- +goose Up\n"+strings.Replace(blockingMigration, "DO ", "-- +goose StatementBegin\nDO ", 1)+"-- +goose StatementEnd\n")
	c.expect(t, test("--migration=7_loans.sql", "--write-safer=safer"), 1, "fail: the migration blocks", "the files in safer passed",
		"equal those of the original", "only counted in: library.loans.token.", "for goose")
	written, err := os.ReadFile(filepath.Join(c.dir, "safer/8_safer.sql"))
	if err != nil || !strings.Contains(string(written), "Loans get a token") || !strings.Contains(string(written), "lock_timeout = '1000ms'") {
		t.Errorf("file = %s, %v, want the comment and a timeout", written, err)
	}
	c.expect(t, test("--migration=7_loans.sql", "--write-safer=safer"), 2, "safer is not empty")

	// A value that depends on the session differs, so the files must not be offered.
	c.write(t, "tool.sql", "SELECT count(*) FROM schema_migrations;\n"+blockingMigration+
		"UPDATE library.members SET phone = pg_backend_pid() WHERE id = 1;\nINSERT INTO schema_migrations VALUES ('7');")
	safer := prove("--write-safer=carried", "--allow-loss=library.members.phone", "--", "psql", "-qX", "--single-transaction", "--file=tool.sql")
	if left, _ := os.ReadDir(filepath.Join(c.dir, "carried")); len(left) > 0 || len(safer.Files) > 0 {
		t.Errorf("files = %v and %v, want none", left, safer.Files)
	}
	if p := safer.Proof; p.Verdict != "pass" || !slices.Equal(p.Differences, []string{"values of library.members.phone"}) {
		t.Errorf("proof = %+v, want a pass, and one column that differs", p)
	}

	c.write(t, "tool.sql", blockingMigration+"INSERT INTO schema_migrations VALUES ('7');")
	safer = prove("--write-safer=carried", "--", "psql", "-qX", "--single-transaction", "--file=tool.sql")
	if len(safer.Files) == 0 || strings.Contains(safer.Files[0].Text, "schema_migrations") || !strings.Contains(safer.Usage, "carry into your tool") {
		t.Errorf("rewrite = %+v, %+v, want SQL to carry into the tool, without its table", safer, safer.Proof)
	}
}
