//go:build migrationtools

package release

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"foreshadow/agent/rehearsal/migrations"
)

// Each directory has two migrations, whose down migrations differ in their transactions if the tool allows that. A letter in
// angle brackets stands for a statement that inserts it into the table trace.
var reversibleDirectories = map[string]map[string]string{
	"bun": {"1_a.up.sql": "SELECT 1", "1_a.tx.down.sql": "<a>\n--bun:split\n<b>",
		"2_b.tx.up.sql": "SELECT 1", "2_b.down.sql": "<c>\n<d>\n--bun:split\n<e>"},
	"dbmate": {"1_a.sql": "-- migrate:up transaction:false\nSELECT 1;\n-- migrate:down\n<a>\n<b>\n",
		"2_b.sql": "-- migrate:up\nSELECT 1;\n-- migrate:down transaction:false\nCREATE INDEX CONCURRENTLY i ON trace (n);\n"},
	"golang-migrate": {"1_a.up.sql": "SELECT 1", "1_other.down.sql": "<a>\n<b>",
		"2_b.up.sql": "SELECT 1", "2_b.down.sql": "CREATE INDEX CONCURRENTLY i ON trace (n);"},
	"goose": {"1_a.sql": "-- +goose Up\nSELECT 1;\n-- +goose Down\n<a>\n<b>\n",
		"2_b.sql": "-- +goose NO TRANSACTION\n-- +goose Up\nSELECT 1;\n-- +goose Down\n<c> <d>\n<e>\n"},
	"liquibase": {"the changes/a.sql": "--liquibase formatted sql\n--changeset a:1\nSELECT 1;\n--rollback <a>\n--rollback <b>\n" +
		"--changeset a:2 runInTransaction:false splitStatements:false\nSELECT 1;\n/* liquibase rollback\n<c>\n<d>\n*/\n"},
	"node-pg-migrate": {"1_a.sql": "-- Up Migration\nSELECT 1;\n-- Down Migration\n<a>\n<b>\n",
		"2_b.sql": "-- Down Migration\n<c>\n-- Up Migration\nSELECT 1;\n"},
	"sql-migrate": {"1_a.sql": "-- +migrate Up notransaction\nSELECT 1;\n-- +migrate Down\n<a>\n<b>\n",
		"2_b.sql": "-- +migrate Up\nSELECT 1;\n-- +migrate Down notransaction\n<c> <d>\n<e>\n"},
}

var traceLabel = regexp.MustCompile(`<(\w)>`)

func TestRealToolsUndoMigrationsAsThePlanDoes(t *testing.T) {
	t.Parallel()
	for _, tool := range slices.Concat(realTools, toolsWithoutHistory) {
		if reversibleDirectories[tool.name] == nil {
			continue
		}

		t.Run(tool.name, func(t *testing.T) {
			t.Parallel()
			d := newDeployments(t, tool)(t, "undone")
			for name, text := range reversibleDirectories[tool.name] {
				d.writeFiles(map[string]string{name: traceLabel.ReplaceAllString(text, "INSERT INTO trace (label) VALUES ('$1');")})
			}
			d.mustRun(tool.command)
			plan, err := migrations.Read(migrations.Options{Path: filepath.Join(d.dir, "db"), Tool: tool.name, Rollback: true})
			if err != nil {
				t.Fatal(err)
			}

			got := d.copy("script").runScript(plan.Rollback)
			undo := cmp.Or(toolUsages[tool.name].undo, "DATABASE_URL=$URL node-pg-migrate down $COUNT --migrations-dir db")
			d.mustRun(fmt.Sprint("COUNT=2; ", undo))
			if diff := gocmp.Diff(d.observe(false), got); diff != "" {
				t.Errorf("-tool +script:\n%s\nscript:\n%s", diff, plan.Rollback.Script)
			}
		})
	}
}
