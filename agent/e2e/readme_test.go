package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// checkApproveCommand shows that foreshadow approve needs the explicit consent of two people.
func checkApproveCommand(t *testing.T, d *dev) {
	approve := func(login, answer string, wantStatus int, want string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "foreshadow",
			append([]string{"approve", "--host", "127.0.0.1", "-p", d.port, "-d", "shop", "-U", login}, args...)...)
		cmd.Env, cmd.Stdin = append(os.Environ(), "PGPASSFILE="+filepath.Join(d.dir, "pgpass")), strings.NewReader(answer)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != wantStatus || !strings.Contains(string(out), want) {
			t.Errorf("approve %q as %s = %v, %q; want status %d and %q", args, login, err, out, wantStatus, want)
		}
	}

	const grant = "GRANT TEST ON PREDICTIVE INSTANCE trial TO analyst"
	approve("alice", "yes", 2, "needs approval", "FREEZE")
	approve("alice", "yes", 2, "syntax error", grant+"; FREEZE")
	approve("alice", "yes", 0, "skipping", "DROP PREDICTIVE INSTANCE IF EXISTS trial")
	approve("alice", "yes", 0, "waits for a member of platform_owner", grant)

	id, hash, _ := strings.Cut(d.value(t, "bob", "shop",
		"SELECT request_id, hash FROM foreshadow.requests ORDER BY 1 DESC LIMIT 1"), "|")
	approve("alice", "yes", 1, "already", id)
	approve("analyst", "yes", 1, "account", id)
	for _, answer := range []string{"", "\n", "no\n"} {
		approve("bob", answer, 1, "you have not approved", id)
	}
	approve("bob", "", 1, hash, id, "--hash", strings.Repeat("0", len(hash)))
	approve("bob", "", 0, "is EXECUTED", id, "--hash", hash)
}
