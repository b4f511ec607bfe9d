package predict

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/shadow"
	"foreshadow/forecast"
	"foreshadow/sql/history"
)

func TestRunsAreStoredInTheRealShadow(t *testing.T) {
	t.Parallel()
	store, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	now := time.Now()
	var csv strings.Builder
	for h := 6 * 168; h > 0; h-- {
		at := now.Add(-time.Duration(h) * time.Hour).Truncate(time.Hour).UTC()
		fmt.Fprintf(&csv, "load.total_calls,%s,%f\n", at.Format(time.RFC3339),
			50+30*math.Sin(float64(at.Hour())*math.Pi/12))
	}

	path := filepath.Join(t.TempDir(), "history.csv")
	if err := os.WriteFile(path, []byte(csv.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := New(Options{Store: store})
	if err != nil {
		t.Fatal(err)
	}
	if n, err := r.ImportCSV(t.Context(), path); err != nil || n != 6*168 {
		t.Fatalf("ImportCSV = %d, %v, want %d values", n, err, 6*168)
	}

	f := &fake{now: now}
	f.sample("key.last:public.seq", 0, 100)
	f.sample("key.max:public.seq", 0, 1<<31-1)
	f.sample("load.calls:7", 0, 3)
	if err := store.AppendSamples(t.Context(), f.samples); err != nil {
		t.Fatal(err)
	}

	run, err := r.Refresh(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	wantStored(t, store, run, len(run.Results), "run_series", "true")
	for n, want := range run.Results {
		wantStored(t, store, run, 1, "run_series", "n = $1 AND id = $2 AND origins = $3", n, want.Series.ID, want.Backtest.Origins)
		wantStored(t, store, run, len(want.Points), "run_points", "n = $1", n)
		wantStored(t, store, run, 1, "run_points", "n = $1 AND epoch_us(ts) = $2 AND mean = $3", n, want.Points[5].At.UnixMicro(),
			want.Points[5].Mean)
	}

	wantStored(t, store, run, 1, "run_limits", "true")
	wantStored(t, store, run, 1, "run_limits", "p50 IS NULL AND note <> ''")
	if err := store.SaveExpectations(t.Context(),
		[]forecast.Expectation{{OID: 1, Bucket: now, RunID: 1, Expected: 2, Hi: 5}}); err != nil {
		t.Fatal(err)
	}
	if err := r.Expect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s, err := r.PredictedState(t.Context(), now.Add(90*day)); err != nil || len(s.AnticipatedQueryLoad) != 24 {
		t.Errorf("PredictedState: %v, %d hours of load, want 24", err, len(s.AnticipatedQueryLoad))
	}
}

// wantStored checks how many rows of a run in one of the shadow's tables satisfy a condition.
func wantStored(t *testing.T, store *shadow.DB, run *forecast.Run, want int, table, where string, args ...any) {
	t.Helper()
	q := history.Query{SQL: fmt.Sprintf("SELECT count(*) FROM %s WHERE run_id = %d AND %s", table, run.ID, where)}
	for _, arg := range args {
		q.Params = append(q.Params, new(fmt.Sprint(arg)))
	}
	rows, err := store.Query(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	b, err := rows.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := b.Columns[0].Ints[0]; got != int64(want) {
		t.Errorf("%s with %v = %d, want %d", q.SQL, args, got, want)
	}
}
