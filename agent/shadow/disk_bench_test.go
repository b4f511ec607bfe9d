package shadow

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/predict"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/history"
)

// BenchmarkDiskBudget sends a million jobs through a queue table, and reports the files' peak size between purges.
func BenchmarkDiskBudget(b *testing.B) {
	const budget = 200e6
	d := openManual(b, Options{Budget: budget})
	defer d.Close()
	load(b, d, items(), 1)

	var peak int64
	for hour := range history.LSN(100) {
		churn(b, d, 3600*(hour+1), 10_000)
		f := d.Figures()
		peak = max(peak, f.File+f.Segments)
		noErrors(b, EnforceBudget(b.Context(), budget, []*DB{d}))
	}
	b.ReportMetric(float64(peak)/budget, "peak/budget")
}

// BenchmarkSimulatedYear ages an agent with 1,000 idle tables. SQL repeats its samples, expectations and runs for each
// day, and the agent's own code thins them. Only the five days before a measurement get the full rate of samples, and
// only its last day the full rate of runs; thinning would have removed the others.
func BenchmarkSimulatedYear(b *testing.B) {
	ctx, now := b.Context(), stamp(0).Add(23*time.Hour)
	d := openManual(b, Options{MemoryLimit: "1GB"})
	defer d.Close()
	loadIdleTables(b, d, 1000)
	runner, err := predict.New(predict.Options{Store: d, Revision: d.Revision, Clock: func() time.Time { return now }})
	noErrors(b, err)
	timeRun := func() float64 {
		var before, after syscall.Rusage
		noErrors(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
		_, err := runner.Refresh(ctx)
		noErrors(b, err, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
		return float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / 1e9
	}
	timeRun()

	c, err := d.file.connect()
	noErrors(b, err, c.Exec("CREATE TEMP TABLE sampled AS SELECT id, any_value(value) AS value, any_value(step_us) = 3600e6 "+
		"AS hourly FROM points JOIN series USING (id) GROUP BY id"))
	defer c.Close()
	repeatRun := func(at time.Time, tables []string) {
		id, err := d.SaveRun(ctx, forecast.Run{StartedAt: at})
		noErrors(b, err)
		for _, name := range tables {
			noErrors(b, c.Exec(fmt.Sprintf("INSERT INTO %s SELECT * REPLACE (%d AS run_id) FROM last_%[1]s", name, id)))
		}
	}

	age, runTables := 0, []string{"run_points", "run_series", "run_limits", "run_schema"}
	for _, days := range []int{30, 365} {
		for _, name := range runTables {
			noErrors(b, c.Exec(fmt.Sprintf("CREATE OR REPLACE TEMP TABLE last_%s AS FROM %[1]s WHERE run_id = (SELECT max(run_id) FROM runs)", name)))
		}
		for ; age < days; age++ {
			now = now.AddDate(0, 0, 1)
			noErrors(b, c.Exec("INSERT INTO points SELECT id, make_timestamptz($1 - h * 3600000000), value * if(hourly, 1 + random() / 10, 1) "+
				"FROM (SELECT *, unnest(range(if(hourly OR $2, 24, 1))) AS h FROM sampled) ORDER BY 2", now.UnixMicro(), days-age <= 5),
				c.Exec("INSERT INTO expectations SELECT 4294967295, make_timestamptz($1 - m * 60000000), $2, 0, 0, 0 FROM range(1440) r(m)",
					now.UnixMicro(), age))
			if days-age <= 5 || age%30 == 0 {
				noErrors(b, d.Thin(ctx, now))
			}
			if days-age <= 35 || age%7 == 0 {
				repeatRun(now.Add(-23*time.Hour), runTables)
			}
		}
		for range 66 {
			repeatRun(now, runTables[1:])
		}
		for range 30 { // only these keep their points
			repeatRun(now, runTables)
		}

		d.compactor.freeDeletedRows()
		noErrors(b, d.Checkpoint(ctx))
		f := d.Figures()
		b.ReportMetric(float64(f.File+f.Segments)/1e6, fmt.Sprintf("MB/day%d", days))
		b.ReportMetric(timeRun(), fmt.Sprintf("first-run-CPU-s/day%d", days))
		b.ReportMetric((timeRun()+timeRun()+timeRun())/3, fmt.Sprintf("run-CPU-s/day%d", days))
	}
}

// loadIdleTables loads small tables, and stores one sample of each series of theirs and of the server's load.
func loadIdleTables(b *testing.B, d *DB, n int) {
	var samples []forecast.Sample
	sample := func(object string, value int, measures ...series.Measure) {
		for _, m := range measures {
			samples = append(samples, forecast.Sample{Series: m.Series(object), At: stamp(0), Value: float64(value)})
		}
	}
	sample("", 1, series.LoadTotalCalls, series.LoadTotalTimeMS, series.ActivityTotal, series.DBCommits, series.DBWALBytes,
		series.DBConnections, series.HostCPU, series.HostMemoryUsed, series.HostDiskFree)

	var batch []*Small
	random := rand.New(rand.NewPCG(1, 1))
	for i := range n {
		rel, rows := items(), 1+random.IntN(500)
		rel.OID, rel.Name = uint32(100+i), fmt.Sprint("t", i)
		small, name := d.Small(rel), "public."+rel.Name
		for id := range rows {
			noErrors(b, small.Row(row(strconv.Itoa(id), "text", "0")))
		}
		if batch = append(batch, small); len(batch) == 50 {
			noErrors(b, d.LoadSmall(batch, 1, stamp(0), nil))
			batch = nil
		}

		sample(name, 8192*(1+rows/100), series.VolumeHeapBytes, series.VolumeIndexBytes, series.VolumeToastBytes)
		sample(name, rows, series.VolumeLiveRows, series.VolumeRowsInserted)
		sample(name, 0, series.VolumeDeadRows, series.VolumeRowsDeleted)
		sample(name+".id", rows, series.KeyLast)
		sample(name+".id", 1, series.KeyFirst)
		sample(name+".id", 1<<31-1, series.KeyMax)
	}
	noErrors(b, d.AppendSamples(b.Context(), samples))
}
