package findings

import (
	"context"
	_ "embed" // for go:embed
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

var (
	fixRuns = flag.Int("fixes", 4, "number of interrupted fixes")
	fixSeed = flag.Int("fixes-seed", 0, "seed of the first run")

	//go:embed testdata/application.sql
	applicationSQL string
)

const primary, subscriber = "postgres", "subscriber"

// fixRun applies one fixCase. Scripts contain no OIDs, so its runs share one script.
type fixRun struct {
	*pgtest.Server
	fixCase
	Finding
	before, after []string        // schema dumps
	durations     []time.Duration // of the statements in an undisturbed run
}

// TestFixesSurviveInterruptionUnderLoad kills each fix while four clients write and a subscriber follows, and then
// either runs it again or cleans up. A seed selects the fix, the interruption and the clients' statements.
//
//suite:fixes
func TestFixesSurviveInterruptionUnderLoad(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "wal_retrieve_retry_interval=50ms", "wal_writer_delay=10ms")
	pg.CreateDatabase(t, subscriber)
	pg.Exec(t, primary, "CREATE PUBLICATION feed")
	pg.Exec(t, primary, "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
	pg.Exec(t, subscriber, "CREATE SUBSCRIPTION feed CONNECTION "+quote.Literal(pg.DSN("postgres", primary))+
		" PUBLICATION feed WITH (create_slot = false)")

	var runs []*fixRun
	for _, c := range slices.Concat(typeCases(), tableCases(), indexCases()) {
		runs = append(runs, &fixRun{Server: pg, fixCase: c})
	}
	for seed := *fixSeed; seed < *fixSeed+*fixRuns; seed++ {
		r := runs[seed*29%len(runs)] // a prime stride, so that a few runs cover different families
		t.Run(fmt.Sprint(r.name, "_", seed), func(t *testing.T) {
			if r.after == nil {
				r.prepare(t)
			}
			r.interrupt(t, rand.New(rand.NewPCG(uint64(seed), 0)))
		})
	}
}

// A short lock timeout alone would never interrupt autovacuum, which is likely to run after a backfill.
//
//suite:fixes
func TestFixesInterruptAutovacuum(t *testing.T) {
	t.Parallel()
	r := &fixRun{Server: pgtest.Start(t, "autovacuum_naptime=1", "deadlock_timeout=200ms"), fixCase: typeCases()[0]}
	r.Exec(t, primary, `CREATE TABLE t (id serial PRIMARY KEY, note text)
		WITH (fillfactor = 10, autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1)`)
	script := r.find(t).Fix
	loader := r.Conn(t, primary)
	if _, err := loader.Exec(t.Context(), "INSERT INTO t (note) SELECT repeat('x', 500) FROM generate_series(1, 1100)"); err != nil {
		t.Fatal(err)
	}
	_ = loader.Close(t.Context()) // reports its statistics

	pacetest.Eventually(t, "autovacuum starts", func() bool {
		return len(r.Query(t, primary, "SELECT pid FROM pg_stat_progress_vacuum WHERE relid = 't'::regclass")) > 0
	})
	if err := r.run(t, script); err != nil {
		t.Errorf("got %v, want the script to finish", err)
	}
}

// reset creates the case's schema and rows.
func (r *fixRun) reset(t *testing.T) {
	for _, db := range []string{primary, subscriber} {
		r.Exec(t, db, "DROP SCHEMA public CASCADE; CREATE SCHEMA public;"+r.tables+applicationSQL+r.schema)
	}
	r.Exec(t, primary, "ALTER PUBLICATION feed SET TABLE barrier, child")
	if !r.unpublished {
		r.Exec(t, primary, "ALTER PUBLICATION feed ADD TABLE t")
	}
	r.Exec(t, subscriber, "ALTER SUBSCRIPTION feed REFRESH PUBLICATION WITH (copy_data = false)")
	r.Exec(t, primary, "INSERT INTO t (at, note) SELECT current_date - i, md5(i::text) FROM generate_series(1, 200) i;"+
		"INSERT INTO child (t_id) SELECT generate_series(1, 50);"+r.damage)
	r.awaitSubscriber(t)
}

// prepare prints the script, and records the schemas that a run may end with.
func (r *fixRun) prepare(t *testing.T) {
	r.reset(t)
	r.Finding, r.before, r.durations = r.find(t), r.dump(t), nil
	conn := r.scriptSession(t)
	for _, sql := range statementsOf(r.Fix) {
		began := time.Now()
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%#v in:\n%.300s", err, sql)
		}
		r.durations = append(r.durations, time.Since(began))
	}
	if err := r.run(t, r.Fix); err != nil {
		t.Fatalf("run a finished script again: %#v", err)
	}
	r.awaitSubscriber(t)

	if r.intended != "" {
		r.reset(t)
		r.Exec(t, primary, r.intended)
	}
	r.after = r.dump(t)
}

