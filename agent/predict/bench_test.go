package predict

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"foreshadow/forecast"
)

// BenchmarkRefresh measures a run on a medium primary: 100 tables with a key and a year of history, and 80 series with
// eight weeks of load.
func BenchmarkRefresh(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 1))
	f := &fake{now: noon}
	for i := range 100 {
		f.table(fmt.Sprintf("t%03d", i), 0, days(400, func(int) float64 { return 50 + 20*rng.Float64() })...)
		f.sample(fmt.Sprintf("key.last:public.t%03d.id", i), 0, 30_000)
		f.sample(fmt.Sprintf("key.max:public.t%03d.id", i), 0, 1<<31-1)
	}

	for i := range 40 {
		for h := range 8 * 168 {
			v := (50 + 40*math.Sin(float64(h)*math.Pi/12)) * (0.9 + 0.2*rng.Float64())
			f.sample(fmt.Sprintf("load.calls:%d", i), time.Duration(h)*time.Hour, v)
			f.sample(fmt.Sprintf("load.time_ms:%d", i), time.Duration(h)*time.Hour, 3*v)
		}
	}

	r, err := New(Options{Store: f, Clock: f.Clock})
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		run, err := r.Refresh(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(len(run.Results)), "series")
	}
}

// BenchmarkPast looks back 90 days at 300 tables that grow, and at their keys.
func BenchmarkPast(b *testing.B) {
	f := &fake{now: noon}
	for i := range 300 {
		f.table(fmt.Sprintf("t%03d", i), 0, days(400, func(int) float64 { return 100 })...)
		key := fmt.Sprintf("public.t%03d.id", i)
		for d := range 100 {
			rows := 40_000 - 100*float64(d)
			f.sample(fmt.Sprintf("volume.rows:public.t%03d", i), time.Duration(d)*day, rows)
			f.sample("volume.rows:total", time.Duration(d)*day, 300*rows)
			f.sample("key.last:"+key, time.Duration(d)*day, rows)
		}
		f.sample("key.max:"+key, 100*day, 41_000+float64(1000*i))
	}

	r, err := New(Options{Store: f, Clock: f.Clock})
	if err != nil {
		b.Fatal(err)
	}
	for name, t := range map[string]forecast.Threshold{
		"keys": {Kind: "integer_key"}, "table": {Series: []string{"volume.rows:public.t000"}, Max: 41_000},
		"total": {Series: []string{"volume.rows:total"}, Max: 13_000_000},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, _, err := r.Past(b.Context(), t, 36*day, noon.Add(-90*day)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
