package orchestrator_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

var (
	millions = flag.Int("millions", 1, "how many million rows BenchmarkBuildInstance builds")
	untimed  = flag.Bool("untimed", false, "the tables of BenchmarkBuildInstance have no creation times")
)

// benchSQL is a source of 300,000 rows for each million in a shop's proportions.
const benchSQL = `
CREATE TABLE customers (id bigserial, email text NOT NULL, created_at timestamptz NOT NULL);
CREATE TABLE orders (id bigserial, customer_id bigint NOT NULL, total numeric(12,2) NOT NULL, status text, created_at timestamptz NOT NULL);
CREATE TABLE items (id bigserial, order_id bigint NOT NULL, product integer, quantity integer, note text);
INSERT INTO customers SELECT i, 'c' || i || '@example.com', timestamptz '2025-11-01' + i * interval '26 minutes' / %[1]d FROM generate_series(1, 20000 * %[1]d) i;
INSERT INTO orders SELECT i, 1 + (i::bigint * 7919) %% (20000 * %[1]d), i %% 1000 + 0.5, (ARRAY['new', 'paid', 'sent'])[1 + i %% 3], timestamptz '2025-11-01' + i * interval '5 minutes' / %[1]d FROM generate_series(1, 100000 * %[1]d) i;
INSERT INTO items SELECT i, 1 + i %% (100000 * %[1]d), i %% 500, 1 + i %% 4, md5(i::text) FROM generate_series(1, 180000 * %[1]d) i;
ALTER TABLE customers ADD PRIMARY KEY (id), ADD UNIQUE (email);
ALTER TABLE orders ADD PRIMARY KEY (id), ADD FOREIGN KEY (customer_id) REFERENCES customers;
ALTER TABLE items ADD PRIMARY KEY (id), ADD FOREIGN KEY (order_id) REFERENCES orders;
CREATE INDEX ON orders (customer_id);
CREATE INDEX ON orders (created_at);
CREATE INDEX ON items (order_id);`

// BenchmarkBuildInstance measures a whole build, growing 300,000 rows to a million, or that for each of -millions, and for comparison the time that
// the same server needs to make, index and prove the finished rows from a copy of them: COPY in the binary format,
// then the same indexes and constraints. It also reports the peak memory of the agent and the instance during the build, and the
// instance's peak disk space.
func BenchmarkBuildInstance(b *testing.B) {
	size := float64(*millions)
	p := newPrimary(b, "")
	sql := fmt.Sprintf(benchSQL, *millions)
	if *untimed {
		sql += "ALTER TABLE customers DROP created_at; ALTER TABLE orders DROP created_at"
	}

	execSlow(b, p, p.db, sql+"; ANALYZE")
	p.bytes = 50e6 * size // of each table, with its indexes; determines the instance's memory
	p.growth = map[string]float64{"public.customers": 60e3 * size, "public.orders": 340e3 * size, "public.items": 600e3 * size}
	source := p.source()
	source.Store = captured(b, p)
	for n := 0; b.Loop(); n++ {
		dir := filepath.Join(pgtest.Dir(b), "instances")
		phases := &phaseTimes{b: b, dir: filepath.Join(dir, "data", "bench")}
		o := newOrchestrator(b, p, func(o *orchestrator.Options) {
			o.Dir, o.Log = dir, slog.New(phases)
			o.Source = func(string) (plan.Source, error) { return source, nil }
		})

		start, reportPeaks := time.Now(), watchPeaks(b, phases.dir)
		build(b, o, "bench", nil)
		took := time.Since(start)
		reportPeaks()
		busy := phases.busy
		reference, referenceBusy := copyAndIndex(b, p, o)
		b.ReportMetric(1e6*size/took.Seconds(), "rows/s")
		b.ReportMetric(took.Seconds(), "build-s")
		b.ReportMetric(reference.Seconds(), "copy+index-s")
		b.ReportMetric(took.Seconds()/reference.Seconds(), "ratio")
		b.ReportMetric(busy.Seconds(), "build-cpu-s")
		b.ReportMetric(referenceBusy.Seconds(), "copy+index-cpu-s")
		b.ReportMetric(busy.Seconds()/referenceBusy.Seconds(), "cpu-ratio")
		if err := o.Drop(within(b), "bench"); err != nil {
			b.Fatal(err)
		}
	}
}

