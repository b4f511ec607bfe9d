package agent

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
)

// TestReaders follows the users file: a password that a reader chose counts until his line changes, also after a
// restart, and a file that cannot be read changes nothing.
func TestReaders(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, own := filepath.Join(dir, "users"), filepath.Join(dir, "passwords")
	open := func() *readers {
		r, err := openReaders(file, own, nil, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		r.reload()
		return r
	}
	var r *readers
	put := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := func(verifier string, reads bool) {
		t.Helper()
		if u, ok := r.find("ann"); ok != reads || ok && u.Verifier != verifier {
			t.Errorf("ann reads %v, with %q", ok, u.Verifier)
		}
	}
	put("ann SCRAM-SHA-256$a\nbob SCRAM-SHA-256$b account=data_owner\n")
	r = open()
	want("SCRAM-SHA-256$a", true)
	if _, ok := r.find("bob"); ok {
		t.Error("a member's line reads")
	}
	if err := r.storePasswords(map[string]string{"ann": "SCRAM-SHA-256$own"}); err != nil {
		t.Fatal(err)
	}
	want("SCRAM-SHA-256$own", true)
	r = open()
	want("SCRAM-SHA-256$own", true)
	put("ann secret")
	r.reload()
	want("SCRAM-SHA-256$own", true)
	put("ann SCRAM-SHA-256$c role=clerk")
	r.reload()
	want("SCRAM-SHA-256$c", true)
	put("# nobody")
	r.reload()
	want("", false)
}