func (r *fixRun) find(t *testing.T) Finding {
	if r.data != nil {
		found, err := renderFinding(r.kind, r.data)
		if err != nil {
			t.Fatal(err)
		}
		return found
	}

	db, err := Connect(t.Context(), r.DSN("postgres", primary))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	r.input.At = time.Now()
	list := Find(t.Context(), db, r.input)
	i := slices.IndexFunc(list.Findings, func(f Finding) bool { return f.Kind == r.kind })
	if i < 0 || len(statementsOf(list.Findings[i].Fix)) == 0 {
		t.Fatalf("got %v, want a script for %s", list, r.kind)
	}
	return list.Findings[i]
}

func statementsOf(script string) (all []string) {
	for _, sql := range lexer.Statements(script) {
		if sql != "" {
			all = append(all, sql)
		}
	}
	return all
}

var subscriberStep = regexp.MustCompile(`(?m)^--   (.* IF NOT EXISTS .*)$`)

// scriptSession prepares the subscriber as the script's comments ask, and connects to the primary.
func (r *fixRun) scriptSession(t *testing.T) *pgx.Conn {
	for _, match := range subscriberStep.FindAllStringSubmatch(r.Fix, -1) {
		r.Exec(t, subscriber, match[1])
	}
	conn := r.Conn(t, primary)
	if _, err := conn.Exec(t.Context(), "SET foreshadow_script.subscribers = ready"); err != nil {
		t.Fatal(err)
	}
	return conn
}

func (r *fixRun) run(t *testing.T, script string) error {
	conn := r.scriptSession(t)
	for _, sql := range statementsOf(script) {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			return err
		}
	}
	return nil
}

// kill runs the script, and ends its session during or after a random statement other than SET.
func (r *fixRun) kill(t *testing.T, random *rand.Rand) {
	statements, conn := statementsOf(r.Fix), r.scriptSession(t)
	last := random.IntN(len(statements))
	for strings.HasPrefix(statements[last], "SET") || strings.HasPrefix(statements[last], "RESET") {
		last = random.IntN(len(statements))
	}
	for _, sql := range statements[:last] {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%#v in:\n%.300s", err, sql)
		}
	}

	result := conn.PgConn().Exec(t.Context(), statements[last])
	pace.Sleep(t.Context(), time.Duration(1.5*random.Float64()*float64(r.durations[last])))
	r.Exec(t, primary, fmt.Sprintf("SELECT pg_terminate_backend(%d, 60000)", conn.PgConn().PID()))
	t.Logf("killed at statement %d of %d: %v", last+1, len(statements), result.Close())
}

func (r *fixRun) interrupt(t *testing.T, random *rand.Rand) {
	r.reset(t)
	want := r.rows(t)
	stop := r.startClients(t, random, want)
	defer stop()

	r.kill(t, random)
	// A cleanup script refuses if it is too late, and keeps complete indexes and partitions. Then the fix must finish.
	wantSchema := r.before
	if random.IntN(2) == 0 || !r.cleanUp(t) {
		wantSchema = r.after
		if err := r.run(t, r.Fix); err != nil {
			t.Fatalf("run the script again: %#v", err)
		}
	}
	stop()

	r.awaitSubscriber(t)
	if diff := cmp.Diff(want, r.rows(t)); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(wantSchema, r.dump(t)); diff != "" {
		t.Errorf("schema (-want +got):\n%s", diff)
	}
	const invalid = "SELECT indexrelid::regclass FROM pg_index WHERE NOT indisvalid AND indexrelid::regclass::text !~ '^(extra|t_n_idx)$'"
	if got := r.Query(t, primary, invalid); len(got) > 0 { // pg_dump omits them
		t.Errorf("invalid indexes = %v, want none", got)
	}
}

// cleanUp runs the cleanup script, and reports whether it took everything back.
func (r *fixRun) cleanUp(t *testing.T) bool {
	err := r.run(t, r.Cleanup)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == "55000" || r.Cleanup == "" {
		return false
	} else if err != nil {
		t.Fatalf("clean up: %#v", err)
	}

	t.Log("cleaned up")
	keepsWork := strings.Contains(r.kind, "index") || r.kind == "partition_range"
	return !keepsWork || slices.Equal(r.dump(t), r.before)
}

