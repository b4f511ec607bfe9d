package migrations

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/rogpeppe/go-internal/txtar"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"
)

// histories is an instance with history tables. Those that are named with a schema are outside the search path.
type histories map[string][]ledger.Entry

func (h histories) Tables(names []string) (tables []ledger.Table, err error) {
	for _, written := range slices.Sorted(maps.Keys(h)) {
		table := ledger.Table{Schema: "public", Name: written, InSearchPath: true}
		if schema, name, isQualified := strings.Cut(written, "."); isQualified {
			table = ledger.Table{Schema: schema, Name: name}
		}
		if slices.Contains(names, table.Name) {
			tables = append(tables, table)
		}
	}
	return tables, nil
}

func (h histories) History(_ string, table ledger.Table) ([]ledger.Entry, error) {
	return h[table.String()], nil
}

// TestDirectories runs the files in testdata. The input of a command has files as in txtar, except that a name follows
// "==". The lines before the first file describe history entries: table, key, name, checksum, and "earlier" or "failed",
// separated by "|". The command read prints the script, and safer prints the files for the script in the file "safer".
// resumes prints the script in the parts at which a run can begin, and rollback prints that of the down migrations.
func TestDirectories(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			dir := filepath.Join(t.TempDir(), "db")
			o, safer := writeDirectory(t, dir, d)
			plan, err := Read(o)
			if err == nil {
				err = plan.CheckSyntax(parseScript)
			}
			if err != nil {
				e := sqlerr.From(err)
				return strings.ReplaceAll(strings.TrimSpace(e.Code+" "+e.Message+"\n"+e.Hint), dir, "db")
			}
			switch d.Cmd {
			case "safer":
				return describeSafer(plan, safer)
			case "resumes":
				return describeResumes(plan)
			case "rollback":
				return strings.ReplaceAll(describeRollback(plan), dir, "db")
			}
			return strings.ReplaceAll(describe(plan, d.HasArg("remarks")), dir, "db")
		})
	})
}

var escapes = strings.NewReplacer("<CR>\n", "\r", "<CRLF>", "\r", "<BOM>", byteOrderMark, "<LATIN1>", "\xe9")

