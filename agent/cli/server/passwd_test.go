package server_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/cli"
	"foreshadow/agent/config"
)

func TestPasswdKeepsNamesInAnyScript(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users")
	passwd := func(args ...string) (int, string) {
		var out strings.Builder
		code := cli.Main(append([]string{"passwd", "--file", file}, args...), strings.NewReader("secret\n"), &out, &out)
		return code, out.String()
	}

	for _, isNew := range []bool{true, false} {
		if _, out := passwd("josé"); strings.Contains(out, "Created the users file "+file) != isNew {
			t.Errorf("the file is new: %t, but the output is %q", isNew, out)
		}
	}

	for _, person := range []string{"José Núñez", "Sinéad O'Brien", "李 小龙", "Jose\u0301 Nu\u0301n\u0303ez"} {
		if code, out := passwd("--account", "data_owner", "--person", person, "josé"); code != 0 {
			t.Fatalf("%s: exit status %d, want 0: %s", person, code, out)
		}
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		users, err := config.ReadUsers(f)
		_ = f.Close()
		if err != nil || len(users) != 1 || users[0].Login != "josé" || users[0].Person != person {
			t.Errorf("users = %+v, %v; want only josé, who is %q", users, err, person)
		}
	}

	if code, out := passwd("--role", "boss", "--certificate", "j@shop", "josé"); code != 0 { // the rest stays
		t.Fatalf("passwd exited with %d, want 0: %s", code, out)
	}
	if code, out := passwd("--role", "", "josé"); code != 0 {
		t.Fatalf("passwd exited with %d, want 0: %s", code, out)
	}

	text, err := os.ReadFile(file)
	if err != nil || !strings.HasSuffix(string(text), " account=data_owner person=\"Jose\u0301 Nu\u0301n\u0303ez\" certificate=j@shop\n") {
		t.Errorf("users file = %q, %v; want the account, person and certificate kept", text, err)
	}
	if code, out := passwd("--account", "platform_owner", "--person", "JOSE NUNEZ", "jn"); code != 1 ||
		!strings.Contains(out, "different people") {
		t.Errorf("one person in two accounts: exit status %d, want 1: %s", code, out)
	}
	for _, person := range []string{`Jo" role="postgres`, "Jo # admin", "Jo\nroot"} {
		if code, out := passwd("--person", person, "jo"); code != 1 {
			t.Errorf("%q: exit status %d, want 1: %s", person, code, out)
		}
	}
}
