package migrations

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

// planRollback returns the plan that undoes the selected migrations, in the current reading.
func (r *reader) planRollback() (*Plan, error) {
	downs, err := r.listDownMigrations()
	if err != nil {
		return nil, err
	}

	down := *r
	down.isRollback = true
	down.reading.doubts = nil
	down.plan = &Plan{Tool: r.tool.name, tool: r.tool, ClearFailure: r.tool.clearFailure, HasTransactions: true}
	if err := down.writePlan(downs); err != nil {
		return nil, err
	}
	if err := r.checkTestedSize(downs); err != nil { // the files are read by now
		return nil, err
	}
	down.plan.Assumptions = append(down.plan.Assumptions, down.reading.doubts...)
	return down.plan, nil
}

// downSteps returns the steps that undo the plan's migrations, or the reason why they cannot be undone.
func (p *Plan) downSteps() ([]string, error) {
	r := *p.origin
	r.searchSchema = "" // the tool sets it for the new files too
	rollback, err := r.planRollback()
	if err != nil {
		return nil, err
	}
	return splitSteps(withoutDirectives(rollback.Script)), nil
}

// listDownMigrations returns the down migrations of the selected ones, in the order in which they run.
func (r *reader) listDownMigrations() (downs []*migration, err error) {
	files := r.listDownFiles()
	for _, m := range slices.Backward(r.selected) {
		if r.tool == flyway && strings.HasPrefix(m.base(), "R") { // flyway undo leaves repeatable migrations in place
			continue
		}

		down := *m
		down.isDown = true
		if down.file = r.findDown(m, files); down.file == nil {
			return nil, r.lacksDown(m)
		}
		if down.file != m.file {
			down.name = down.relative
		}
		if len(downs) == 0 || downs[len(downs)-1].name != down.name { // plain files may share a down.sql
			downs = append(downs, &down)
		}
	}
	return downs, nil
}

func (r *reader) lacksDown(m *migration) error {
	if r.tool.howToUndo == "" {
		return refuse(m.path, r.tool.name+" has no files for down migrations", "Test without --rollback.")
	}
	return sqlerr.New(sqlerr.UndefinedFile, "migration %s has no down migration", m.name).
		WithHint("Test without --rollback, or %s.", r.tool.howToUndo)
}

// findDown returns the file that holds the down migration of m, or nil.
func (r *reader) findDown(m *migration, files []*file) *file {
	text, _ := decodeText(m.path, m.content) // it was read before
	if m.changeset != nil && m.changeset.rollback != nil || r.tool.downSection != nil && r.tool.downSection.MatchString(text) {
		return m.file
	}

	for _, undoes := range []func(down, up *file) bool{hasSameName, r.hasSameVersion} {
		if i := slices.IndexFunc(files, func(f *file) bool { return f != m.file && undoes(f, m.file) }); i >= 0 {
			return files[i]
		}
	}
	return nil
}

// listDownFiles returns the files that the tool may run as down migrations. For a single file, they lie beside it.
func (r *reader) listDownFiles() (downs []*file) {
	if r.tool.downFile == nil {
		return nil
	}
	files := slices.Clone(r.files)
	if r.isSingle && r.Piped == nil {
		entries, _ := os.ReadDir(filepath.Dir(r.Path)) // without them, the down migration is reported as missing
		for _, entry := range entries {
			f := &file{path: filepath.Join(filepath.Dir(r.Path), entry.Name()), relative: entry.Name()}
			if info, err := os.Stat(f.path); err == nil && info.Mode().IsRegular() && f.path != r.Path && IsPrintable(f.relative) {
				files = append(files, f)
			}
		}
	}

	names := newDownFiles(files)
	for _, f := range files {
		if f.isSQL() && r.tool.downFile.MatchString(f.base()) && names.has(f) {
			downs = append(downs, f)
		}
	}
	return downs
}

var (
	// directionInName matches the parts of a name that give a direction, as in 1_a.up.sql, undo_1_a.sql and 1.do.a.sql.
	directionInName = regexp.MustCompile(`(?i)^(up|` + downWords + `)[_-]|[._-]+(up|` + downWords + `)(\.sql$)|\.(?:un)?do(\.)`)
	// directionDirectory matches a directory that holds the migrations of one direction.
	directionDirectory = regexp.MustCompile(`(?i)/(up|deploy|` + downWords + `)s?(/|$)`)
	undoByNumber       = regexp.MustCompile(`^\d+\.undo\.`)
)

// hasSameName reports whether two paths differ only in their direction. A directory of down migrations may also lie beside
// that of the others.
func hasSameName(down, up *file) bool {
	name := func(f *file) string { return directionInName.ReplaceAllString(f.base(), "$3$4") }
	home := func(f *file) string { return directionDirectory.ReplaceAllString(f.directory(), "$2") }
	isNear := home(down) == home(up) || home(down) != down.directory() && home(down) == filepath.Dir(up.directory())
	return isNear && name(down) == name(up)
}

// hasSameVersion reports whether a down file belongs to a migration whatever the rest of its name.
func (r *reader) hasSameVersion(down, up *file) bool {
	isBeside := down.directory() == up.directory()
	if bareDown.MatchString(down.base()) {
		return isBeside
	}

	isNumbered := r.tool != plain || numberedDown.MatchString(down.base()) || undoByNumber.MatchString(down.base())
	v := plainVersion(down.base())
	return (isBeside && isNumbered || flywayUndo.MatchString(down.base())) && v != nil && v.compare(parseVersion(up.base())) == 0
}

// sectionOf returns the text from the section that runs to the end of the file, and the number of lines before it.
func (r *reader) sectionOf(m *migration, text string) (section string, line int) {
	if !m.isDown {
		return text, 0
	}
	end := r.tool.downSection.FindStringIndex(text)[1]
	return text[end:], strings.Count(text[:end], "\n")
}
