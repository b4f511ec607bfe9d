package driver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/sqlerr"
)

func printed(t *testing.T, r *report.Report, format string) string {
	t.Helper()
	var out strings.Builder
	write := func() error { return r.Print(&out, format, 0) }
	if format == "html" {
		write = func() error { return r.WriteHTML(&out, "") }
	}
	if err := write(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// readPlan reads files with the tool and the transactions of a request.
func readPlan(t *testing.T, m Migrations, files map[string]string) *migrations.Plan {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	transactions, err := m.transactions("")
	if err != nil {
		t.Fatal(err)
	}
	plan, err := migrations.Read(migrations.Options{Path: dir, Tool: m.Tool, Transactions: transactions})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestSingleTransactionJoinsFilesAndRejectsConflicts(t *testing.T) {
	t.Parallel()
	m := Migrations{Tool: "plain", SingleTransaction: true}
	for want, files := range map[string]map[string]string{
		`TEST RELEASE 'DROP TABLE a' ON "next" WITH ("transaction" = 'on')`: {"1.sql": "DROP TABLE a"},
		"TEST RELEASE 'BEGIN;\nDROP TABLE a\n;\nDROP TABLE b\n;\nCOMMIT;\n' ON \"next\" WITH (\"transaction\" = 'off')": {
			"1.sql": "DROP TABLE a", "2.sql": "DROP TABLE b"},
	} {
		plan := readPlan(t, m, files)
		job := Job{Instance: "next", Script: plan.Script, Params: m.parametersFor(plan, nil)}
		if got := job.statement(); got != want {
			t.Errorf("statement = %q, want %q", got, want)
		}
	}

	if _, err := m.transactions("off"); err == nil {
		t.Error("conflicting options are accepted")
	}
}

func TestReportNamesToolAndSkippedFiles(t *testing.T) {
	t.Parallel()
	files := map[string]string{"8_a.up.sql": "DROP TABLE a"}
	for version := range 7 {
		files[fmt.Sprint(version, "_a.down.sql")] = ""
	}
	var r report.Report
	addPlan(&r, readPlan(t, Migrations{Tool: "golang-migrate"}, files))

	for format, wanted := range map[string][]string{
		"text": {"migration tool: golang-migrate", "skipped (down migration): 2_a.down.sql, ", "6_a.down.sql, and 2 earlier ones"},
		"json": {`"tool": "golang-migrate"`, `"file": "0_a.down.sql"`},
	} {
		out := printed(t, &r, format)
		for _, want := range wanted {
			if !strings.Contains(out, want) {
				t.Errorf("%q is missing in\n%s", want, out)
			}
		}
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
		r, err := testEachReading(plan, func(*migrations.Plan) (*report.Report, error) {
			verdict := remaining[0]
			remaining = remaining[1:]
			return &report.Report{Verdict: verdict}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(append([]string{r.Verdict}, r.Files.Assumptions...), " if "); got != want {
			t.Errorf("%s: result = %q, want %q", verdicts, got, want)
		}
	}
}

func TestAssumptionsStandBelowTheVerdict(t *testing.T) {
	t.Parallel()
	r := report.Report{Verdict: report.Pass, Reason: "no harm"}
	addPlan(&r, readPlan(t, Migrations{Tool: "plain"}, map[string]string{"1_prices_revert.sql": "DROP TABLE a"}))

	for format, want := range map[string]string{
		"text":     "pass: no harm\n  Assumed: 1_prices_revert.sql runs forward",
		"markdown": "no harm\n\n- **Assumed:** ",
		"html":     "<dt>Assumed</dt><dd>1_prices_revert.sql runs forward",
		"junit":    "Assumed: 1_prices_revert.sql runs forward",
		"json":     `"assumptions": [`,
	} {
		out := printed(t, &r, format)
		if !strings.Contains(out, want) {
			t.Errorf("%s: %q is missing in\n%s", format, want, out)
		}
	}
}

// failingAgent returns an error for every connection.
type failingAgent struct{ err error }

func (a failingAgent) Dial(context.Context, string, pgconn.NoticeHandler) (*pgx.Conn, error) {
	return nil, fmt.Errorf("connect to the tester: agentTester{%w", a.err)
}

func TestOptionalHistoryToleratesOnlyARefusalOfAccess(t *testing.T) {
	t.Parallel()
	for cause, isRefusal := range map[error]bool{
		&pgconn.PgError{Code: sqlerr.InsufficientPrivilege}: true,
		&pgconn.PgError{Code: sqlerr.InvalidAuthorization}:  true,
		&pgconn.PgError{Code: sqlerr.TooManyConnections}:    false,
		&pgconn.PgError{Code: sqlerr.CannotConnectNow}:      false,
		context.Canceled: false,
	} {
		for _, isRequired := range []bool{false, true} {
			want := cause
			if isRefusal && !isRequired {
				want = nil
			}

			history := instanceHistory{ctx: t.Context(), tester: agentTester{failingAgent{cause}}, isRequired: isRequired}
			if _, err := history.Tables(nil); !errors.Is(err, want) {
				t.Errorf("required = %t: error = %v, want %v", isRequired, err, want)
			}
		}
	}
}

func TestPendingMigrationWithoutAStatementIsAnError(t *testing.T) {
	t.Parallel()
	plan := readPlan(t, Migrations{Tool: "goose"}, map[string]string{"1_a.sql": "-- +goose Up\n-- +goose Down\nDROP TABLE a;"})
	r, err := Test{}.testPlan(t.Context(), Migrations{}, plan)
	if err == nil || !strings.Contains(err.Error(), "1_a.sql is pending, but goose would run no statement of it") {
		t.Errorf("got %+v, %v, want an error that names the file", r, err)
	}
}
