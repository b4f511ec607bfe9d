package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"foreshadow/agent/cli/server"
)

// buildClient compiles the client build, and returns its path.
func buildClient(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "foreshadow")
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", program,
		"../cmd/foreshadow")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the client: %v\n%s", err, out)
	}
	return program
}

// clientBuild is the command that starts a client, with its working directory and its variables.
type clientBuild struct {
	command, env []string
	dir          string
}

// expect runs the client, answers its question with yes, and returns the output.
func (c clientBuild) expect(t *testing.T, wantStatus int, want string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), c.command[0], slices.Concat(c.command[1:], args)...)
	cmd.Dir = c.dir
	cmd.Env = c.env
	cmd.Stdin = strings.NewReader("yes\n")

	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != wantStatus || !strings.Contains(string(out), want) {
		t.Fatalf("%q ended with %v, want status %d and %q:\n%s", args, err, wantStatus, want, out)
	}
	return strings.TrimSpace(string(out))
}

func checkClientRefusals(t *testing.T, c clientBuild) {
	t.Helper()
	c.expect(t, 0, "client build", "version")
	for _, command := range kong.Must(&server.Commands{}).Model.Children {
		c.expect(t, 2, command.Name+" needs the full build", command.Name, "--unknown", "--config=absent", "--help")
	}
	c.expect(t, 2, "--fix needs the full build", "test", "--instance=weekly", "--fix=public.tickets.id")
	c.expect(t, 2, "needs approval", "approve", "FREEZE")
}