// execSlow runs SQL without a time limit.
func execSlow(b *testing.B, p *primary, db, sql string) {
	b.Helper()
	conn := p.Conn(b, db)
	defer conn.Close(b.Context())
	if _, err := conn.Exec(b.Context(), sql); err != nil {
		b.Fatal(err)
	}
}

// watchPeaks samples the memory of this process and of the server in dir, and the size of dir, until report is called.
// Memory excludes mapped files, and counts shared memory once.
func watchPeaks(b *testing.B, dir string) (report func()) {
	debug.FreeOSMemory()
	var agent, instance, disk int64
	before := resident("self", "RssAnon:") // mostly DuckDB's cache of the source rows
	ctx, stop := context.WithCancel(b.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for range pace.Every(ctx, 200*time.Millisecond) {
			agent = max(agent, resident("self", "RssAnon:"))
			lock, _ := os.ReadFile(filepath.Join(dir, "postmaster.pid")) // missing while the server is stopped
			postmaster, _, _ := strings.Cut(string(lock), "\n")
			children, _ := os.ReadFile("/proc/" + postmaster + "/task/" + postmaster + "/children")
			var private, shared, files int64
			for _, pid := range append(strings.Fields(string(children)), postmaster) {
				private, shared = private+resident(pid, "RssAnon:"), max(shared, resident(pid, "RssShmem:"))
			}
			_ = filepath.Walk(dir, func(_ string, info os.FileInfo, err error) error {
				if err == nil {
					files += info.Size()
				}
				return nil
			})
			instance, disk = max(instance, private+shared), max(disk, files)
		}
	})

	return func() {
		stop()
		watching.Wait()
		b.ReportMetric(float64(agent)/1e6, "agent-peak-MB")
		b.ReportMetric(float64(agent-before)/1e6, "agent-added-MB")
		b.ReportMetric(float64(instance)/1e6, "instance-peak-MB")
		b.ReportMetric(float64(disk)/1e6, "disk-peak-MB")
	}
}

// resident returns a memory figure of a process in bytes, or 0 if the process has ended.
func resident(pid, field string) (bytes int64) {
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, rest, _ := strings.Cut(string(status), field)
	_, _ = fmt.Sscan(rest, &bytes)
	return bytes << 10
}

// shadowed has the rows of a primary in a real shadow: its stand-in would take longer to give them than they take to load.
type shadowed struct {
	*primary
	db *shadow.DB
}

func (s shadowed) Rows(ctx context.Context, oid uint32, _ history.LSN) (result.Rows, error) {
	return s.db.Rows(ctx, oid, 0)
}

// captured copies a primary into a shadow.
func captured(b *testing.B, p *primary) shadowed {
	b.Helper()
	db, err := shadow.Open(b.Context(), shadow.Options{Dir: b.TempDir(), MemoryLimit: "256MB"})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = db.Close() })

	source, err := capture.New(capture.Options{DSN: p.DSN("postgres", p.db)})
	if err != nil {
		b.Fatal(err)
	}
	in, err := ingest.New(ingest.Options{Name: "bench", Source: source, Store: db})
	if err != nil {
		b.Fatal(err)
	}

	ctx, stop := context.WithCancel(within(b))
	defer stop()
	go func() {
		select {
		case <-in.Ready():
			stop()
		case <-ctx.Done():
		}
	}()
	if err := in.Run(ctx); err != nil {
		b.Fatal(err)
	}
	return shadowed{p, db}
}

