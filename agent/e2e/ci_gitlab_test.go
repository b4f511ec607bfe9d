package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func checkGitLabTemplate(t *testing.T, r ciRunner) {
	t.Helper()
	var jobs map[string]struct {
		Script      []string
		Environment map[string]string
		Artifacts   struct {
			When    string
			Paths   []string
			Reports struct{ JUnit string }
		}
	}
	decodeYAML(t, "../../deploy/gitlab/release-test.yml", &jobs)
	run := func(script []string, variables ...string) (status int, log string) {
		variables = append(variables, "FORESHADOW_INSTANCE=weekly", "CI_PROJECT_ID=42", "CI_MERGE_REQUEST_IID=7")
		return r.shell(t, strings.Join(script, "\n"), variables...)
	}

	r.checkVerdicts(t, func(arguments, command, queries string) (result ciResult) {
		job := jobs["foreshadow-test"]
		result.status, result.log = run(job.Script, "RELEASE_TEST_ARGUMENTS="+arguments, "RELEASE_TEST_COMMAND="+command,
			"RELEASE_TEST_QUERIES="+queries)
		if result.status == 0 || job.Artifacts.When == "always" {
			result.summary = readOptional(t, filepath.Join(r.dir, job.Artifacts.Paths[0]))
			result.junit = readOptional(t, filepath.Join(r.dir, job.Artifacts.Reports.JUnit))
		}
		return result
	})

	runSilently := func(script ...string) {
		if status, log := run(script); status != 0 || log != "" {
			t.Errorf("%q ended with status %d and the log %q, want 0 and no output", script, status, log)
		}
	}
	runSilently(jobs["foreshadow-copy"].Script...)
	checkCopyNames(t, r.agent, "mr-42-7")

	ownLogin := []string{"export AGENT_PGPORT=$PGPORT AGENT_PGUSER=$PGUSER PGPORT=1 PGUSER=app"}
	runSilently(slices.Concat(ownLogin, jobs[".foreshadow-url"].Script,
		[]string{`test $PGUSER = app`, `sh -c 'printf %s "$DATABASE_URL"' >url`})...)
	checkCopyURL(t, readOptional(t, filepath.Join(r.dir, "url")))

	runSilently(jobs[jobs["foreshadow-copy"].Environment["on_stop"]].Script...)
	checkCopyNames(t, r.agent, "")
}
