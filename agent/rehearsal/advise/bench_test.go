package advise

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/hosttest"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/pgquery"
)

// BenchmarkAdvice compares the advice for TPC-H with the indexes that Dexter chooses for the same statements. Dexter is
// the command in $DEXTER, or dexter, and needs HypoPG.
func BenchmarkAdvice(b *testing.B) {
	s := newBench(b)
	s.loadTPCH()
	compareAdvice(b, s, map[string][]string{})
}

// compareAdvice reports the advice against each set of reference indexes, and against Dexter's. Every query has the
// same rate. The second line of each comparison limits the advice to the size of the reference's indexes.
func compareAdvice(b *testing.B, s *bench, references map[string][]string) {
	s.exec("VACUUM ANALYZE")
	if ddl := s.dexter(); ddl != nil {
		references["dexter"] = ddl
	}
	if len(references) == 0 {
		b.Skip("SKIPPED: there is no reference without Dexter")
	}

	none := s.measure(nil)
	ours := s.measure(s.advise(nil))
	report := func(name string, ours, reference measured) {
		b.Run(name, func(b *testing.B) {
			b.ReportMetric(100*(none.total-ours.total)/(none.total-reference.total), "%-of-reference's-reduction")
			b.ReportMetric(ours.bytes/reference.bytes, "x-reference's-bytes")
			b.ReportMetric(worst(ours.buffers, none.buffers), "x-buffers-worst-query")
			b.ReportMetric(ours.slowdown, "x-CPU-time-worst-query")
			b.ReportMetric(reference.slowdown, "x-CPU-time-worst-query-of-reference")
			b.ReportMetric(worst(reference.buffers, none.buffers), "x-buffers-worst-query-of-reference")
		})
	}

	for name, ddl := range references {
		reference := s.measure(ddl)
		report(name, ours, reference)
		if ours.bytes > reference.bytes {
			report(name+"-max_size", s.measure(s.advise(map[string]string{"max_size": fmt.Sprintf("%.0fkB", reference.bytes/1024)})), reference)
		}
	}
}

func worst(after, before []float64) (ratio float64) {
	for i := range after {
		ratio = math.Max(ratio, after[i]/before[i])
	}
	return ratio
}

