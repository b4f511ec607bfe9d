package report

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/predict/findings"
	"foreshadow/cluster/kernel/kerneltest"
	"foreshadow/cluster/pace/pacetest"
)

// A step changes the state of a test's server.
type step func(*testing.T, *database)

func run(script string) step { return func(t *testing.T, d *database) { d.psql(t, script) } }

// outage describes a mechanism on a scaled-down server.
type outage struct {
	name     string
	cheap    bool // it also runs outside the suite outages
	settings []string
	diskMB   int // the size of a dedicated file system, if it needs one

	healthy step   // a similar state that must give no warning
	broken  step   // continues from there
	want    string // a pattern for the severity, kind, object and texts of the finding
	repair  step   // what the fix asks for in comments; runs before its statements
	again   string // the error of a second run of the fix, if that could change nothing

	// fails continues the workload, and reports whether the failure happened. It is nil if that is not feasible.
	fails func(*testing.T, *database) bool
	dated bool // the finding must predict the time of that failure
}

func allOutages() []outage {
	return slices.Concat(walOutages(), vacuumOutages(), statementOutages(), serverOutages(), diskOutages(),
		otherOutages())
}

func TestCheapOutagesAreFoundAndFixed(t *testing.T) {
	t.Parallel()
	for _, o := range allOutages() {
		if o.cheap {
			t.Run(o.name, o.runFixed)
		}
	}
}

func (o outage) runFixed(t *testing.T) {
	d, _, found := o.provoke(t)
	if o.repair != nil {
		o.repair(t, d)
	}
	fix := strings.ReplaceAll(found.Fix, "'10 minutes'", "'0'") // sessions are not idle for that long here
	d.psql(t, fix)

	pacetest.Eventually(t, "the finding is gone", func() bool {
		return !slices.Contains(kinds(d.read(t)), found.Kind+" "+found.Object)
	})
	if o.again != "" {
		d.stops(t, fix, o.again)
	}
	if o.fails != nil && o.fails(t, d) {
		t.Error("the failure happened in spite of the fix")
	}
}

// provoke starts a server, checks that the healthy twin is quiet, and returns the finding for the broken state.
func (o outage) provoke(t *testing.T) (*database, *Report, findings.Finding) {
	d := o.start(t)
	o.healthy(t, d)
	for _, f := range d.read(t).Findings {
		if f.Severity != findings.Info {
			t.Errorf("false alarm: %s", f.Summary)
		}
	}

	o.broken(t, d)
	r := d.read(t)
	for _, f := range r.Findings {
		text := strings.Join([]string{f.Severity, f.Kind, f.Object, f.Summary, f.Evidence}, " ")
		if regexp.MustCompile(o.want).MatchString(text) {
			t.Log(text)
			return d, r, f
		}
	}
	t.Fatalf("got %q with notes %q, want a match of %s", kinds(r), r.Notes, o.want)
	return nil, nil, findings.Finding{}
}

func (o outage) start(t *testing.T) *database {
	d, dir := &database{name: "postgres"}, pgtest.Dir(t)
	if o.diskMB > 0 {
		kerneltest.MountDisk(t, dir, o.diskMB)
	}
	dir = filepath.Join(dir, "data")
	if _, err := postgres.Create(t.Context(), postgres.Options{Dir: dir}); err != nil {
		t.Fatal(err)
	}

	d.Server = pgtest.Open(t, dir, append([]string{"autovacuum_naptime=1h"}, o.settings...)...)
	d.psql(t, "CREATE ROLE reader LOGIN IN ROLE pg_read_all_data, pg_monitor; CREATE ROLE app LOGIN")
	d.Options = testOptions(d.Server.DSN("reader", d.name))
	if o.diskMB > 0 {
		d.DiskSize = float64(o.diskMB << 20)
	}
	return d
}

func (d *database) isTrue(t *testing.T, sql string) bool {
	t.Helper()
	return d.Query(t, d.name, "SELECT ("+sql+")::int")[0][0] == "1"
}

func (d *database) await(t *testing.T, sql string) {
	t.Helper()
	pacetest.Eventually(t, sql, func() bool { return d.isTrue(t, sql) })
}

// holds returns a test of a failure that a query can show.
func holds(sql string) func(*testing.T, *database) bool {
	return func(t *testing.T, d *database) bool { return d.isTrue(t, sql) }
}

// raises returns a test of a failure in which a role's statement ends with a SQLSTATE.
func raises(code, role, sql string) func(*testing.T, *database) bool {
	return func(t *testing.T, d *database) bool {
		conn, err := pgx.Connect(t.Context(), d.Server.DSN(role, d.name))
		if err == nil {
			defer conn.Close(t.Context())
			_, err = conn.Exec(t.Context(), sql)
		}
		if err == nil {
			return false
		}

		if failure, ok := errors.AsType[*pgconn.PgError](err); !ok || failure.Code != code {
			t.Fatalf("got %v, want success or SQLSTATE %s", err, code)
		}
		return true
	}
}

// session runs SQL in a session that stays open.
func (d *database) session(t *testing.T, sql string) {
	t.Helper()
	if _, err := d.Conn(t, d.name).Exec(t.Context(), sql); err != nil {
		t.Fatal(err)
	}
}

// steadily repeats an action at a fixed pace, and reports whether it failed.
func steadily(t *testing.T, times int, interval time.Duration, action func() error) bool {
	ticks := time.Tick(interval)
	for range times {
		<-ticks
		if err := action(); err != nil {
			t.Log(err)
			return true
		}
	}
	return false
}