// startClients returns a function that stops them and adds their committed changes to want.
func (r *fixRun) startClients(t *testing.T, random *rand.Rand, want map[string]int) (stop func()) {
	running, cancel := context.WithCancel(t.Context())
	var clients errgroup.Group
	committed := make([][]string, 4)
	for i := range committed {
		conn, random := r.Conn(t, primary), rand.New(rand.NewPCG(random.Uint64(), 0))
		clients.Go(func() error {
			// After the end, a client goes on until a transaction succeeds. Each statement may fail once per schema change.
			for failures, ended := 0, false; ; ended = !pace.Sleep(running, time.Duration(random.IntN(40))*time.Millisecond) {
				changes, err := transact(t.Context(), conn, random)
				if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && strings.Contains(r.Fix, "("+refusal.Code+")") && failures < 4 {
					failures++
					continue
				}
				committed[i] = append(committed[i], changes...)
				if err != nil || ended {
					return err
				}
			}
		})
	}

	return func() {
		cancel()
		if err := clients.Wait(); err != nil {
			t.Errorf("a client got an error that the script did not announce: %#v", err)
		}
		for _, row := range slices.Concat(committed...) {
			want[row]++
		}
	}
}

// transact uses the tables and views in a random order, with prepared statements. It returns the keys of rows.
func transact(ctx context.Context, conn *pgx.Conn, random *rand.Rand) (changes []string, err error) {
	parent, note := 1+random.IntN(50), fmt.Sprint(random.Uint64())
	var id int
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		steps := []func() pgx.Row{
			func() pgx.Row { return tx.QueryRow(ctx, "SELECT id FROM parents WHERE id = $1", parent) },
			func() pgx.Row {
				return tx.QueryRow(ctx, "INSERT INTO children (t_id) VALUES ($1) RETURNING t_id", parent)
			},
			func() pgx.Row { return tx.QueryRow(ctx, "INSERT INTO t (note) VALUES ($1) RETURNING id", note) },
		}
		results := []*int{new(0), new(0), &id}
		for _, i := range random.Perm(len(steps)) {
			if err := steps[i]().Scan(results[i]); err != nil {
				return err
			}
		}
		return nil
	})
	return []string{fmt.Sprint("row ", id, " ", note), fmt.Sprint("counted ", parent), fmt.Sprint("child ", parent)}, err
}

// rows counts the rows of child and of t, including archived ones, and the children that the trigger has counted.
func (r *fixRun) rows(t *testing.T) map[string]int {
	sql := "SELECT 'child ' || t_id FROM child"
	for _, table := range r.Query(t, primary, "SELECT relname FROM pg_class WHERE relkind = 'r' AND relname ~ '^t(_|$)'") {
		sql += fmt.Sprintf(" UNION ALL SELECT concat_ws(' ', 'row', id, note) FROM %s"+
			" UNION ALL SELECT 'counted ' || id FROM %[1]s, generate_series(1, n)", table[0])
	}
	counts := map[string]int{}
	for _, row := range r.Query(t, primary, sql) {
		counts[row[0]]++
	}
	return counts
}

// awaitSubscriber waits until the subscriber has applied everything, and compares its rows.
func (r *fixRun) awaitSubscriber(t *testing.T) {
	r.Exec(t, primary, "INSERT INTO barrier DEFAULT VALUES")
	sql := "SELECT 'barrier' FROM barrier UNION ALL SELECT (id, t_id)::text FROM child"
	if !r.unpublished {
		sql += " UNION ALL SELECT (id, n, at, note)::text FROM t"
	}
	if r.name == "detach" { // the subscriber keeps the old partition
		sql += " WHERE at >= current_date - 150"
	}

	sql = "SELECT md5(string_agg(r, '' ORDER BY r)) FROM (" + sql + ") rows (r)"
	want := r.Query(t, primary, sql)[0][0]
	pacetest.Eventually(t, "the subscriber has the primary's rows", func() bool {
		return r.Query(t, subscriber, sql)[0][0] == want
	})
}

// dump returns the schema as sorted lines, each with the start of its statement, so the order of columns is ignored.
func (r *fixRun) dump(t *testing.T) (lines []string) {
	out, err := r.Command(t.Context(), "pg_dump", "--schema-only", r.DSN("postgres", primary)).Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, statement := range statementsOf(string(out)) {
		start, _, _ := strings.Cut(statement, "\n")
		for line := range strings.Lines(statement) {
			lines = append(lines, start+strings.TrimRight(line, ",\n"))
		}
	}
	slices.Sort(lines)
	return lines
}
