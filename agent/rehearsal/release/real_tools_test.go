//go:build migrationtools

package release

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/ledger"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/forecast/risk"
)

var (
	directoryCount = flag.Int("directories", 100, "random directories for each migration tool; Liquibase gets a fifth")
	firstSeed      = flag.Int("first-directory", 1, "seed of the first random directory")
)

// realTool is an installed migration tool. Its shell command migrates the database in $URL from the directory db.
type realTool struct {
	name    string // with its version, if the rules depend on that
	command string
	write   func(g *generator, version int) (name, text string)
}

// drizzleOneCommand calls the library, since one directory cannot have two versions of drizzle-kit's dependency.
const drizzleOneCommand = `node -e 'const db = require("drizzle-orm-1/node-postgres").drizzle(process.env.URL);
  require("drizzle-orm-1/node-postgres/migrator").migrate(db, {migrationsFolder: "db"}).then(() => process.exit())'`

func supabaseTool(version string) realTool {
	command := "DO_NOT_TRACK=1 PGSSLMODE=disable $NODE_PATH/supabase-" + version + "/bin/supabase --workdir db --yes " +
		"migration up --include-all --db-url $URL"
	return realTool{"supabase@" + version, command, (*generator).supabase}
}

// The commands allow a pending migration to precede an applied one, as a plan assumes.
var realTools = []realTool{
	{"dbmate", "dbmate --url $URL --migrations-dir db --no-dump-schema migrate", (*generator).dbmate},
	{"drizzle@0", `echo "{\"dialect\": \"postgresql\", \"out\": \"db\", \"dbCredentials\": {\"url\": \"$URL\"}}" >drizzle.config.json
		drizzle-kit migrate`, (*generator).drizzle},
	{"drizzle@1", drizzleOneCommand, (*generator).drizzleOne},
	{"golang-migrate", golangMigrateCommand + "up", (*generator).golangMigrate},
	{"goose", "goose -allow-missing -dir db postgres $URL up", (*generator).goose},
	{"liquibase", "liquibase update" + liquibaseOptions, (*generator).liquibase},
	{"node-pg-migrate", "DATABASE_URL=$URL node-pg-migrate up --no-check-order --migrations-dir db", (*generator).nodePgMigrate},
	{"sql-migrate", `echo "development: {dialect: postgres, datasource: '$URL', dir: db}" >dbconfig.yml; sql-migrate up`,
		(*generator).sqlMigrate},
	supabaseTool("2.108.0"), supabaseTool("2.114.0"), supabaseTool("3.5.0"),
}

// observation is what a deployment did. Statements insert their labels into the table trace.
type observation struct {
	Failed       bool
	Transactions [][]string // the labels that each committed, in order
	Executed     string     // the number of inserts, including those that were rolled back
	Indexes      [][]string
}

// deployment is a project with a database. It implements migrations.Instance.
type deployment struct {
	t        *testing.T
	server   *pgtest.Server
	port     int
	tool     realTool
	dir      string
	database string
}

func newDeployments(t *testing.T, tool realTool) func(t *testing.T, database string) deployment {
	port := pgtest.FreePort(t)
	server := pgtest.StartWith(t, postgres.Options{Port: port, HBA: "local all all trust\nhost all all 127.0.0.1/32 trust\n",
		Settings: map[string]string{"listen_addresses": "127.0.0.1", "fsync": "off"}})

	return func(t *testing.T, database string) deployment {
		server.Exec(t, "postgres", "CREATE DATABASE "+database)
		server.Exec(t, database, "CREATE TABLE trace (n serial, label text, xid bigint DEFAULT txid_current())")
		return deployment{t: t, server: server, port: port, tool: tool, dir: t.TempDir(), database: database}
	}
}

func (d deployment) Tables(names []string) ([]ledger.Table, error) {
	return catalog.Rows[ledger.Table](d.t.Context(), d.server.Conn(d.t, d.database), ledger.TablesSQL, names)
}

func (d deployment) History(format string, table ledger.Table) ([]ledger.Entry, error) {
	return catalog.Rows[ledger.Entry](d.t.Context(), d.server.Conn(d.t, d.database), ledger.EntriesSQL(format, table))
}

// writeProjectFiles writes what a project of the tool has beside its migrations.
func (d deployment) writeProjectFiles() {
	files := map[string]string{}
	name, version, _ := strings.Cut(d.tool.name, "@")
	switch {
	case name == "supabase":
		files["package.json"] = fmt.Sprintf(`{"devDependencies": {"supabase": %q}}`, version)
	case d.tool.name == "drizzle@0":
		paths, _ := filepath.Glob(filepath.Join(d.dir, "db", "[1-9]*_*.sql"))
		files["meta/_journal.json"] = drizzleJournal(paths)
	case name == "drizzle":
		paths, _ := filepath.Glob(filepath.Join(d.dir, "db", "*", "migration.sql"))
		for _, path := range paths {
			files[filepath.Base(filepath.Dir(path))+"/snapshot.json"] = "{}"
		}
	}
	d.writeFiles(files)
}

func (d deployment) writeFiles(files map[string]string) {
	files["changelog.xml"] = `<databaseChangeLog xmlns="http://www.liquibase.org/xml/ns/dbchangelog"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://www.liquibase.org/xml/ns/dbchangelog
  http://www.liquibase.org/xml/ns/dbchangelog/dbchangelog-latest.xsd">
  <!-- <include file="old.sql"/> --> <includeAll path="the changes" relativeToChangelogFile="true"/></databaseChangeLog>`
	if d.tool.name != "liquibase" {
		delete(files, "changelog.xml")
	}

	for name, text := range files {
		path := filepath.Join(d.dir, "db", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			d.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			d.t.Fatal(err)
		}
	}
}