func writeDirectory(t *testing.T, dir string, d *datadriven.TestData) (o Options, safer string) {
	var input strings.Builder
	for line := range strings.Lines(d.Input + "\n") {
		if name, isName := strings.CutPrefix(line, "== "); isName {
			line = "-- " + strings.TrimSpace(name) + " --\n"
		}
		input.WriteString(line)
	}
	archive := txtar.Parse([]byte(input.String()))

	for _, f := range archive.Files {
		if f.Name == "safer" {
			safer = string(f.Data)
			continue
		}
		writeFile(t, filepath.Join(dir, f.Name), escapes.Replace(string(f.Data)))
	}

	instance := histories{}
	for line := range strings.Lines(string(archive.Comment)) {
		fields := strings.Split(strings.TrimSpace(line)+"||||", "|")
		instance[fields[0]] = append(instance[fields[0]], ledger.Entry{Key: fields[1], Name: fields[2], Checksum: fields[3],
			Earlier: fields[4] == "earlier", Failed: fields[4] == "failed"})
	}

	o = Options{Instance: instance, Pending: d.HasArg("pending"), OutOfOrder: d.HasArg("out-of-order"),
		Rollback: d.Cmd == "rollback"}
	var transactions string
	d.MaybeScanArgs(t, "path", &o.Path)
	d.MaybeScanArgs(t, "tool", &o.Tool)
	d.MaybeScanArgs(t, "after", &o.After)
	d.MaybeScanArgs(t, "transactions", &transactions)
	o.Path = filepath.Join(dir, o.Path)
	o.Transactions = map[string]Transactions{"on": PerFile, "off": Autocommit, "single": Single}[transactions]
	return o, safer
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// describe prints the tool with the statements that the agent would run, and the skipped files.
func describe(plan *Plan, withRemarks bool) string {
	var statements []string
	if script, err := risk.Parse(plan.Script); err == nil {
		for _, part := range script.Parts() {
			statements = append(statements, strings.Join(strings.Fields(part.Text+" "+part.Data), " "))
		}
	} else if !plan.AllApplied {
		statements = []string{"the script is invalid: " + err.Error()}
	}

	lines := []string{strings.TrimSpace(plan.Tool + ": " + strings.Join(statements, "; "))}
	if strings.Contains(plan.Script, "allow-loss") {
		lines = append(lines, "allows a loss")
	}
	if plan.EmptyFile != "" {
		lines = append(lines, plan.EmptyFile+" has no statement")
	}
	for _, s := range plan.Skipped {
		lines = append(lines, s.File+": "+s.Reason)
	}
	for _, clause := range plan.Assumptions {
		lines = append(lines, "assumes: "+clause)
	}
	if withRemarks {
		lines = append(lines, plan.Remarks...)
	}
	for _, other := range plan.Alternatives {
		script, _, _ := strings.Cut(describe(other, false), "\n")
		lines = append(lines, "if "+other.Reading+": "+script)
	}
	return strings.Join(lines, "\n")
}

func describeResumes(plan *Plan) string {
	lines := strings.SplitAfter(plan.Script, "\n")
	var parts []string
	from := 1
	for _, to := range append(plan.Resumes, len(lines)+1) {
		parts = append(parts, describe(&Plan{Tool: plan.Tool, Script: strings.Join(lines[from-1:to-1], "")}, false))
		from = to
	}
	if plan.SessionSetup != "" {
		parts = append(parts, describe(&Plan{Tool: "setup", Script: plan.SessionSetup}, false))
	}
	return strings.TrimSpace(strings.Join(parts, "\n") + "\n" + plan.ClearFailure)
}

// describeRollback adds the places of the statements that drop something.
func describeRollback(plan *Plan) string {
	text := describe(plan.Rollback, true)
	for _, p := range splitQuery(plan.Rollback.Script) {
		if strings.HasPrefix(p.statement, "DROP") {
			text += fmt.Sprint("\n", plan.Rollback.Find(p.statement))
		}
	}
	for _, other := range plan.Alternatives {
		text += "\nalternative " + describe(other.Rollback, false)
	}
	return text
}

func describeSafer(plan *Plan, script string) string {
	replacement := plan.Replace([]string{script})
	text := replacement.Usage
	for _, f := range replacement.Files {
		text += "\n== " + f.Name + "\n" + strings.TrimSpace(strings.ReplaceAll(f.Text, "\n\n", "\n"))
	}
	return text
}

func parseScript(script string) error {
	_, err := risk.Parse(script)
	return err
}

func TestSymbolicLinksAreFollowed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "shared/1_a.sql"), "DROP TABLE a")
	writeFile(t, filepath.Join(dir, "other/2_b.sql"), "DROP TABLE b")
	link := func(name, target string) {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	link("db", "shared")
	link("shared/2_more", "../other")
	link("other/loop", "../shared")

	o := Options{Path: filepath.Join(dir, "db"), Instance: histories{}}
	plan, err := Read(o)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := describe(plan, false), "plain: BEGIN; DROP TABLE a; COMMIT; BEGIN; DROP TABLE b; COMMIT"; got != want {
		t.Errorf("plan = %q, want %q", got, want)
	}

	link("shared/3_submodule", "../absent")
	if _, err := Read(o); err == nil || !strings.Contains(err.Error(), "3_submodule") {
		t.Errorf("with a dangling link: got %v, want an error that names it", err)
	}
}

func TestLinksThatLeadToNoNewMigrationAreIgnored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "v2/1_a.sql"), "DROP TABLE a")
	for name, target := range map[string]string{"README.md": "../absent.md", "v2/1_a.down.sql": "absent.sql", "latest": "v2"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}

	plan, err := Read(Options{Path: dir, Instance: histories{}})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := describe(plan, false), "plain: DROP TABLE a\nv2/1_a.down.sql: down migration"; got != want {
		t.Errorf("plan = %q, want %q", got, want)
	}

	if err := os.Symlink("absent.sql", filepath.Join(dir, "2_b.sql")); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(Options{Path: dir, Instance: histories{}}); err == nil || !strings.Contains(err.Error(), "2_b.sql") {
		t.Errorf("with a migration that cannot be read: got %v, want an error that names it", err)
	}
}
