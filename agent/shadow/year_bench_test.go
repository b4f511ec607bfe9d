package shadow

import (
	_ "embed"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

//go:embed testdata/year.sql
var yearSQL string

var yearMillions = flag.Int("year-millions", 30, "how many million changes the longer log of BenchmarkYear has")

// BenchmarkYear measures what needs only a little of the log, or nothing, beside a year of a million changes and of
// many more: the time with the longer log, and its ratio to that with the shorter one.
func BenchmarkYear(b *testing.B) {
	for b.Loop() {
		short, long := askYear(b, 1), askYear(b, *yearMillions)
		for name, took := range long {
			b.ReportMetric(float64(took.Microseconds())/1e3, "ms-"+name)
			b.ReportMetric(float64(took)/float64(short[name]), "x-"+name)
		}
	}
}

// askYear gives the median times of some questions to a year of so many million changes.
func askYear(b *testing.B, millions int) map[string]time.Duration {
	b.Helper()
	d := start(b, b.TempDir())
	defer d.Close()

	end := time.Now().UTC().Truncate(time.Minute)
	begin, lastLSN := end.AddDate(0, 0, -365), history.LSN(1000+millions*250_000)
	l, err := d.Load(b.Context(), &change.Relation{OID: 9, Schema: "public", Name: "accounts", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1}}}, 100, begin, nil)
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}

	must(err)
	must(l.Commit())
	must(d.Advance(b.Context(), lastLSN))
	d.mu.Lock()
	must(d.file.w.ExecAlone(fmt.Sprintf("SET SESSION preserve_insertion_order = true; "+yearSQL, millions*1_000_000, begin.UnixMicro())))
	d.options.Keep = Limit{Age: 400 * 24 * time.Hour}
	d.mu.Unlock()

	since := history.Within{Since: fmt.Sprintf("make_timestamptz(%d)", end.Add(-5*time.Minute).UnixMicro())}
	lately := " > " + since.Since
	of := func(ref history.Ref, sql string) func() {
		return func() { ask(b, d, fmt.Sprintf(sql, source(b, d, ref))) }
	}
	took := map[string]time.Duration{}
	for name, do := range map[string]func(){
		"as-of": of(history.Ref{OID: 9, AsOf: history.AsOf{Time: end.AddDate(0, -3, 0)}}, "FROM (%s)"),
		"versions": of(history.Ref{OID: 9, Versions: true, Since: history.AsOf{LSN: lastLSN - 1000},
			AsOf: history.AsOf{LSN: lastLSN}}, "FROM (%s) WHERE id = 7"),
		"log":     of(history.Ref{Name: "change_log", Within: since}, "FROM (%s) WHERE commit_time"+lately),
		"profile": of(history.Ref{Name: "change_profile", Within: since}, "FROM (%s) WHERE bucket"+lately),
		"commit": of(history.Ref{Name: "change_log", Unread: []string{"forecast_run", "surprise"}},
			"SELECT relation, after FROM (%s) WHERE lsn = 2000"),
		"expire": func() { must(d.Expire(b.Context(), end)) },
	} {
		times := make([]time.Duration, 3)
		for i := range times {
			began := time.Now()
			do()
			times[i] = time.Since(began)
		}
		slices.Sort(times)
		took[name] = times[1]
	}
	return took
}
