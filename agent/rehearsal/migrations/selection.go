package migrations

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

var (
	sqlExtension     = regexp.MustCompile(`(?i)\.(p|pg)?sql$`)
	programExtension = regexp.MustCompile(`(?i)\.(go|java|kt|scala|rb|py|[cm]?[jt]s|cs|php|exs|rs|sh|bash|ps1|cmd|bat)$`)
	shellExtension   = regexp.MustCompile(`(?i)\.(sh|bash|ps1|cmd|bat)$`)
)

const hintLiquibase = "Test the tool itself: foreshadow test --instance NAME -- liquibase update --url='{copy-jdbc-url}'"

// toSQL holds hints on testing a non-SQL migration, by file extension.
var toSQL = map[string]string{
	".py":   "Test the tool itself: foreshadow test --instance NAME -- python manage.py migrate (or alembic upgrade head).",
	".rb":   "Test the tool itself: foreshadow test --instance NAME -- rails db:migrate",
	".cs":   "Entity Framework writes its SQL with dotnet ef migrations script.",
	".xml":  hintLiquibase,
	".yaml": hintLiquibase,
	".yml":  hintLiquibase,
	".json": hintLiquibase,
}

func notSQL(name string) error {
	hint := cmp.Or(toSQL[strings.ToLower(filepath.Ext(name))], hintCommand)
	return sqlerr.New(sqlerr.FeatureNotSupported, "%s is not an SQL file", name).WithHint("%s", hint)
}

