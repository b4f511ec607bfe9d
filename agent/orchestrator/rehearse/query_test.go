package rehearse

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// TestSQLFiles checks that every call of sqlFile names a file, and that every file is used.
func TestSQLFiles(t *testing.T) {
	t.Parallel()
	used := map[string]bool{}
	sources, _ := filepath.Glob("*/*.go")
	for _, path := range sources {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`sqlFile\("(.*?)"\)`).FindAllStringSubmatch(string(text), -1) {
			used[filepath.Join(filepath.Dir(path), "sql", m[1]+".sql")] = true
		}
	}

	files, _ := filepath.Glob("*/sql/*")
	if want := slices.Sorted(maps.Keys(used)); !slices.Equal(files, want) {
		t.Errorf("files = %v, want %v", files, want)
	}
}
