package cli

import (
	"strings"
	"testing"
)

func TestConnectionStringMayFollowDoubleDash(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	dir := t.TempDir()
	Main([]string{"test", "--instance", "weekly", "--upgrade", "18", "--", "host=" + dir}, nil, &out, &out)
	if !strings.Contains(out.String(), dir+"/.s.PGSQL") {
		t.Errorf("got %q, want an attempt to connect to %s", &out, dir)
	}
}

func TestRepeatedMigrationFlagIsRefused(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	args := []string{"test", "host=" + t.TempDir(), "--instance=weekly", "--migration=a.sql", "--migration=b.sql"}
	if status := Main(args, nil, &out, &out); status != 2 || !strings.Contains(out.String(), "--migration once") {
		t.Errorf("got status %d and %q, want 2 and a refusal", status, &out)
	}
}

// The flag -rewrite updates the manual.
func TestDocsShowTheStatusScreen(t *testing.T) {
	t.Parallel()
	_, expected, _ := strings.Cut(read(t, "client/testdata/status.test"), "\n")
	screen := strings.NewReplacer("----\n", "", "VERSION", version).Replace(expected)
	block(t, "../../docs/operate/monitoring.md", "status", "```\n"+screen+"```\n")
}

func TestArgumentsInMessagesAreNoCommands(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"test", "--##[error]a"},
		{"test", "host=" + t.TempDir(), "--instance=weekly", "--queries=##[error]a"},
	} {
		var out strings.Builder
		if Main(args, nil, &out, &out); !strings.Contains(out.String(), "## [error]a") {
			t.Errorf("%q: got %q, want the argument with a space", args, &out)
		}
	}
}
