//go:build data

package advise

import (
	"compress/gzip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"foreshadow/forecast/forecasttest"
)

// BenchmarkAdviceOnHistories also compares the advice with each schema's own secondary indexes.
func BenchmarkAdviceOnHistories(b *testing.B) {
	for _, set := range []string{"shop", "qa"} {
		b.Run(set, func(b *testing.B) {
			dir := forecasttest.Path(b, "data", "histories", set)
			s := newBench(b)
			compareAdvice(b, s, map[string][]string{"schema": s.loadHistory(dir)})
		})
	}
}

// loadHistory loads the final state of a history without its secondary indexes, and returns these. Each query gets the
// first value of its list.
func (s *bench) loadHistory(dir string) (indexes []string) {
	read := func(name string) string { return string(must(os.ReadFile(filepath.Join(dir, name)))) }
	s.exec(`CREATE SCHEMA raw; CREATE SCHEMA state; SET search_path = raw;
		CREATE FUNCTION cut() RETURNS timestamptz IMMUTABLE RETURN timestamptz '9000-01-01';` + read("history.sql"))
	tables := must(filepath.Glob(dir + "/*.csv.gz"))
	for i, path := range tables {
		tables[i] = strings.TrimSuffix(filepath.Base(path), ".csv.gz")
		f := must(os.Open(path))
		must(s.conn.PgConn().CopyFrom(s.Context(), must(gzip.NewReader(f)), "COPY "+tables[i]+" FROM STDIN (FORMAT csv, HEADER)"))
		_ = f.Close()
	}

	secondary := regexp.MustCompile(`CREATE INDEX.*;`)
	schema, _, _ := strings.Cut(read("schema.sql"), "-- after the rows")
	s.exec("ANALYZE; RESET search_path; SET work_mem = '64MB';" + secondary.ReplaceAllString(schema, ""))
	for _, t := range tables {
		s.exec("INSERT INTO " + t + " TABLE state." + t)
	}

	s.exec("DROP SCHEMA raw, state CASCADE; RESET work_mem; ANALYZE")
	value := func(sql string) string {
		return string(must(s.conn.PgConn().Exec(s.Context(), sql).ReadAll())[0].Rows[0][0])
	}
	newest := map[string]string{"shop": "orders", "qa": "posts"}[filepath.Base(dir)]
	text := strings.ReplaceAll(read("queries.sql"), ":now", "timestamptz '"+value("SELECT max(created_at) FROM "+newest)+"'")
	for _, m := range regexp.MustCompile(`-- values: (\w+)\n(.*);`).FindAllStringSubmatch(text, -1) {
		text = strings.ReplaceAll(text, ":"+m[1], value(m[2]))
	}

	for _, m := range regexp.MustCompile(`-- query: .*\n(.*);`).FindAllStringSubmatch(text, -1) {
		s.queries = append(s.queries, m[1])
	}
	return secondary.FindAllString(schema, -1)
}
