package migrations

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/forecast/risk"
)

func TestReadOrdersFilesAndSkipsDownMigrations(t *testing.T) {
	t.Parallel()
	for tool, want := range map[string][]string{
		"golang-migrate": {"1_init.up.sql", "2_a.up.sql", "10_b.up.sql"},
		"flyway":         {"V1__init.sql", "V1.1__fix.sql", "V2__a.sql", "V10__b.sql", "R__views.sql"},
		"diesel":         {"2025-01-01-120000_a/up.sql", "2025-11-02-080000_b/up.sql", "2026-01-01-000000_c/up.sql"},
		"prisma":         {"20250101_a/migration.sql", "20260101_b/migration.sql"},
	} {
		dir := t.TempDir()
		for _, name := range append(slices.Sorted(slices.Values(want)), "2_a.down.sql", "U2__a.sql", "README.md", "x/down.sql") {
			if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, name), []byte("DROP TABLE t"), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		cases := map[string]int{"": 0, want[0]: 1}
		if sub := filepath.Dir(want[0]); sub != "." {
			cases[sub], cases[sub+"/"] = 1, 1
		}
		for after, from := range cases {
			files, err := Read(dir, after)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, f := range files {
				got = append(got, relativePath(dir, f.Path))
			}
			if !slices.Equal(got, want[from:]) {
				t.Errorf("%s: %v, want %v", tool, got, want[from:])
			}
		}
	}
}

func TestJoinKeepsEachFilesTransactionModeAndLineNumbers(t *testing.T) {
	t.Parallel()
	files := []File{{Path: "1.sql", Text: "ALTER TABLE t ADD a int -- why"},
		{Path: "2.sql", Text: "CREATE INDEX CONCURRENTLY ON t (a);"}}
	script := Join(files, "")
	if want := "BEGIN;\nALTER TABLE t ADD a int -- why\n;\nCOMMIT\n;\nCREATE INDEX CONCURRENTLY ON t (a);\n;\n"; script != want {
		t.Errorf("Join = %q; want %q", script, want)
	}
	err := CheckSyntax([]File{{Path: "3.sql", Text: "DROP TABLE t;\nALTR TABLE t;"}}, parseScript)
	if err == nil || !strings.HasPrefix(err.Error(), `3.sql:2: syntax error at or near "ALTR"`) {
		t.Error(err)
	}
}

func parseScript(script string) error {
	_, err := risk.Parse(script)
	return err
}
