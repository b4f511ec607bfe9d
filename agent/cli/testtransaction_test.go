package cli

import (
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/rehearse/migrations"
)

func TestSingleTransaction(t *testing.T) {
	t.Parallel()
	c := testCommand{Instance: "next", SingleTransaction: true}
	got, err := c.statement([]migrations.File{{Text: "ALTER TABLE a ADD b int"}, {Text: "UPDATE a SET b = 1"}})
	want := "TEST RELEASE 'ALTER TABLE a ADD b int\n;\nUPDATE a SET b = 1\n;\n' ON \"next\" WITH (\"transaction\" = 'on')"
	if err != nil || got != want {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := c.statement([]migrations.File{{Text: "-- no-transaction\nVACUUM a"}}); err == nil {
		t.Error("a file that asks for no transaction is put into one")
	}
	c.With = map[string]string{"transaction": "off"}
	if _, err := c.statement([]migrations.File{{Text: "DROP TABLE a"}}); err == nil {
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
