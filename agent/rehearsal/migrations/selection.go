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
	// toolDownFile matches the names of the down migrations of the supported tools, and downFile the paths of others.
	toolDownFile = regexp.MustCompile(`(?i)(^|\.)down\.\w+$|^U\d[\d._]*__`)
	downFile     = regexp.MustCompile(`(?i)(^|[/.])(down|undo|rollback|revert)(\.sql$|s?/)|` +
		`(^|/)(\d+\.undo\.|(down|undo|rollback|revert)[_-]v?\d)`)
	// downSuffix matches those that are down migrations only if they have a counterpart, unlike 0005_scale_down.sql.
	downSuffix = regexp.MustCompile(`(?i)[_-](down|undo|rollback|revert)\.sql$`)

	sqlExtension     = regexp.MustCompile(`(?i)\.(p|pg)?sql$`)
	programExtension = regexp.MustCompile(`(?i)\.(go|java|kt|scala|rb|py|[cm]?[jt]s|cs|php|exs|rs|sh|bash|ps1|cmd|bat)$`)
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

	downs := findDownFiles(r.files)
	if r.isSingle { // a file such as undo.sql is tested if the user names it
		downs[r.files[0]] = toolDownFile.MatchString(r.files[0].base())
	}
	hasMigration := map[string]bool{} // by directory
	for _, f := range r.files {
		hasMigration[f.directory()] = hasMigration[f.directory()] || r.tool.runs(f)
	}

	for _, f := range r.files {
		m := r.tool.identify(f)
		isElsewhere := r.tool.layout != recursive && r.tool.home(f) != r.root
		if isElsewhere || r.isSingle && m != nil && m.isMisnamed {
			m = nil
		}
		isAttachment := r.tool.layout == nested && hasMigration[f.directory()] && !r.tool.runs(f)
		if m == nil && !downs[f] && !isAttachment {
			m = r.strayMigration(f)
		}

		switch {
		case downs[f] && (m == nil || r.tool == plain):
			r.skip(f.relative, "down migration")
		case m != nil:
			m.file = f
			m.name = f.relative
			if downs[f] {
				m.refusal = refuse(f.path, r.tool.name+" would run this down migration", "Move it out of the directory.")
			}
			all = append(all, m)
		case r.tool == flyway && callbackEvent(f) != "": // addFlywayCallbacks runs it
		case f.isSQL():
			r.skip(f.relative, "ignored by "+r.tool.name)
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

// findDownFiles returns the files whose names mark them as down migrations.
func findDownFiles(files []*file) map[*file]bool {
	// A counterpart has the same version, or the same name apart from the direction.
	pairName := func(f *file) string {
		stem := strings.TrimSuffix(strings.TrimSuffix(downSuffix.ReplaceAllString(f.base(), ""), ".sql"), "up")
		return path.Join(path.Dir(f.relative), cmp.Or(leadingVersion.FindString(stem), strings.TrimRight(stem, "_-")))
	}
	ups := map[string]bool{}
	for _, f := range files {
		if f.isSQL() && !downSuffix.MatchString(f.base()) {
			ups[pairName(f)] = true
		}
	}

	downs := map[*file]bool{}
	for _, f := range files {
		isDown := toolDownFile.MatchString(f.base()) || downFile.MatchString(f.relative)
		downs[f] = isDown || downSuffix.MatchString(f.base()) && ups[pairName(f)]
	}
	return downs
}

// strayMigration examines a file that the tool does not run as an SQL migration. If it looks like a migration, the
// result stops the test unless it counts as applied. Otherwise, the result is nil.
func (r *reader) strayMigration(f *file) *migration {
	if r.isSingle { // the user has chosen it, whatever its name
		return &migration{key: f.base()}
	}
	isInSubdirectory := strings.HasPrefix(r.tool.home(f), r.root+string(filepath.Separator))
	if r.tool.layout != recursive && isInSubdirectory {
		return nil
	}

	name := f.base()
	if r.tool.layout == nested && f.directory() != r.root {
		name = filepath.Base(f.directory())
	}

	m := &migration{version: parseVersion(name)}
	m.key = cmp.Or(m.version.String(), name)
	switch {
	case m.version == nil:
		return nil
	case programExtension.MatchString(f.path) && !strings.HasSuffix(f.path, "_test.go"):
		m.refusal = notSQL(f.path)
	case sqlExtension.MatchString(f.path):
		m.refusal = refuse(f.path, r.tool.name+" would not run this file with the other migrations",
			"Rename or move it, give its directory to --migration, or name another tool with --tool.")
	default:
		return nil
	}

	// The history table lists a program under the key that an SQL file of its name would have.
	if twin := r.tool.identify(&file{path: strings.TrimSuffix(f.path, filepath.Ext(f.path)) + ".sql"}); twin != nil {
		m.key = twin.key
	}
	return m
}

// selectMigrations returns the migrations that a deployment would run.
func (r *reader) selectMigrations(all []*migration) (selected []*migration, err error) {
	if selected, err = r.skipThroughAfter(all); err != nil {
		return nil, err
	}
	if len(selected) == 0 && !r.Pending {
		return nil, fmt.Errorf("%s has no migration to test", r.Path)
	}
	if r.tool != plain {
		if err := checkUniqueKeys(selected); err != nil {
			return nil, err
		}
	}

	if r.Pending {
		if selected, err = r.skipApplied(all, selected); err != nil {
			return nil, err
		}
	}
	return selected, r.checkOrderIsCertain(selected)
}

// skipThroughAfter skips the migrations up to and including Options.After, which names a file, a directory (Diesel,
// Prisma) or an author:id (Liquibase).
func (r *reader) skipThroughAfter(all []*migration) ([]*migration, error) {
	if r.After == "" {
		return all, nil
	}

	cleaned := filepath.ToSlash(filepath.Clean(r.After))
	for i, m := range slices.Backward(all) {
		names := []string{m.name, m.relative, m.base(), path.Dir(m.relative)}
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
		if first := seen[m.key]; first != nil {
			if refusal := cmp.Or(m.refusal, first.refusal); refusal != nil {
				return refusal
			}
			return sqlerr.New(sqlerr.InvalidParameterValue, "%s and %s have the same version", first.path, m.path).
				WithHint("Renumber the new migration. If both are applied, skip them with --after.")
		}
		seen[m.key] = m
	}
	return nil
}

// checkOrderIsCertain refuses migrations whose order depends on something unknown: Prisma's version, or a changelog of
// Liquibase outside the directory.
func (r *reader) checkOrderIsCertain(selected []*migration) error {
	for i := 1; i < len(selected) && r.isOrderUncertain; i++ {
		if first, second := selected[i-1], selected[i]; compareNaturally(first.relative, second.relative) > 0 {
			return refuse(second.path, "it is not known whether "+r.tool.name+" runs this before or after "+first.relative,
				"Give the numbers in their names the same length. "+hintCommand)
		}
	}
	return nil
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
