package predict

import (
	"math"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/predict/findings"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// A nightly job takes 50 of its 100 seconds. If it gains a second a night, 50 days are left.
func TestStoredSeriesDateTheTimeoutOfANightlyJob(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements; ALTER ROLE postgres SET statement_timeout = '100s'")
	pg.Exec(t, "postgres", "SELECT pi(); SELECT pi(); SELECT pi()")
	id := pg.Query(t, "postgres", "SELECT queryid FROM pg_stat_statements WHERE query = 'SELECT pi()'")[0][0]
	db, err := findings.Connect(t.Context(), pg.DSN("postgres", "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	for gain, want := range map[float64][]float64{0: nil, 1: {50}} {
		s := samples{at: time.Now().Truncate(time.Hour).Add(time.Hour - time.Second), series: map[string]forecast.Series{}}
		for _, m := range []series.Measure{series.LoadCalls, series.LoadRows, series.LoadBlocks, series.LoadTimeMS} {
			one := m.Series(id)
			one.Start, one.Values = s.at.Truncate(time.Hour).Add(-10*day), make([]float64, 240)
			for night := range 10 {
				one.Values[24*night+3] = 1.0 / 3600
				if m == series.LoadBlocks || m == series.LoadTimeMS {
					one.Values[24*night+3] *= 1000 * (50 - gain*float64(9-night))
				}
			}
			s.series[one.ID] = one
		}

		var got []float64
		for _, f := range findings.Find(t.Context(), db, findings.Input{At: s.at, Track: s.track}).Findings {
			if f.Object == "statement:"+id {
				got = append(got, math.Round(f.Median.Sub(s.at).Hours()/24))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("days left with a gain of %v = %v, want %v", gain, got, want)
		}
	}
}
