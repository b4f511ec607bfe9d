// Package migrations reads the directories of migration tools, such as Flyway and Liquibase, and joins their files into
// the script of a release test. The command line calls it. It reads only files and never connects to a server.
package migrations

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// ErrAllApplied is returned by Read if every migration has already been applied.
var ErrAllApplied = errors.New("the instance has all migrations already")

// File is a migration file, or a part of one that runs separately.
type File struct {
	Path string
	Text string

	id     string // Liquibase changeset, as author:id
	reruns bool   // Liquibase may run the changeset again
	line   int    // number of lines that precede text in the file
	before string // SQL that the tool runs first, in the same transaction
	after  string // SQL that the tool runs afterward

	callbacks []File // in the first file, the sources of all of Flyway's callbacks
}

var (
	// downMigration matches down migrations.
	downMigration = regexp.MustCompile(`(?i)(\.down\.sql$|(^|/)down\.sql$|(^|/)U[0-9][^/]*__[^/]*$)`)
	// leadingVersion matches a version prefix such as V1.2__, 0003_ or 20260102_.
	leadingVersion = regexp.MustCompile(`^[VvBb]?([0-9]+(?:[._][0-9]+)*)`)
	repeatable     = regexp.MustCompile(`^R__`)
	// upFile matches the files of golang-migrate and sqlx, which ignore all other files.
	upFile = regexp.MustCompile(`(?i)\.up\.sql$`)
	// program matches migrations written in a programming language.
	program = regexp.MustCompile(`(?i)^V?[0-9][^/]*_[^/]*\.(go|java|kt|rb|py|js|ts|cs|php)$`)
)

// toSQL holds hints on testing a non-SQL migration, by file extension.
var toSQL = map[string]string{
	".py":   "Test the tool itself: foreshadow test --instance NAME -- python manage.py migrate (or alembic upgrade head).",
	".rb":   "Test the tool itself: foreshadow test --instance NAME -- rails db:migrate",
	".cs":   "Entity Framework writes its SQL with dotnet ef migrations script.",
	".xml":  "Liquibase writes its SQL with liquibase update-sql.",
	".yaml": "Liquibase writes its SQL with liquibase update-sql.",
	".json": "Liquibase writes its SQL with liquibase update-sql.",
	"":      "Test the tool itself: foreshadow test --instance NAME -- COMMAND",
}

func notSQL(name string) error {
	hint := cmp.Or(toSQL[strings.Replace(strings.ToLower(filepath.Ext(name)), ".yml", ".yaml", 1)], toSQL[""])
	return sqlerr.New(sqlerr.FeatureNotSupported, "%s is not an SQL file", name).WithHint("%s", hint)
}

// Read reads a file, or the .sql files of a directory, ordered and split as the migration tool would run
// them. It skips applied migrations and those up to and including after. It rejects migrations that only the tool can
// run.
func Read(path, after string, applied ...ledger.Entry) ([]File, error) {
	files, programs, err := listMigrations(path)
	if err != nil {
		return nil, err
	}

	var tool flyway
	switch {
	case slices.ContainsFunc(files, func(f File) bool { return versioned.MatchString(filepath.Base(f.Path)) }):
		files, err = tool.read(path, files)
	case slices.ContainsFunc(files, func(f File) bool { return upFile.MatchString(f.Path) }):
		files = slices.DeleteFunc(files, func(f File) bool { return !upFile.MatchString(f.Path) })
	default:
		files, err = includedOrder(path, files)
	}
	if err != nil {
		return nil, err
	}

	var parts []File
	for _, f := range files {
		some, err := f.parts()
		if err != nil {
			return nil, err
		}
		parts = append(parts, some...)
	}
	if parts, err = following(path, after, parts); err != nil {
		return nil, err
	}
	if err := checkVersions(parts, applied); err != nil {
		return nil, err
	}

	has := func(name string) bool { return ledger.Entries(applied).Has(filepath.ToSlash(name)) }
	found := len(parts) > 0
	occurrences := map[string]int{}
	parts = slices.DeleteFunc(parts, func(f File) bool {
		if f.id == "" {
			return has(f.Path)
		}
		occurrences[f.id]++
		return !f.reruns && occurrences[f.id] <= ledger.Entries(applied).Count(f.id)
	})
	for _, name := range programs {
		if !has(name) && (after == "" || compareVersions(relativePath(path, name), after) > 0) {
			return nil, notSQL(name)
		}
	}

	if found && len(parts) == 0 {
		return nil, ErrAllApplied
	}
	if len(parts) == 0 {
		return nil, fmt.Errorf("%s has no migration to test", path)
	}

	parts = tool.surround(parts)
	parts[0].callbacks = tool.sources
	return parts, nil
}