// copyAndIndex times a plain COPY of the built rows into an empty database of the primary's server, with indexes and
// constraints afterwards.
func copyAndIndex(b *testing.B, p *primary, o *orchestrator.Orchestrator) (took, busy time.Duration) {
	b.Helper()
	dir := pgtest.Dir(b)
	p.Exec(b, "postgres", "DROP DATABASE IF EXISTS reference")
	p.CreateDatabase(b, "reference")
	conn := enter(b, o, "bench", "postgres")
	for _, table := range []string{"customers", "orders", "items"} {
		to := createFile(b, filepath.Join(dir, table))
		if _, err := conn.CopyTo(within(b), to, "COPY "+table+" TO STDOUT (FORMAT binary)"); err != nil {
			b.Fatal(err)
		}
		if err := to.Close(); err != nil {
			b.Fatal(err)
		}
	}

	_, pre, post, err := p.SchemaDump(within(b), "")
	if err != nil {
		b.Fatal(err)
	}

	start, before := time.Now(), serverTime(b, p.Dir())
	runFile(b, p, "reference", pre)
	to := p.Conn(b, "reference")
	for _, table := range []string{"customers", "orders", "items"} {
		from := openFile(b, filepath.Join(dir, table))
		sql := fmt.Sprintf("COPY public.%s FROM STDIN (FORMAT binary)", table)
		if _, err := to.PgConn().CopyFrom(within(b), from, sql); err != nil {
			b.Fatal(err)
		}
		_ = from.Close()
	}

	runFile(b, p, "reference", post)
	execSlow(b, p, "reference", "ANALYZE")
	took = time.Since(start)
	_ = to.Close(within(b))
	return took, serverTime(b, p.Dir()) - before
}

// phaseTimes notes at each phase of a build the processor time that its server has used so far.
type phaseTimes struct {
	slog.Handler
	b     *testing.B
	dir   string
	phase string
	since time.Time
	busy  time.Duration // when the last phase began
}

func (*phaseTimes) Enabled(context.Context, slog.Level) bool { return true }

func (p *phaseTimes) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if a.Key != "phase" {
			return true
		}
		if _, err := os.Stat(filepath.Join(p.dir, "postmaster.pid")); err == nil {
			busy := serverTime(p.b, p.dir)
			p.b.Logf("%-25s %5.2f s of CPU time, %5.2f s", p.phase, (busy - p.busy).Seconds(),
				time.Since(p.since).Seconds())
			p.busy = busy
		}
		p.phase, p.since = a.Value.String(), time.Now()
		return false
	})
	return nil
}

// serverTime is the processor time that a server's processes have used so far.
func serverTime(b *testing.B, dir string) time.Duration {
	b.Helper()
	postmaster, _, _ := strings.Cut(string(readFile(b, filepath.Join(dir, "postmaster.pid"))), "\n")
	stats, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		b.Fatal(err)
	}

	var ticks int64
	for _, path := range stats {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // it has ended meanwhile
		}
		f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // f[0] is the state
		first, last := 11, 13
		if filepath.Base(filepath.Dir(path)) == postmaster {
			last = 15 // with that of its children that have ended
		} else if f[1] != postmaster {
			continue
		}
		for _, v := range f[first:last] {
			n, _ := strconv.ParseInt(v, 10, 64)
			ticks += n
		}
	}
	return time.Duration(ticks) * time.Second / 100
}

// readFile reads a whole file.
func readFile(b *testing.B, path string) []byte {
	b.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		b.Fatal(err)
	}
	return content
}

// runFile runs a file of SQL through psql.
func runFile(b *testing.B, p *primary, db, path string) {
	b.Helper()
	cmd := p.Command(within(b), "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", db, "-f", "-")
	cmd.Stdin = openFile(b, path)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("psql: %v: %s", err, out)
	}
}

// openFile opens a file that is closed at the benchmark's end at the latest.
func openFile(b *testing.B, path string) *os.File {
	f, err := os.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = f.Close() })
	return f
}

// createFile makes an empty file.
func createFile(b *testing.B, path string) *os.File {
	f, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	return f
}
