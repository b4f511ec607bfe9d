package migrator

import (
	"strings"
	"testing"
)

func TestWindowsProgramNamesAreRecognized(t *testing.T) {
	t.Parallel()
	if got := redirectClientFlags([]string{"PSQL.exe", "-h", "production"}, exampleCopy)[2]; got != exampleCopy.Host {
		t.Errorf("host of PSQL.exe = %q, want %q", got, exampleCopy.Host)
	}
	for _, args := range [][]string{{"Docker.exe", "run"}, {"cmd.exe", "/c", "docker.exe run"}} {
		if !(Command{Args: args}).runsElsewhere() {
			t.Errorf("%q counts as a local command, want a container", args)
		}
	}
}

func TestVariablesInAnyCaseAreRedirectedForWindows(t *testing.T) {
	t.Parallel()
	command := Command{Env: []string{"PgService=production", "Database_Url=production", "Other=postgres://Kept/db"},
		Keep: []string{"other"}}
	variables, _ := command.withUppercaseNames().redirectEnvironment(exampleCopy)
	if got := strings.Join(variables, " "); strings.Contains(got, "production") || !strings.Contains(got, "//Kept/") {
		t.Errorf("variables = %s, want the kept address and none of production", got)
	}
}
