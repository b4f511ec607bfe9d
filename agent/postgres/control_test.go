package postgres

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/cluster/durable"
)

func TestFileAccessDoesNotFollowLinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	other, link := filepath.Join(dir, "other"), durable.TemporaryName(filepath.Join(dir, "settings"))
	if err := os.WriteFile(other, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(other, link); err != nil {
		t.Fatal(err)
	}

	c, err := NewControl("/", dir, "")
	if err == nil {
		err = c.WriteFile("settings", []byte("ours"))
	}
	if err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(other); err != nil || string(text) != "precious" {
		t.Errorf("the link's target = %q, %v; want it unchanged", text, err)
	}

	if text, err := c.ReadFile("settings"); err != nil || string(text) != "ours" {
		t.Errorf("written file = %q, %v; want ours", text, err)
	}
	if err := os.Symlink(other, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	if text, err := c.ReadFile("link"); err == nil {
		t.Errorf("ReadFile of a link = %q, want an error", text)
	}
}

func TestInstalledPrefersTheRequestedMajor(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, name := range []string{"debian/9.6", "debian/15", "debian/17", "pgsql-16", "pgsql-18"} {
		for _, tool := range []string{"bin/initdb", "bin/postgres"} {
			file := filepath.Join(root, name, tool)
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, nil, 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}

	if err := os.Remove(filepath.Join(root, "pgsql-18/bin/postgres")); err != nil { // only its clients are installed
		t.Fatal(err)
	}
	for major, want := range map[int]string{0: "debian/17", 15: "debian/15", 16: "pgsql-16", 18: "debian/17"} {
		got := installed(major, root+"/debian/*/bin", root+"/pgsql-*/bin")
		if strings.TrimPrefix(got, root+"/") != want+"/bin" {
			t.Errorf("installed(%d) = %s, want %s", major, got, want)
		}
	}
}
