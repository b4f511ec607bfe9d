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

// The flag -rewrite updates the manual.
func TestStatusScreenMatchesTheManual(t *testing.T) {
	t.Parallel()
	_, expected, _ := strings.Cut(read(t, "client/testdata/status.test"), "\n")
	screen := strings.NewReplacer("----\n", "", "VERSION", version).Replace(expected)
	block(t, "../../docs/monitoring.md", "status", "```\n"+screen+"```\n")
}
