//go:build upgrades

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/rogpeppe/go-internal/txtar"
)

// allReleases lists the released versions with their commits.
var allReleases = []struct{ version, commit string }{{"0.1.0", "87d68dd"}, {"0.1.1", "a56df1af"}, {"0.1.2", "7bbae4bf"},
	{"0.2.0", "d4dfea7a"}, {"0.3.0", "e65bba90"}, {"0.4.0", "ab576797"}}

// TestReleasedInputsKeepTheirExitStatus gives the same files and arguments to each released program and to this one.
// The expected output has this program's status, and each release that ends differently. That is the reviewed list of
// corrected results, so an input with such a line must state the reason.
//
// The lines of an input begin with "run:" for the arguments, "instance:" for SQL that creates the history tables, or
// "corrected:". Its files follow, each after "==" and its name. The text "-> TARGET" makes a file a link.
func TestReleasedInputsKeepTheirExitStatus(t *testing.T) {
	t.Parallel()
	d := startDev(t, "", "--init", "testdata/released.setup.sql")
	d.decide(t, "CREATE PREDICTIVE INSTANCE weekly")
	environment := append(ciLogin(d), "PGUSER=alice", "FORESHADOW_SOURCE_SLOT=unused",
		"FORESHADOW_SOURCE_DSN="+d.onPrimary(t).Config().ConnString())

	var unreviewed []string
	datadriven.RunTest(t, "testdata/released.inputs", func(t *testing.T, data *datadriven.TestData) string {
		dir := t.TempDir()
		fields := writeReleasedInput(t, dir, data.Input)
		d.value(t, "alice", "weekly", "DROP TABLE IF EXISTS "+releasedHistoryTables+"; "+fields["instance"])

		args := strings.Fields(fields["run"])
		if args[0] == "test" {
			args = slices.Concat(args, []string{"--instance=weekly"}, releasedLoad)
		}
		status, output := exitStatus(t, "foreshadow", dir, environment, args)
		t.Logf("%s: %s", data.Pos, output)

		lines := []string{fmt.Sprint("status ", status)}
		for _, release := range allReleases {
			earlier, output := exitStatus(t, filepath.Join(*releases, release.commit), dir, environment, args)
			wasOffered := !strings.Contains(output, "unknown flag") && !strings.Contains(output, "unexpected argument")
			if wasOffered && earlier != status {
				lines = append(lines, fmt.Sprintf("%s: %d", release.version, earlier))
				t.Logf("%s: %s", release.version, output)
			}
		}
		if differs := len(lines) > 1; differs != (fields["corrected"] != "") {
			unreviewed = append(unreviewed, data.Pos)
		}
		return strings.Join(lines, "\n")
	})
	if len(unreviewed) > 0 {
		t.Errorf("an input needs a reason if, and only if, a release ends differently: %q", unreviewed)
	}
}

const releasedHistoryTables = "_prisma_migrations, flyway_schema_history, goose_db_version, schema_migrations"

var releasedLoad = []string{"--with=statements=50/s: SELECT total FROM open_orders WHERE id = $1", "--with=only_statements=on",
	"--with=duration=500ms", "--with=max_block=1 min"}

// writeReleasedInput writes the files of an input, and returns its other lines by their first words.
func writeReleasedInput(t *testing.T, dir, input string) (fields map[string]string) {
	var text strings.Builder
	for line := range strings.Lines(input + "\n") {
		if name, isName := strings.CutPrefix(line, "== "); isName {
			line = "-- " + strings.TrimSpace(name) + " --\n"
		}
		text.WriteString(line)
	}
	archive := txtar.Parse([]byte(text.String()))

	for _, f := range archive.Files {
		path := filepath.Join(dir, f.Name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if target, isLink := strings.CutPrefix(string(f.Data), "-> "); isLink && err == nil {
			err = os.Symlink(strings.TrimSpace(target), path)
		} else if err == nil {
			err = os.WriteFile(path, f.Data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	fields = map[string]string{}
	for line := range strings.Lines(string(archive.Comment)) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] += value
	}
	return fields
}

// exitStatus runs a program, and returns its status with the first line of its output.
func exitStatus(t *testing.T, program, dir string, environment, args []string) (status int, firstLine string) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = environment
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}

	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "foreshadow: ") }); i >= 0 {
		return cmd.ProcessState.ExitCode(), lines[i] // the usage precedes the error for an unknown flag
	}
	return cmd.ProcessState.ExitCode(), lines[0]
}
