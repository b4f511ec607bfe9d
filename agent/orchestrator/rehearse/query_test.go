package rehearse

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestSQLFiles checks that every call of sqlFile names a file, and that every file is used.
func TestSQLFiles(t *testing.T) {
	t.Parallel()
	used := map[string]bool{}
	sources, _ := filepath.Glob("*.go")
	for _, path := range sources {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`sqlFile\("(.*?)"\)`).FindAllStringSubmatch(string(text), -1) {
			if used[m[1]] = true; sqlFile(m[1]) == "" {
				t.Errorf("%s: there is no file %s", path, m[1])
			}
		}
	}
	if files, err := sqlFiles.ReadDir("sql"); err != nil || len(files) != len(used) {
		t.Errorf("%d of %d files are used: %v", len(used), len(files), err)
	}
}