// runTool runs the real tool.
func (d deployment) runTool() (o observation, output string) {
	output, err := d.run(d.tool.command)
	return d.observe(err != nil), output
}

func (d deployment) mustRun(command string) {
	d.t.Helper()
	if output, err := d.run(command); err != nil {
		d.t.Fatalf("%s: %v\n%s", command, err, output)
	}
}

// run runs a shell command in the project's directory.
func (d deployment) run(command string) (output string, err error) {
	d.writeProjectFiles()
	address := fmt.Sprintf("127.0.0.1:%d/%s", d.port, d.database)
	cmd := exec.CommandContext(d.t.Context(), "bash", "-c", command)
	cmd.Dir = d.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + d.dir, "ADDRESS=" + address, "JAVA_OPTS=-XX:TieredStopAtLevel=1",
		"NODE_PATH=" + os.Getenv("NODE_PATH"), "URL=postgres://postgres@" + address + "?sslmode=disable"}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// runScript runs a plan as the agent does.
func (d deployment) runScript(plan *migrations.Plan) observation {
	if plan.AllApplied {
		return d.observe(false)
	}
	script, err := risk.Parse(plan.Script)
	if err != nil {
		d.t.Fatalf("the files are valid, but their script is not: %v\n%s", err, plan.Script)
	}

	m := &migration{parts: script.Parts(), conn: d.server.Conn(d.t, d.database),
		locks: newLockWatch(d.server.Conn(d.t, d.database), 1, 0, noCPUTimes)}
	stop := m.locks.start(d.t.Context())
	refused, err := m.run(d.t.Context())
	stop()
	if err != nil {
		d.t.Fatal(err)
	}
	return d.observe(refused != nil)
}

func (d deployment) observe(failed bool) observation {
	query := func(sql string) [][]string { return d.server.Query(d.t, d.database, sql) }
	return observation{Failed: failed,
		Transactions: query("SELECT string_agg(label, ' ' ORDER BY n) FROM trace GROUP BY xid ORDER BY min(n)"),
		Executed:     query("SELECT last_value + is_called::int FROM trace_n_seq")[0][0],
		Indexes:      query("SELECT indexname FROM pg_indexes WHERE tablename = 'trace' ORDER BY 1")}
}

// copy returns the deployment with a copy of its database.
func (d deployment) copy(suffix string) deployment {
	d.server.Exec(d.t, "postgres", "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = $1", d.database)
	d.server.Exec(d.t, "postgres", "CREATE DATABASE "+d.database+"_"+suffix+" TEMPLATE "+d.database)
	d.database += "_" + suffix
	return d
}

// TestRandomDirectoriesRunAsWithTheRealTool deploys some files of a directory with the real tool. It then deploys the
// whole directory with the tool, and on a copy of the database as foreshadow test --pending does.
func TestRandomDirectoriesRunAsWithTheRealTool(t *testing.T) {
	t.Parallel()
	for _, tool := range realTools {
		t.Run(tool.name, func(t *testing.T) {
			t.Parallel()
			count := *directoryCount
			if tool.name == "liquibase" { // it needs seconds to start
				count /= 5
			}

			start := newDeployments(t, tool)
			results := map[string]int{}
			for seed := *firstSeed; seed < *firstSeed+count; seed++ {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { results[compareDirectory(start(t, fmt.Sprint("d", seed)), seed)]++ })
			}
			t.Logf("%s: %v", tool.name, results)
			if results["both succeed"] < count/4 || results["both fail"] == 0 {
				t.Errorf("results = %v, want many successes and some failures, or the comparison proves little", results)
			}
		})
	}
}

func compareDirectory(d deployment, seed int) (result string) {
	g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), tool: d.tool}
	deployed, added := g.directory()
	d.writeFiles(deployed)
	if o, out := d.runTool(); o.Failed {
		d.t.Fatalf("the first deployment failed: %s\n%q", out, deployed)
	}
	d.writeFiles(added)

	unchanged := d.copy("unchanged")
	want, output := d.runTool()
	plan, err := migrations.Read(migrations.Options{Path: filepath.Join(d.dir, "db"), Pending: true, Instance: unchanged})
	if err == nil {
		err = plan.CheckSyntax(func(script string) error {
			_, err := risk.Parse(script)
			return err
		})
	}
	switch {
	case err != nil && want.Failed:
		return "refused, and the tool fails"
	case err != nil:
		d.t.Logf("refused, although the tool succeeds: %v", err)
		return "refused, although the tool succeeds"
	}

	// The tool must do what one of the plans does.
	var got observation
	for i, p := range append([]*migrations.Plan{plan}, plan.Alternatives...) {
		if got = unchanged.copy(fmt.Sprint(i)).runScript(p); cmp.Equal(want, got) {
			break
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || !strings.HasPrefix(d.tool.name, plan.Tool) {
		d.t.Errorf("read as %s; -tool +script:\n%s\ndeployed: %q\nadded: %q\nscript:\n%s\noutput of the tool:\n%s",
			plan.Tool, diff, deployed, added, plan.Script, output)
	}
	if want.Failed {
		return "both fail"
	}
	return "both succeed"
}