// checkVersions refuses a migration that would count as applied only because another one has its version.
func checkVersions(sorted []File, applied ledger.Entries) error {
	for i := 1; i < len(sorted); i++ {
		first := filepath.ToSlash(sorted[i-1].Path)
		second := filepath.ToSlash(sorted[i].Path)
		if applied.Confuses(first, second) {
			return sqlerr.New(sqlerr.InvalidParameterValue, "%s and %s have the same version", first, second).
				WithHint("Renumber the new migration. If both are applied, skip them with --after.")
		}
	}
	return nil
}

// listMigrations reads the .sql files of a directory in version order, skipping down migrations. It also lists the
// non-SQL migrations.
func listMigrations(path string) (files []File, programs []string, err error) {
	err = filepath.WalkDir(path, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || downMigration.MatchString(filepath.ToSlash(name)) {
			return err
		}
		base := filepath.Base(name)
		if name != path && !strings.EqualFold(filepath.Ext(name), ".sql") {
			if program.MatchString(base) && !strings.HasSuffix(base, "_test.go") {
				programs = append(programs, name)
			}
			return nil
		}
		if toSQL[strings.ToLower(filepath.Ext(name))] != "" {
			return notSQL(name)
		}
		text, err := ReadText(name)
		files = append(files, File{Path: name, Text: text})
		return err
	})
	if err != nil && sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		err = fmt.Errorf("read migrations: %w", err)
	}
	slices.SortFunc(files, func(a, b File) int {
		return compareVersions(relativePath(path, a.Path), relativePath(path, b.Path))
	})
	return files, programs, err
}

// following drops the migrations up to and including after, which names a file, a directory (Diesel, Prisma) or an
// author:id (Liquibase).
func following(path, after string, parts []File) ([]File, error) {
	for i := len(parts) - 1; i >= 0 && after != ""; i-- {
		name, dir := parts[i].Path, relativePath(path, filepath.Dir(parts[i].Path))
		if slices.Contains([]string{relativePath(path, name), filepath.Base(name), parts[i].id, dir, dir + "/"}, after) {
			return parts[i+1:], nil
		}
	}
	if after != "" {
		return nil, fmt.Errorf("%s has no migration %q", path, after)
	}
	return parts, nil
}

func relativePath(dir, name string) string {
	if rest, err := filepath.Rel(dir, name); err == nil {
		return filepath.ToSlash(rest)
	}
	return name
}

// compareVersions orders by numeric version, so that 10 follows 9, and then by name. Repeatable migrations come last.
func compareVersions(a, b string) int {
	group := func(name string) int { return len(repeatable.FindString(name)) }
	return cmp.Or(group(a)-group(b), slices.Compare(versionOf(a), versionOf(b)), strings.Compare(a, b))
}

func versionOf(name string) (out []uint64) {
	m := leadingVersion.FindStringSubmatch(name)
	if m == nil {
		return nil
	}
	for _, part := range strings.FieldsFunc(m[1], func(r rune) bool { return r == '.' || r == '_' }) {
		n, _ := strconv.ParseUint(part, 10, 64)
		out = append(out, n)
	}
	return out
}

// Join combines the files into one script. If there are several, each is wrapped in a transaction, as
// migration tools do, unless it has transaction control or cannot run in a transaction. The transaction argument
// overrides this.
func Join(files []File, transaction string) string {
	var out strings.Builder
	for _, f := range files {
		whole := transaction == "on" || transaction != "off" && fitsTransaction(f.Text)
		text := strings.TrimSpace(f.before + f.Text + f.after)
		if len(files) == 1 {
			return text
		}
		if whole {
			text = "BEGIN;\n" + text + "\n;\nCOMMIT"
		}
		out.WriteString(text + "\n;\n")
	}
	return out.String()
}

// fitsTransaction reports whether a script can be wrapped in a transaction block.
func fitsTransaction(script string) bool {
	if plain, copyData, _ := lexer.BlankPsql(script); len(copyData) > 0 {
		script = plain
	}
	for _, statement := range lexer.Statements(script) {
		if lexer.ControlsTransaction(statement) || lexer.RunsAlone(statement) {
			return false
		}
	}
	return true
}

// CheckSyntax calls parse for each file, and returns its first error with the file's name and the line number. It
// accepts files that are empty or unsupported, because the agent judges the whole script.
func CheckSyntax(files []File, parse func(script string) error) error {
	for _, f := range files {
		if err := CheckSyntax(f.callbacks, parse); err != nil {
			return err
		}
		if err := parse(f.Text); err != nil && sqlerr.Code(err) != sqlerr.FeatureNotSupported {
			return located(f, err)
		}
	}
	return nil
}

// located adds the file name and line number to an error.
func located(f File, err error) error {
	var e *sqlerr.Error
	if !errors.As(err, &e) {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	if e.Position == 0 {
		return sqlerr.New(e.Code, "%s: %s", f.Path, e.Message).WithHint("%s", e.Hint)
	}

	before := []rune(f.Text)[:max(0, min(e.Position-1, len([]rune(f.Text))))]
	line := f.line + 1 + strings.Count(string(before), "\n")
	return sqlerr.New(e.Code, "%s:%d: %s", f.Path, line, e.Message).WithHint("%s", e.Hint)
}
