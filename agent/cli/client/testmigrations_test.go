package client

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/cli/terminal"
	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/agent/rehearsal/testreport"
)

// readPlan reads files with the tool and the transactions of a command.
func readPlan(t *testing.T, c testCommand, files map[string]string) *migrations.Plan {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	transactions, err := c.transactions()
	if err != nil {
		t.Fatal(err)
	}
	plan, err := migrations.Read(migrations.Options{Path: dir, Tool: c.Tool, Transactions: transactions})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestSingleTransactionJoinsFilesAndRejectsConflicts(t *testing.T) {
	t.Parallel()
	c := testCommand{Instance: "next", Tool: "plain", SingleTransaction: true}
	for want, files := range map[string]map[string]string{
		`TEST RELEASE 'DROP TABLE a' ON "next" WITH ("transaction" = 'on')`: {"1.sql": "DROP TABLE a"},
		"TEST RELEASE 'BEGIN;\nDROP TABLE a\n;\nDROP TABLE b\n;\nCOMMIT;\n' ON \"next\" WITH (\"transaction\" = 'off')": {
			"1.sql": "DROP TABLE a", "2.sql": "DROP TABLE b"},
	} {
		if got := c.statement(readPlan(t, c, files)); got != want {
			t.Errorf("statement = %q, want %q", got, want)
		}
	}

	c.With = map[string]string{"transaction": "off"}
	if _, err := c.transactions(); err == nil {
		t.Error("conflicting options are accepted")
	}
}

func TestReportNamesToolAndSkippedFilesAndSplitsAdvice(t *testing.T) {
	t.Parallel()
	files := map[string]string{"8_a.up.sql": "DROP TABLE a"}
	for version := range 7 {
		files[fmt.Sprint(version, "_a.down.sql")] = ""
	}
	r := testreport.Report{Steps: []testreport.Step{{Phase: "advice", Detail: new("Use:"), Statement: new("VACUUM a;\nVACUUM b;")}}}
	r.AddPlan(readPlan(t, testCommand{Tool: "golang-migrate"}, files))

	for format, wanted := range map[string][]string{
		"text": {"migration tool: golang-migrate", "==> 9_safer.up.sql <==\nVACUUM a;\n\n==> 10_safer.up.sql <==\nVACUUM b;",
			"skipped (down migration): 2_a.down.sql, ", "6_a.down.sql, and 2 earlier ones"},
		"json": {`"tool": "golang-migrate"`, `"file": "0_a.down.sql"`, `"name": "10_safer.up.sql"`},
	} {
		var out strings.Builder
		if err := printReport(&r, &out, format); err != nil {
			t.Fatal(err)
		}
		for _, want := range wanted {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%q is missing in\n%s", want, &out)
			}
		}
	}
}

func TestUpgradeAndSettingsFlagsAreQuoted(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]testCommand{
		`TEST UPGRADE TO 18 ON "next" WITH ("mode" = 'copy')`:          {Upgrade: 18, With: map[string]string{"mode": "copy"}},
		`TEST SETTINGS ("jit" = 'off', "x""" = 'a'') ON y') ON "next"`: {Set: map[string]string{"jit": "off", `x"`: "a') ON y"}},
	} {
		c.Instance = "next"
		if got := c.change(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSyntaxErrorIsAnnotatedAtItsLine(t *testing.T) {
	t.Parallel()
	plan := readPlan(t, testCommand{Tool: "plain"}, map[string]string{"1_a.sql": "ALTER TABLE a ADD b int;\n\nALTER TABEL a ADD c int;\n"})
	err := testCommand{}.checkSyntax(t.Context(), plan)
	r := testCommand{}.reportError(terminal.Streams{Out: io.Discard, Err: io.Discard}, err)

	got := r.Annotations()
	if len(got) != 1 || !strings.HasPrefix(got[0], "::error file=") || !strings.Contains(got[0], "/1_a.sql,line=3,") {
		t.Errorf("annotations = %q, want one error at line 3 of 1_a.sql", got)
	}
}

func TestMigrationPassesOnlyIfEachReadingPasses(t *testing.T) {
	t.Parallel()
	for verdicts, want := range map[string]string{
		"pass pass":    "pass",
		"pass fail":    "fail if second",
		"fail pass":    "fail if first",
		"unknown pass": "unknown if first",
		"pass unknown": "unknown if second",
		"unknown fail": "fail if second",
	} {
		plan := &migrations.Plan{Reading: "first", Alternatives: []*migrations.Plan{{Reading: "second"}}}
		remaining := strings.Fields(verdicts)
		r, err := testEachReading(plan, func(*migrations.Plan) (*testreport.Report, error) {
			verdict := remaining[0]
			remaining = remaining[1:]
			return &testreport.Report{Verdict: verdict}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(append([]string{r.Verdict}, r.Assumptions...), " if "); got != want {
			t.Errorf("%s: result = %q, want %q", verdicts, got, want)
		}
	}
}

func TestAssumptionsStandBelowTheVerdict(t *testing.T) {
	t.Parallel()
	r := testreport.Report{Verdict: testreport.Pass, Reason: "no harm"}
	r.AddPlan(readPlan(t, testCommand{Tool: "plain"}, map[string]string{"1_prices_revert.sql": "DROP TABLE a"}))

	for format, want := range map[string]string{
		"text":     "pass: no harm\n  Assumed: 1_prices_revert.sql runs forward",
		"markdown": "no harm\n\n- **Assumed:** ",
		"html":     "Assumed: 1_prices_revert.sql runs forward",
		"junit":    "Assumed: 1_prices_revert.sql runs forward",
		"json":     `"assumptions": [`,
	} {
		var out strings.Builder
		if err := printReport(&r, &out, format); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: %q is missing in\n%s", format, want, &out)
		}
	}
}
