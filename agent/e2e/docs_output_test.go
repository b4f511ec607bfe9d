package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/e2e/doctest"
	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace"
)

// docShop is the agent on which the manual's examples run.
type docShop struct {
	*dev
	beforeChanges string // an SQL literal, which replaces every time in the examples
}

// docQueries are what the shop's application sends.
const docQueries = `SELECT total FROM orders WHERE id = 5;
SELECT kind FROM events WHERE id = 2147470005;
SELECT id FROM orders ORDER BY created_at DESC LIMIT 10`

// startDocShop starts an agent and an application, and makes the changes that the examples look back on.
func startDocShop(t *testing.T) docShop {
	d := startDev(t, "", "--init", "testdata/shop.sql", "--history", loadHistory(t))
	application := d.onPrimary(t)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for range pace.Every(t.Context(), 100*time.Millisecond) {
			if _, err := application.Exec(t.Context(), docQueries); err != nil && t.Context().Err() == nil {
				t.Errorf("the application's queries: %v", err)
				return
			}
		}
	})
	eventually(t, "a forecast", func() bool {
		return d.value(t, "analyst", "shop", "SELECT count(*) > 0 FROM foreshadow.limits_forecast") == "t"
	})

	shop := docShop{dev: d, beforeChanges: time.Now().UTC().Format("'2006-01-02 15:04:05.999999-07'")}
	admin, err := pgx.Connect(t.Context(), d.primary+" options=-cpg_stat_statements.track=none") // not part of the load
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close(t.Context())

	for _, sql := range []string{
		"ANALYZE",
		"UPDATE customers SET city = 'Quito' WHERE id = 1",
		"DELETE FROM order_items WHERE order_id = 42",
	} {
		if _, err := admin.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the changes are captured", func() bool {
		return d.value(t, "analyst", "shop", "SELECT count(*) FROM order_items WHERE order_id = 42") == "0"
	})
	return shop
}

// run runs an example, and checks its output if the page shows one.
func (s docShop) run(t *testing.T, e doctest.Example) {
	if testing.Short() && (e.Slow || docLong.MatchString(e.Command)) {
		t.Skip("SKIPPED: make long runs drills and release tests")
	}
	login := cmp.Or(e.Login, "analyst")
	command := docTime.ReplaceAllLiteralString(e.Command, s.beforeChanges)
	command = docTest.ReplaceAllString(command, "$1 WITH (duration = '500 ms', max_block = '1 min');")

	var printed string
	var err error
	eventually(t, "a forecast of the load", func() bool {
		switch {
		case e.Test != "TestDocs":
			err = s.example(t, login, command)
		case e.Language == "sql":
			printed = s.psqlOutput(t, login, s.withLastRequest(t, login, command))
			err = s.awaitRequests(t, login)
		default:
			printed = s.shellOutput(t, login, command)
		}
		return !strings.Contains(fmt.Sprint(printed, err), "no load is forecast")
	})
	if err != nil {
		t.Errorf("as %s: %v", login, err)
	}
	if e.Test == "TestDocs" {
		e.Check(t, printed)
	}
}

// shellOutput runs a command of the manual with this shop's addresses and logins, and answers its question with yes.
func (s docShop) shellOutput(t *testing.T, login, command string) string {
	command = strings.NewReplacer(
		docPrimary, s.primary,
		"host=db1 dbname=shop user=reader", s.primary,
		"host=localhost port=6543 ", "",
		" TO ci", " TO analyst",
		"foreshadow test ", "foreshadow test --with duration=500ms --with max_block=1min ", // for busy hosts
	).Replace(command)
	return terminalOutput(t, command, "yes\n", s.clientEnvironment(login)...)
}

// psqlOutput returns what psql prints for a script.
func (d *dev) psqlOutput(t *testing.T, login, script string) string {
	return terminalOutput(t, "psql -X -v ON_ERROR_STOP=1", script, d.clientEnvironment(login)...)
}

func (d *dev) clientEnvironment(login string) []string {
	return []string{"PGHOST=127.0.0.1", "PGPORT=" + d.port, "PGDATABASE=shop", "PGUSER=" + login,
		"PGPASSFILE=" + filepath.Join(d.dir, "pgpass"), "PGTZ=UTC", "PSQLRC=/dev/null", "LC_ALL=C.UTF-8"}
}

// docHost matches a host name. The tests' servers have a socket directory or a loopback address.
var docHost = regexp.MustCompile(`(?i)host=[a-z]`)

// terminalOutput runs a shell command in an empty directory, and returns what it prints, whatever its exit status.
func terminalOutput(t *testing.T, command, input string, environment ...string) string {
	t.Helper()
	if docHost.MatchString(command) {
		t.Fatalf("the test does not replace the host in this command:\n%s", command)
	}
	bin, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", command)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "PATH="+os.Getenv("PATH")+":"+bin)
	cmd.Env = append(cmd.Env, environment...)
	cmd.Stdin = strings.NewReader(input)

	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return strings.NewReplacer("NOTICE:  "+forecastNotice, "", forecastNotice, "").Replace(string(out))
}

// docPrimary is the manual's connection string for the primary.
const docPrimary = "host=db1 user=postgres dbname=shop"

// Only the plan of setup is compared, because a real run would start this host's service.
func TestDocsSetup(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t, "wal_level=replica", "shared_preload_libraries=")
	primary.CreateDatabase(t, "shop")
	primary.Exec(t, "shop", `CREATE ROLE shop_owner; CREATE TABLE orders (id int PRIMARY KEY);
		ALTER TABLE orders OWNER TO shop_owner`)
	dsn := primary.DSN("postgres", "shop")

	doctest.Run(t, func(command string) string {
		command = strings.NewReplacer(docPrimary, dsn, "sudo ", "", " --dry-run", "").Replace(command)
		printed := terminalOutput(t, command+" --dry-run --config foreshadow.yaml --data-dir data", "")
		return strings.ReplaceAll(printed, conninfo.Where(dsn), docPrimary)
	})
}

// The primary imitates Amazon RDS by its roles.
func TestDocsManaged(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t, "wal_level=replica")
	primary.CreateDatabase(t, "shop")
	primary.Exec(t, "shop", `CREATE EXTENSION pg_stat_statements; CREATE ROLE rds_superuser; CREATE ROLE rds_replication;
		CREATE ROLE foreshadow LOGIN IN ROLE pg_monitor, pg_read_all_data`)

	doctest.Run(t, func(command string) string {
		const source = "host=db.example user=foreshadow dbname=shop"
		return terminalOutput(t, strings.ReplaceAll(command, source, primary.DSN("foreshadow", "shop")), "")
	})
}
