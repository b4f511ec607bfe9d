package report

import (
	"strings"
	"testing"
)

func TestEveryFormatListsTheDeploymentsOfAStatementThatIsNotRewritten(t *testing.T) {
	t.Parallel()
	remaining := "UPDATE t SET a = 2 * a is unchanged\ndeployment 1, migration: add b\ndeployment 2, application: use b"
	for format, want := range map[string]string{
		"text":     "  Deployment 1, migration: add b.\n  Deployment 2, application: use b.\n",
		"markdown": "- **Deployment 1, migration:** add b.\n- **Deployment 2, application:** use b.\n",
		"json":     `\ndeployment 1, migration: add b\ndeployment 2, application: use b"`,
	} {
		r := Report{Verdict: Fail, Reason: "the migration blocks the application"}
		r.Files.SaferMigration = &SaferMigration{Remaining: []string{remaining}}
		var out strings.Builder
		if err := r.Print(&out, format, 0); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: %q is missing in\n%s", format, want, &out)
		}
	}
}
