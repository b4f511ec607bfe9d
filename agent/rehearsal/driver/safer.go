package driver

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/agent/rehearsal/report"
)

const noRewrite = "--write-safer has written no files; it needs a migration that runs to its end and blocks the application"

// askForRewrite returns the parameters with which the agent rewrites a migration that blocks. The given ones take precedence.
func (t Test) askForRewrite() parameters {
	_, hasFiles := t.Change.(Migrations)
	_, hasCommand := t.Change.(Command)
	if !hasFiles && !hasCommand {
		return t.params
	}

	asking := parameters{"rewrite": "on"}
	if t.SaferDirectory != "" {
		asking["final_state"] = "on"
	}
	maps.Copy(asking, t.params)
	return asking
}

// addRewrite turns the rewritten migration into a draft of files, if the agent has returned one.
func addRewrite(r *report.Report, replace func(parts []string) migrations.Replacement) {
	parts := r.Unstored.Rewrite
	if len(parts) == 0 && len(r.Unstored.Remaining) == 0 {
		return
	}

	safer := &report.SaferMigration{Files: []migrations.File{}, Remaining: r.Unstored.Remaining}
	if len(parts) > 0 {
		replacement := replace(parts)
		safer.Draft = replacement.Files
		safer.Usage = replacement.Usage
		safer.Tool = replacement.Tool
	}
	r.Files.SaferMigration = safer
}

// proveRewrite writes and tests the safer migration, and removes its files unless they can take the place of the user's. The
// verdict remains that of the user's migration.
func (t Test) proveRewrite(ctx context.Context, r *report.Report) {
	if r.Files.SaferMigration == nil && r.Verdict != report.Pass {
		r.Files.SaferMigration = &report.SaferMigration{Files: []migrations.File{}, Remaining: []string{noRewrite}}
	}
	safer := r.Files.SaferMigration
	if !safer.HasDraft() {
		return
	}

	second, err := t.testSaferFiles(ctx, safer)
	if err != nil {
		second = &report.Report{Verdict: report.Unknown, Reason: conninfo.ServerError(err).Error()}
	}
	safer.Proof = newProof(relativePath(t.SaferDirectory), r, second)
	if safer.Proof.Obstacle == "" {
		safer.Files = safer.Draft
		return
	}

	for _, file := range safer.Draft { // the directory was empty
		entry, _, _ := strings.Cut(file.Name, "/")
		if err := os.RemoveAll(filepath.Join(t.SaferDirectory, entry)); err != nil {
			r.AddRemarks("do not use the files that could not be removed: " + err.Error())
		}
	}
}

// testSaferFiles writes the files of a safer migration, and tests them as their tool would run them.
func (t Test) testSaferFiles(ctx context.Context, safer *report.SaferMigration) (*report.Report, error) {
	if err := writeFiles(t.SaferDirectory, safer.Draft); err != nil {
		return nil, err
	}
	t.Progress("the migration blocks; testing a safer one")

	original, _ := t.Change.(Migrations)
	files := Migrations{Path: t.SaferDirectory, Tool: safer.Tool, Rollback: original.Rollback}
	if strings.HasPrefix(original.Tool, safer.Tool+"@") {
		files.Tool = original.Tool
	}
	t.Change = files
	t.Undo = nil
	t.piped = nil
	t.params = t.params.with("rewrite", "off").with("second_runs", "all").without("transaction", "expected_ddl", "rollback")
	return t.runWhenReady(ctx)
}

func writeFiles(directory string, files []migrations.File) error {
	for _, f := range files {
		path := filepath.Join(directory, filepath.FromSlash(f.Name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(f.Text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// newProof describes the test of the safer files, and compares its final state with that of the original.
func newProof(directory string, first, second *report.Report) *report.Proof {
	p := &report.Proof{Directory: directory, Rehearsal: second.ID, Verdict: second.Verdict, Reason: second.Reason,
		Problem: second.Reason}
	if len(second.Findings) > 0 {
		p.Problem = report.Finding{Summary: second.Findings[0].Summary, Cause: second.Findings[0].Cause}.String()
	}

	if original, rewritten := first.Unstored.FinalState, second.Unstored.FinalState; original != nil && rewritten != nil {
		p.Differences, p.Counted = report.CompareStates(original, rewritten)
		p.IsEqual = new(len(p.Differences) == 0)
	}
	p.Obstacle = obstacleToFiles(p, first, second)
	return p
}

// obstacleToFiles says why safer files must not be offered, or returns "". They may share a finding with the original, and
// still block if only a part could be rewritten.
func obstacleToFiles(p *report.Proof, first, second *report.Report) string {
	for _, f := range second.Findings {
		isShared := slices.ContainsFunc(first.Findings, func(old report.Finding) bool { return old.Check == f.Check && old.Verdict == f.Verdict })
		switch {
		case f.Verdict == report.Fail && !f.Blocks && !isShared:
			return "they failed the same test: " + report.Finding{Summary: f.Summary, Cause: f.Cause}.String()
		case f.IsAboutSecondRun() && f.Summary == report.NoteWarning:
			return f.Cause
		case f.IsAboutSecondRun():
			return "the test could not try " + f.Cause
		}
	}

	switch {
	case second.Unstored.FinalState == nil:
		return "their test was inconclusive: " + p.Problem
	case p.IsEqual == nil:
		return "their result could not be compared with that of the original"
	case !*p.IsEqual:
		return "their result differs from that of the original in " + report.ListFirstNames(p.Differences)
	}
	return ""
}