// listMigrations returns the migrations in the tool's order. Every other SQL file is recorded as skipped.
func (r *reader) listMigrations() (all []*migration, err error) {
	if r.isSingle && (toSQL[strings.ToLower(filepath.Ext(r.Path))] != "" || programExtension.MatchString(r.Path)) {
		return nil, notSQL(r.Path)
	}

	downs := newDownFiles(r.files)
	hasMigration := map[string]bool{} // by directory
	for _, f := range r.files {
		hasMigration[f.directory()] = hasMigration[f.directory()] || r.tool.runs(f)
	}

	for _, f := range r.files {
		m := r.identify(f)
		isDown := downs.has(f) && r.skipsDownFile(f, m, downs)
		isAttachment := r.tool.layout == nested && hasMigration[f.directory()] && !r.tool.runs(f)
		if m == nil && !isDown && !isAttachment {
			m = r.strayMigration(f)
		}

		switch {
		case isDown:
			r.skip(f.relative, "down migration")
		case m != nil:
			m.file = f
			m.name = f.relative
			if looksLikeDown(f) && !m.isIgnored && !r.isSingle {
				m.assumption = m.name + " runs forward, although its name suggests a down migration"
			}
			all = append(all, m)
		case r.tool == flyway && callbackEvent(f) != "": // addFlywayCallbacks runs it
		case f.isSQL():
			r.skip(f.relative, "ignored by "+r.tool.name)
			if r.isGuess && r.tool.runs(f) && r.isOutOfReach(f) {
				r.assume("%s is not meant to be deployed; %s does not read it, and it was not tested", path.Dir(f.relative), r.tool.name)
			}
		}
	}

	slices.SortStableFunc(all, r.tool.compare)
	if r.tool.arrange != nil {
		if all, err = r.tool.arrange(r, all); err != nil {
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no migration to test", r.Path)
	}
	r.plan.lastVersion = lastVersion(all)
	return all, nil
}

// identify returns the migration of a file, or nil if the tool does not run it.
func (r *reader) identify(f *file) *migration {
	m := r.tool.identify(f)
	switch {
	case m == nil || r.isSingle && m.isMisnamed:
		return nil
	case r.tool.layout == recursive || r.tool.home(f) == r.root:
		return m
	case r.isOutOfReach(f) || m.isMisnamed || m.version == nil:
		return nil
	}

	m.assumption = fmt.Sprintf("a deployment also runs %s, although %s reads one directory at a time", path.Dir(f.relative), r.tool.name)
	m.directoryKey = r.tool.home(f)
	return m
}

// isOutOfReach reports whether a file is in a directory that no run of the tool is likely to read: one below its own,
// or one beside supabase/migrations, whose place is fixed.
func (r *reader) isOutOfReach(f *file) bool {
	if r.tool == supabase && isSupabaseDirectory(r.root) {
		return f.directory() != r.root
	}
	return r.tool.layout != recursive && strings.HasPrefix(r.tool.home(f), r.root+string(filepath.Separator))
}

// skipsDownFile reports whether a deployment leaves out a file with the name of a down migration. m is nil if the tool
// does not take it for a migration.
func (r *reader) skipsDownFile(f *file, m *migration, downs downFiles) bool {
	switch {
	case r.isSingle && !strings.HasSuffix(f.base(), "down.sql"): // the user has chosen it
		return false
	case m == nil || r.tool == plain:
		return true
	case r.tool == liquibase: // a changelog decides, but one outside the directory is unlikely to include the file
		return !downs.hasChangelog && !isFormattedSQL(f)
	}
	return strings.HasSuffix(f.path, ".down.sql") && downs.hasCounterpart(f)
}

// strayMigration examines a file that the tool does not run as an SQL migration. The result is nil unless the file
// looks like a migration.
func (r *reader) strayMigration(f *file) *migration {
	if r.isSingle { // the user has chosen it, whatever its name
		return &migration{key: f.base()}
	}
	if r.isOutOfReach(f) {
		return nil
	}

	name := f.base()
	if r.tool.layout == nested && f.directory() != r.root {
		name = filepath.Base(f.directory())
	}
	isRefinery := r.tool == flyway && flywayUndo.MatchString(name) && r.Tool == ""
	if isRefinery {
		name = "V" + name[1:]
	}

	m := &migration{file: f, name: f.relative, version: parseVersion(name)}
	m.key = cmp.Or(m.version.String(), name)
	isSQL := sqlExtension.MatchString(f.path)
	switch {
	case m.version == nil:
		return nil
	case f.isBrokenLink && filepath.Ext(f.path) == "" && r.tool.layout != flat:
		_, m.refusal = f.read() // it may be a directory of migrations
	case isSQL && r.tool == plain:
		m.assumption = "a deployment runs " + m.name + ", although its name does not end in .sql"
	case isSQL && (isRefinery || r.isGuess):
		m.assumption = fmt.Sprintf("a deployment runs %s, which %s would not; if that is the tool, give --tool %s",
			m.name, r.tool.name, r.tool.name)
	case isSQL || shellExtension.MatchString(f.path) && (r.tool != flyway || !strings.Contains(name, "__")):
		r.ignore(m, "of its name")
	case m.isProgram() && !strings.HasSuffix(f.path, "_test.go"):
		m.refusal = notSQL(f.path)
	default:
		return nil
	}

	// The history table lists a program under the key that an SQL file of its name would have.
	if twin := r.tool.identify(&file{path: strings.TrimSuffix(f.path, filepath.Ext(f.path)) + ".sql"}); twin != nil {
		m.key = twin.key
	}
	return m
}

// ignore marks a file that looks like a migration, but that the tool does not run. The reason follows "because".
func (r *reader) ignore(m *migration, reason string) {
	m.isIgnored = true
	m.assumption = fmt.Sprintf("%s is not meant to be deployed; %s ignores it because %s, and it was not tested",
		m.name, r.tool.name, reason)
	if r.tool == plain {
		m.assumption = m.name + " is not meant to be deployed; only SQL files were tested"
	}
}

// selectMigrations returns the migrations that a deployment would run.
func (r *reader) selectMigrations(all []*migration) (selected []*migration, err error) {
	if selected, err = r.skipThroughAfter(all); err != nil {
		return nil, err
	}
	if len(selected) == 0 && !r.Pending {
		return nil, fmt.Errorf("%s has no migration to test", r.Path)
	}
	if r.tool != plain && r.tool != drizzle {
		if err := checkUniqueKeys(selected); err != nil {
			return nil, err
		}
	}
	if r.Pending {
		if selected, err = r.skipApplied(all, selected); err != nil {
			return nil, err
		}
	}

	var running []*migration
	for _, m := range selected {
		if m.refusal != nil {
			return nil, m.refusal
		}
		if m.assumption != "" {
			r.assume("%s", m.assumption)
		}
		if m.isIgnored {
			r.skip(m.name, "ignored by "+r.tool.name)
		} else {
			running = append(running, m)
		}
	}
	r.stateAssumedOrder(running)
	return running, nil
}

// skipThroughAfter skips the migrations up to and including Options.After, which names a file, a directory (Diesel,
// Prisma) or an author:id (Liquibase).
func (r *reader) skipThroughAfter(all []*migration) ([]*migration, error) {
	if r.After == "" {
		return all, nil
	}

	cleaned := filepath.ToSlash(filepath.Clean(r.After))
	for i, m := range slices.Backward(all) {
		names := []string{m.name, m.relative, m.base(), strings.TrimSuffix(m.base(), ".sql"), path.Dir(m.relative)}
		if m.changeset != nil {
			names = append(names, m.changeset.id)
		}
		if slices.Contains(names, r.After) || slices.Contains(names, cleaned) {
			for _, earlier := range all[:i+1] {
				r.skip(earlier.name, "not later than --after")
			}
			return all[i+1:], nil
		}
	}
	return nil, sqlerr.New(sqlerr.InvalidParameterValue, "%s has no migration %q", r.Path, r.After).
		WithHint("Give --after a whole name, such as %s.", all[len(all)-1].name)
}

// checkUniqueKeys refuses migrations that the history table could not tell apart.
func checkUniqueKeys(migrations []*migration) error {
	seen := map[string]*migration{}
	for _, m := range migrations {
		if m.isIgnored {
			continue
		}
		key := m.directoryKey + m.key
		if first := seen[key]; first != nil {
			if refusal := cmp.Or(m.refusal, first.refusal); refusal != nil {
				return refusal
			}
			return sqlerr.New(sqlerr.InvalidParameterValue, "%s and %s have the same version", first.path, m.path).
				WithHint("Renumber the new migration. If both are applied, skip them with --after.")
		}
		seen[key] = m
	}
	return nil
}

// stateAssumedOrder reports migrations whose order depends on something unknown: Prisma's version, or a changelog of
// Liquibase outside the directory.
func (r *reader) stateAssumedOrder(selected []*migration) {
	for i := 1; i < len(selected) && r.isOrderUncertain; i++ {
		if first, second := selected[i-1], selected[i]; first.relative > second.relative {
			r.assume("%s runs %s before %s, although it may sort by characters; numbers of the same length settle that",
				r.tool.name, first.relative, second.relative)
			return
		}
	}
}

// lastVersion returns the version of the last versioned migration as it is written, or 0.
func lastVersion(all []*migration) string {
	for _, m := range slices.Backward(all) {
		for _, name := range []string{m.base(), filepath.Base(m.directory())} {
			if written := leadingVersion.FindString(name); written != "" && m.version != nil {
				return written
			}
		}
	}
	return "0"
}
