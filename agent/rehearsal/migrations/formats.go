package migrations

import (
	"fmt"
	"slices"
)

// step is SQL that a new migration sends separately.
type step struct {
	up   string
	down []string // the steps that run when it is undone; nil if the new migrations have no down migrations
}

// emptyDown has a statement, because Diesel fails without one.
const emptyDown = "-- The down migration of an earlier version undoes this.\nSELECT 1;"

// writeParts writes the steps of each part in the tool's format. The first migration gets the down steps. The tool undoes
// it last, so the history table never lists a migration whose changes are gone.
func (p *Plan) writeParts(parts [][]string, downs []string, hasDown bool) (files []File) {
	groups := [][]string{downs} // for the first steps, in their order
	if p.tool.resumesAtStep {   // each step is a migration, whose down migration can have only one step too
		groups = slices.Collect(slices.Chunk(downs, 1))
		slices.Reverse(groups)
	}
	if missing := len(groups) - len(slices.Concat(parts...)); missing > 0 {
		parts = slices.Concat([][]string{slices.Repeat([]string{"SELECT 1;"}, missing)}, parts)
	}

	next := p.newVersions(len(slices.Concat(parts...)))
	written := 0
	for _, part := range parts {
		var steps []step
		for _, up := range part {
			s := step{up: up}
			if written < len(groups) && len(groups[written]) > 0 {
				s.down = groups[written]
			} else if hasDown {
				s.down = []string{emptyDown}
			}
			steps = append(steps, s)
			written++
		}
		if len(steps) > 0 {
			files = append(files, p.tool.write(steps, next)...)
		}
	}
	return files
}

// format describes a tool's files. The names are formatted with a version.
type format struct {
	name, header string
	step         string // is formatted with each step

	downName   string // empty if the down migration is a section of the same file
	downHeader string
	settings   File // accompanies the migration, if it has a name
}

// oneFile writes the steps as one migration, with the down steps of the first.
func (f format) oneFile(steps []step, next func() string) []File {
	version := next()
	files := []File{{Name: fmt.Sprintf(f.name, version), Text: f.header}}
	for _, s := range steps {
		files[0].Text += fmt.Sprintf(f.step, s.up)
	}

	if steps[0].down != nil {
		if f.downName != "" {
			files = append(files, File{Name: fmt.Sprintf(f.downName, version)})
		}
		down := &files[len(files)-1]
		down.Text += f.downHeader
		for _, sql := range steps[0].down {
			down.Text += fmt.Sprintf(f.step, sql)
		}
	}

	if f.settings.Name != "" {
		files = append(files, File{Name: fmt.Sprintf(f.settings.Name, version), Text: f.settings.Text})
	}
	return files
}

func (f format) fileForEachStep(steps []step, next func() string) (files []File) {
	for _, s := range steps {
		files = append(files, f.oneFile([]step{s}, next)...)
	}
	return files
}