// bench is a full instance without an orchestrator.
type bench struct {
	*testing.B
	rehearsal.Instances
	server  *host.Server
	conn    *pgx.Conn
	queries []string
	plain   []workload.Measurement // of each query without indexes
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newBench(b *testing.B) *bench {
	server := hosttest.New(b, "postgres", host.Spec{
		Settings: map[string]string{"fsync": "off", "autovacuum": "off", "jit": "off", "max_parallel_workers_per_gather": "0"}})
	s := &bench{B: b, Instances: server, server: server.Server}
	s.conn = must(s.server.ConnectAs(b.Context(), inside.Owner, "postgres"))
	s.exec("CREATE ROLE reader; CREATE ROLE " + inside.Approver + " LOGIN IN ROLE pg_read_all_data")
	return s
}

func (s *bench) exec(sql string) { must(s.conn.Exec(s.Context(), sql)) }

func (s *bench) Scratch(ctx context.Context, _ string) (host.Scratch, error) {
	c, err := s.Copy(ctx, "")
	return host.Scratch{Lease: c}, err
}

// loadTPCH loads scale 0.008.
func (s *bench) loadTPCH() {
	s.exec("SET tpch.times = 2;" + string(must(os.ReadFile("../../e2e/testdata/tpch.setup.sql"))))
	s.exec("DROP VIEW tpch.first_orders; DROP SCHEMA public; ALTER SCHEMA tpch RENAME TO public")
	s.exec("VACUUM FULL orders")
	s.queries = must(pgquery.Split(string(must(os.ReadFile("../../e2e/testdata/corpus/tpch.sql")))))
}

func (s *bench) dexter() (ddl []string) {
	command, err := exec.LookPath(cmp.Or(os.Getenv("DEXTER"), "dexter"))
	if err != nil {
		s.Logf("SKIPPED the comparison with Dexter: %v", err)
		return nil
	}
	c := s.conn.Config()
	args := []string{"-h", c.Host, "-p", strconv.Itoa(int(c.Port)), "-U", c.User, "-d", c.Database, "--enable-hypopg"}
	for _, q := range s.queries {
		args = append(args, "-s", q)
	}

	out, err := exec.CommandContext(s.Context(), command, args...).CombinedOutput()
	if err != nil {
		s.Fatalf("%v: %s", err, out)
	}
	defer func() {
		if ddl == nil {
			s.Fatalf("Dexter found no index: %s", out)
		}
	}()

	for _, m := range regexp.MustCompile(`Index found: (.*\))`).FindAllStringSubmatch(string(out), -1) {
		ddl = append(ddl, "CREATE INDEX ON "+m[1]+";")
	}
	return ddl
}

func (s *bench) advise(params map[string]string) (ddl []string) {
	all := map[string]string{"only_statements": "on", "statements": "1/s: " + strings.Join(s.queries, "\n1/s: ")}
	if params != nil {
		all["max_size"] = params["max_size"]
	}
	a := Advisor{Instances: s, Writes: func(context.Context, string, string, []string) ([]Write, error) { return nil, nil },
		Loads: must(rehearsal.New(rehearsal.Options{Dir: s.TempDir(), Instances: s,
			Source: func(string) (rehearsal.Source, error) { return rehearsal.Source{SystemID: "1"}, nil }}))}
	rows, _, err := a.Advise(s.Context(), "bench", all)
	if err != nil {
		s.Fatal(err)
	}
	for _, row := range rows {
		if strings.HasPrefix(row[2].(string), "CREATE ") {
			ddl = append(ddl, strings.Replace(row[2].(string), " CONCURRENTLY", "", 1))
		} else if row[1] == "rejected" {
			s.Log("rejected:", row[2])
		}
	}
	return ddl
}

type measured struct {
	buffers      []float64
	total, bytes float64
	slowdown     float64 // highest ratio of a query's CPU time with and without the indexes
}

// measure builds indexes, measures each query, and drops the indexes.
func (s *bench) measure(ddl []string) (m measured) {
	for i, sql := range ddl {
		s.exec(strings.Replace(sql, "INDEX", fmt.Sprint("INDEX tried_", i), 1))
		var bytes float64
		if err := s.conn.QueryRow(s.Context(), fmt.Sprintf("SELECT pg_relation_size('tried_%d')", i)).Scan(&bytes); err != nil {
			s.Fatal(err)
		}
		m.bytes += bytes
	}

	m.slowdown = 1
	for i, q := range s.queries {
		one := must(workload.Analyze(s.Context(), s.conn.PgConn(), q, nil, nil))
		m.buffers, m.total = append(m.buffers, one.Buffers), m.total+one.Buffers
		if ddl == nil {
			s.plain = append(s.plain, one)
		} else if one.Plan != s.plain[i].Plan && one.Buffers > s.plain[i].Buffers/10 {
			if ratio := s.slowdown(q); ratio > 1 {
				s.Logf("query %d takes %.2f times the CPU time", i+1, ratio)
				m.slowdown = max(m.slowdown, ratio)
			}
		}
	}

	for i := range ddl {
		s.exec(fmt.Sprint("DROP INDEX tried_", i))
	}
	s.Logf("%.0f buffers and %.0f bytes with %s\n%.0f", m.total, m.bytes, strings.ReplaceAll(fmt.Sprint(ddl), "CREATE INDEX ON ", ""), m.buffers)
	return m
}

// slowdown compares the lowest CPU times of the server process with and without the indexes, in alternating runs.
func (s *bench) slowdown(query string) float64 {
	cpu := func() float64 {
		stat := must(os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", s.conn.PgConn().PID())))
		return must(strconv.ParseFloat(strings.Fields(string(stat))[0], 64))
	}
	lowest := [2]float64{math.Inf(1), math.Inf(1)}
	for i := range 14 {
		s.exec(fmt.Sprintf("UPDATE pg_index SET indisvalid = %t WHERE indexrelid::regclass::text LIKE 'tried%%'", i%2 == 1))
		s.exec("EXPLAIN " + query) // reloads the catalog caches
		begun := cpu()
		must(workload.Analyze(s.Context(), s.conn.PgConn(), query, nil, nil))
		lowest[i%2] = min(lowest[i%2], cpu()-begun)
	}
	return lowest[1] / lowest[0]
}
