package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestWithoutTransaction holds that migrations run outside a transaction where they ask for that, each in the way of its
// tool.
func TestWithoutTransaction(t *testing.T) {
	t.Parallel()
	flyway := filepath.Join(t.TempDir(), "V2__fill.sql")
	if err := os.WriteFile(flyway+".conf", []byte("executeInTransaction=false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path, before string
		apart        bool
	}{
		{"1.sql", "-- +goose NO TRANSACTION\n-- +goose Up\n", true},
		{"1.sql", "-- +goose Up\n", false},
		{"1.sql", "-- migrate:up transaction:false\n", true},
		{"1.sql", "-- migrate:up\n", false},
		{"1.sql", "-- +migrate Up notransaction\n", true},
		{"1.sql", "--liquibase formatted sql\n--changeset ann:1 runInTransaction:false\n", true},
		{"1.sql", "-- no-transaction\n", true},
		{"1.sql", "-- atlas:txmode none\n", true},
		{flyway, "", true},
		{"1.sql", "-- it needs no transaction\n", false},
	} {
		f := migrationFile{Path: c.path, Text: c.before + "UPDATE orders SET total = 0;"}
		f.Text = withoutTransaction(f)
		script, err := joinMigrations([]migrationFile{f, {Path: "3.sql", Text: "DROP TABLE old"}}, "")
		if err != nil || strings.Count(script, "BEGIN") != map[bool]int{true: 1, false: 2}[c.apart] {
			t.Errorf("%s %q: %v\n%s", c.path, c.before, err, script)
		}
	}
}

func TestSingleTransaction(t *testing.T) {
	t.Parallel()
	c := testCommand{Instance: "next", SingleTransaction: true}
	got, err := c.statement([]migrationFile{{Text: "ALTER TABLE a ADD b int"}, {Text: "UPDATE a SET b = 1"}})
	want := "TEST RELEASE 'ALTER TABLE a ADD b int\n;\nUPDATE a SET b = 1\n;\n' ON \"next\" WITH (\"transaction\" = 'on')"
	if err != nil || got != want {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := c.statement([]migrationFile{{Text: "-- no-transaction\nVACUUM a"}}); err == nil {
		t.Error("a file that asks for no transaction is put into one")
	}
	c.With = map[string]string{"transaction": "off"}
	if _, err := c.statement([]migrationFile{{Text: "DROP TABLE a"}}); err == nil {
		t.Error("conflicting options are accepted")
	}
}

func TestMarkdownKeepsNamesPlain(t *testing.T) {
	t.Parallel()
	plain, ticks, lock := `DROP TABLE "<b> a|b"`, "DROP TABLE \"`<b>\\|\"", "SHARE on [a](b)|*c*"
	r := releaseReport{Verdict: "fail", Reason: "<b>\n# &lt;", Steps: []releaseStep{{Statement: &plain, Lock: &lock},
		{Statement: &ticks, Detail: &plain}}}
	var out strings.Builder
	if err := r.print(&out, "markdown"); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`**fail**: \<b\> \# \&lt;` + "\n", "| `DROP TABLE \"<b> a\\|b\"` |",
		`| SHARE on \[a\](b)\|\*c\* |`, "| DROP TABLE \"\\`" + `\<b\>\\\|" |`, `| DROP TABLE "\<b\> a\|b" |`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
}
