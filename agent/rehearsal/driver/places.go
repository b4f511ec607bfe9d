package driver

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/agent/rehearsal/report"
)

// locateSteps sets the file and the line of the steps that a report points to.
func locateSteps(r *report.Report, plan *migrations.Plan) {
	isCited := map[int]bool{}
	for _, f := range r.Findings {
		for _, position := range append(slices.Clone(f.Suspects), f.Step) {
			isCited[position-1] = true
		}
	}

	type sentStatement struct {
		plan *migrations.Plan
		text string
	}
	earlier := map[sentStatement]int{}
	for i := range r.Steps {
		s := &r.Steps[i]
		files := plan
		if strings.HasPrefix(s.Phase, report.PhaseRollback) {
			files = plan.Rollback
		}
		occurrence := earlier[sentStatement{files, s.Text}]
		earlier[sentStatement{files, s.Text}]++
		hasFinding := s.Verdict != "" || isCited[i]
		if s.Kind != report.Change || !hasFinding || files == nil {
			continue
		}

		// A retry repeats statements, so that only one that occurs once can be identified.
		places := files.Find(s.Text)
		if len(places) == 1 {
			occurrence = 0
		} else if s.IsRetry {
			continue
		}
		if occurrence < len(places) {
			s.File = relativePath(places[occurrence].Path)
			s.Line = places[occurrence].Line
		}
	}
}

// locateQueries sets the file of the new statements.
func locateQueries(r *report.Report, file string) {
	for i, s := range r.Steps {
		if s.Kind == report.NewStatement && s.Line > 0 {
			r.Steps[i].File = relativePath(file)
		}
	}
}

// relativePath shortens a path below the working directory, which in CI is the root of the repository.
func relativePath(path string) string {
	dir, _ := os.Getwd()
	if relative, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(relative) {
		return filepath.ToSlash(relative)
	}
	return path
}
