package migrations

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The comments of the original files stand before the first statement, as the agent returns them.
const rewrittenPart = `BEGIN;
-- +goose Up
-- +migrate Up
-- migrate:up
--changeset a:1
-- For the report.
DO $$ BEGIN IF false THEN DROP INDEX i; END IF; END $$;
COMMIT;

CREATE INDEX CONCURRENTLY IF NOT EXISTS i ON t (a);
`

func TestEachToolRunsTheStepsOfAReplacementSeparately(t *testing.T) {
	t.Parallel()
	for _, tool := range tools {
		original := &Plan{tool: tool, lastVersion: "20260101000007"}
		original.origin = &reader{tool: tool, selected: []*migration{{file: &file{}}}}
		replacement := original.Replace([]string{rewrittenPart, "VACUUM t;\n"})
		plan, err := Read(Options{Path: writeFiles(t, replacement.Files), Tool: replacement.Tool})
		if err != nil {
			t.Errorf("%s: %v in %q", tool.name, err, replacement.Files)
			continue
		}

		var words []string
		for _, p := range splitQuery(plan.Script) {
			if word, _, _ := strings.Cut(strings.TrimSuffix(p.statement, ";"), " "); !p.isEmpty() && word != "RESET" && word != "COMMIT" {
				words = append(words, strings.TrimSpace(word))
			}
		}
		want := "BEGIN DO CREATE VACUUM"
		if tool.resumesAtStep {
			want = "CREATE BEGIN DO CREATE DO VACUUM"
		}
		if got := strings.Join(words, " "); got != want || !strings.Contains(fmt.Sprint(replacement.Files), "For the report") {
			t.Errorf("%s: statements = %s, want %s and the comment, in:\n%s", tool.name, got, want, plan.Script)
		}
	}
}

func writeFiles(t *testing.T, files []File) (dir string) {
	dir = t.TempDir()
	for _, f := range files {
		writeFile(t, filepath.Join(dir, f.Name), f.Text)
	}
	return dir
}

// Each directory has a down migration in a transaction, and most have one that must not run in a transaction.
var reversibleDirectories = map[string][]File{
	"bun": {{"1_a.up.sql", "SELECT 2"}, {"1_a.tx.down.sql", "DROP TABLE a; DROP TABLE b"},
		{"2_b.up.sql", "SELECT 2"}, {"2_b.down.sql", "DROP INDEX CONCURRENTLY i"}},
	"dbmate": {{"1_a.sql", "-- migrate:up\nSELECT 2\n-- migrate:down\nDROP TABLE a; DROP TABLE b"},
		{"2_b.sql", "-- migrate:up\nSELECT 2\n-- migrate:down transaction:false\nDROP INDEX CONCURRENTLY i"}},
	"diesel": {{"1_a/up.sql", "SELECT 2"}, {"1_a/down.sql", "DROP TABLE a; DROP TABLE b"}, {"2_b/up.sql", "SELECT 2"},
		{"2_b/down.sql", "DROP INDEX CONCURRENTLY i"}, {"2_b/metadata.toml", "run_in_transaction = false"}},
	"flyway": {{"V1__a.sql", "SELECT 2"}, {"U1__a.sql", "DROP TABLE a; DROP TABLE b"},
		{"V2__b.sql", "SELECT 2"}, {"U2__b.sql", "DROP INDEX CONCURRENTLY i"}},
	"golang-migrate": {{"1_a.up.sql", "SELECT 2"}, {"1_a.down.sql", "DROP TABLE a; DROP TABLE b -- last"},
		{"2_b.up.sql", "SELECT 2"}, {"2_b.down.sql", "DROP INDEX CONCURRENTLY i; -- last"}},
	"goose": {{"1_a.sql", "-- +goose Up\nSELECT 2;\n-- +goose Down\nDROP TABLE a;\nDROP TABLE b;"},
		{"2_b.sql", "-- +goose NO TRANSACTION\n-- +goose Up\nSELECT 2;\n-- +goose Down\nDROP INDEX CONCURRENTLY i;"}},
	"liquibase": {{"1_a.sql", "--liquibase formatted sql\n--changeset a:1\nSELECT 2\n--rollback DROP TABLE a; DROP TABLE b\n" +
		"--changeset a:2 runInTransaction:false\nSELECT 2\n--rollback DROP INDEX CONCURRENTLY i"}},
	"node-pg-migrate": {{"1_a.sql", "-- Up Migration\nSELECT 2\n-- Down Migration\nDROP TABLE a; DROP TABLE b"}},
	"plain": {{"1_a.sql", "SELECT 2"}, {"1_a.down.sql", "DROP TABLE a; DROP TABLE b"},
		{"2_b.sql", "SELECT 2"}, {"2_b.down.sql", "DROP INDEX CONCURRENTLY i"}},
	"prisma": {{"1_a/migration.sql", "SELECT 2"}, {"1_a/down.sql", "DROP TABLE a; DROP TABLE b"},
		{"2_b/migration.sql", "SELECT 2"}, {"2_b/down.sql", "DROP INDEX CONCURRENTLY i"}},
	"sql-migrate": {{"1_a.sql", "-- +migrate Up\nSELECT 2;\n-- +migrate Down\nDROP TABLE a;\nDROP TABLE b;"},
		{"2_b.sql", "-- +migrate Up\nSELECT 2;\n-- +migrate Down notransaction\nDROP INDEX CONCURRENTLY i;"}},
	"sqlx": {{"1_a.up.sql", "SELECT 2"}, {"1_a.down.sql", "DROP TABLE a; DROP TABLE b"},
		{"2_b.up.sql", "SELECT 2"}, {"2_b.down.sql", "-- no-transaction\nDROP INDEX CONCURRENTLY i"}},
}

func TestUndoingAReplacementRunsTheOriginalDownMigrationsOnce(t *testing.T) {
	t.Parallel()
	for tool, files := range reversibleDirectories {
		original, err := Read(Options{Path: writeFiles(t, files), Tool: tool, Rollback: true})
		if err != nil {
			t.Fatalf("%s: %v", tool, err)
		}

		// The second rewrite has fewer steps than the down migrations.
		for _, parts := range [][]string{{rewrittenPart, "VACUUM t;\n"}, {"VACUUM t;\n"}} {
			replacement := original.Replace(parts)
			plan, err := Read(Options{Path: writeFiles(t, replacement.Files), Tool: replacement.Tool, Rollback: true})
			if err != nil {
				t.Errorf("%s: %v in %q", tool, err, replacement.Files)
				continue
			}

			all := essentialStatements(plan.Rollback.Script)
			got := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == "SELECT 1" })
			want := essentialStatements(original.Rollback.Script)
			if !slices.Equal(got, want) || all[len(all)-1] == "SELECT 1" || len(plan.Rollback.Remarks) > 0 {
				t.Errorf("%s: undoing runs %q with the remarks %q, want %q at the end", tool, all, plan.Rollback.Remarks, want)
			}
		}
	}
}

func TestAReplacementOfAnIrreversibleMigrationCannotBeUndone(t *testing.T) {
	t.Parallel()
	for tool, f := range map[string]File{"dbmate": {"1_a.sql", "-- migrate:up\nSELECT 2"}, "diesel": {"1_a/up.sql", "SELECT 2"}} {
		original, err := Read(Options{Path: writeFiles(t, []File{f}), Tool: tool})
		if err != nil {
			t.Fatal(err)
		}
		plan, err := Read(Options{Path: writeFiles(t, original.Replace([]string{rewrittenPart}).Files), Tool: tool, Rollback: true})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(plan.Rollback.Script, "RAISE") != 1 {
			t.Errorf("%s: undoing runs %q, want one error", tool, plan.Rollback.Script)
		}
	}
}

func TestAResumedIndexBuildNeedsNoEarlierSearchPath(t *testing.T) {
	t.Parallel()
	const part = `DO $$ BEGIN DROP INDEX IF EXISTS app.i; END $$;
SET default_tablespace = fast;
SET search_path = app;
CREATE INDEX CONCURRENTLY IF NOT EXISTS i ON t (a);
RESET search_path;
`
	const build = "CREATE INDEX CONCURRENTLY IF NOT EXISTS i ON app.t (a)"
	want := []string{"SET default_tablespace = fast", build, "DO $$ BEGIN DROP INDEX IF EXISTS app.i; END $$", build}
	got := essentialStatements(strings.Join(dbmate.stepsOf(part), "\n"))
	if !slices.Equal(got[:len(got)-1], want) {
		t.Errorf("statements = %q, want %q and a check of the index", got, want)
	}
}

func TestJDBCIsNotTakenForAPooler(t *testing.T) {
	t.Parallel()
	const check = "SELECT current_setting('foreshadow_script.direct', true);"
	for _, tool := range []*tool{flyway, liquibase, goose} {
		got := tool.stepsOf(check)
		if isWaived := got[0] != check; isWaived != (tool != goose) || len(got) != 1 {
			t.Errorf("%s: steps = %q, want one, which turns the check off only for JDBC", tool.name, got)
		}
	}
}

func TestTheSearchPathDoesNotOutlastAStepThatTheToolRecords(t *testing.T) {
	t.Parallel()
	const part = `SET search_path = app;
BEGIN;
SET search_path TO app;
ALTER TABLE t ADD a int;
COMMIT;
DO $$ BEGIN
  SET search_path = app;
  COMMIT;
END $$;`
	got := dbmate.stepsOf(part)
	if len(got) != 2 || !strings.Contains(got[0], "SET LOCAL search_path TO app") ||
		!strings.Contains(got[1], "END $$;\nPERFORM set_config('search_path', previous_path, false);") {
		t.Errorf("steps = %q, want a transaction with a local setting, and a DO that restores the setting", got)
	}
}
