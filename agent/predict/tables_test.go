package predict

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/sql/catalog"
	"foreshadow/sql/sqlerr"
)

func TestTableFunctionsReturnTheirDeclaredResults(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("orders", 0, days(200, func(int) float64 { return 100 })...)
	f.sample("volume.index_bytes:public.orders", 0, 1e6)
	f.sample("key.last:public.orders.id", 0, 20_000)
	f.sample("key.max:public.orders.id", 0, 1<<31-1)
	for h := range 400 {
		f.sample("load.total_calls", time.Duration(h)*time.Hour, 10+float64(h%24))
	}

	tables := newRunner(t, f).Tables()
	fit := func(function string, rows [][]any) {
		if f, _ := catalog.FunctionNamed(function); len(rows) > 0 && len(rows[0]) != len(f.Columns) {
			t.Errorf("%s gives %v, want %d columns", function, rows[0], len(f.Columns))
		}
	}

	got, err := tables.predictedState(t.Context(), 30*day)
	fit("predicted_state", got)
	if err != nil || len(got) != 4 || got[0][1] != "rows" || got[0][2] != 20_000.0 {
		t.Fatalf("predictedState: %v, %+v, want 4 rows, the first with 20,000 rows now", err, got)
	}

	for _, c := range []struct {
		series string
		points int
	}{{"volume.rows:public.orders", 30}, {"volume.index_bytes:public.orders", 30}, {"key.last:public.orders.id", 30},
		{"load.total_calls", 720}} {
		got, err := tables.forecast(t.Context(), c.series, 30*day, 90)
		if err != nil || len(got) != c.points {
			t.Errorf("%s: %v, %d points, want %d", c.series, err, len(got), c.points)
			continue
		}
		fit("forecast", got)
		if c.series == "key.last:public.orders.id" && got[0][1].(float64) < 20_000 {
			t.Errorf("forecast of the key = %v, want at least its current 20000", got[0][1])
		}
		for _, row := range got {
			if !(row[2].(float64) <= row[1].(float64) && row[1].(float64) <= row[3].(float64)) || row[2].(float64) < 0 {
				t.Errorf("%s: %v, want 0 <= lo <= mean <= hi", c.series, row)
			}
		}

		drawn, err := tables.chart(t.Context(), c.series, 30*day, 80, 12)
		if err != nil || len(drawn) < 10 {
			t.Errorf("chart of %s: %v, %d lines, want at least 10", c.series, err, len(drawn))
		}
	}

	low, err := tables.lowLoadWindows(t.Context(), "load.total_calls", 90*time.Minute)
	if err != nil || len(low) != windowDays {
		t.Fatalf("lowLoadWindows: %v, %+v, want %d rows", err, low, windowDays)
	}
	fit("low_load_windows", low)
	for _, row := range low { // the load falls by one from hour to hour until noon, where the days begin
		from, to := row[0].(time.Time), row[1].(time.Time)
		if from.Hour() != 10 || to.Sub(from) != 2*time.Hour || row[4] != 1.0 && row[4] != nil {
			t.Errorf("window = %v, want 10:00 to 12:00 without misses", row)
		}
	}

	models, err := tables.Models(t.Context())
	if err != nil || len(models) != len(parameters) {
		t.Errorf("Models: %v, %+v, want %d rows", err, models, len(parameters))
	}
}

func TestTableFunctionsRejectInvalidArguments(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	f.table("orders", 0, days(200, func(int) float64 { return 100 })...)
	f.sample("load.total_calls", 0, 1)
	tables := newRunner(t, f).Tables()
	for _, c := range []struct {
		series  string
		horizon time.Duration
		level   float64
		code    string
	}{
		{"orders", 30 * day, 95, "42704"}, {"volume.rows:orders", 30 * day, 95, "42704"}, {"", 30 * day, 95, "42704"},
		{"volume.rows:public.orders", 0, 95, "22023"}, {"volume.rows:public.orders", 30 * day, 100, "22023"},
		{"load.total_calls", 300 * day, 95, "22023"},
	} {
		_, err := tables.forecast(t.Context(), c.series, c.horizon, c.level)
		if sqlerr.Code(err) != c.code || sqlerr.From(err).Hint == "" && c.code == "42704" {
			t.Errorf("%+v: error = %v, want SQLSTATE %s, with a hint for an unknown series", c, err, c.code)
		}
	}

	if _, err := tables.forecast(t.Context(), "volume.rows:orders", day, 95); !strings.Contains(sqlerr.From(err).Hint,
		"volume.rows:public.orders") {
		t.Errorf("the hint is %q, want it to suggest volume.rows:public.orders", sqlerr.From(err).Hint)
	}
	for series, code := range map[string]string{"nothing": "42704", "load.total_calls": "55000"} {
		if _, err := tables.lowLoadWindows(t.Context(), series, time.Hour); sqlerr.Code(err) != code {
			t.Errorf("lowLoadWindows(%s) = %v, want SQLSTATE %s", series, err, code)
		}
	}
	if _, err := tables.predictedState(t.Context(), -day); sqlerr.Code(err) != "22023" {
		t.Errorf("negative horizon: error = %v, want SQLSTATE 22023", err)
	}
}

func TestInvalidParametersLeaveTheModelUnchanged(t *testing.T) {
	t.Parallel()
	if err := ValidateParams(map[string]string{"horizon": "2 weeks", "season": "24", "level": "80",
		"quantile": "0.9"}); err != nil {
		t.Error(err)
	}
	if err := ValidateParams(inForce(nil)); err != nil {
		t.Error(err)
	}

	for name, value := range map[string]string{
		"no_such": "1", "level": "200", "horizon": "soon", "season": "24,x", "quantile": "NaN", "origins": "0",
		"min_history": "-1 hours", "load_horizon": "90 days",
	} {
		err := ValidateParams(map[string]string{name: value})
		if sqlerr.Code(err) != "22023" || sqlerr.From(err).Hint == "" {
			t.Errorf("%s = %s: %v, want SQLSTATE 22023 with a hint", name, value, err)
		}
	}

	r := newRunner(t, &fake{now: noon})
	if err := r.SetModel(Model{Version: 3, Values: map[string]string{"horizon": "10 days"},
		Initialized: true}); err != nil || r.Params().Horizon != 10*day {
		t.Errorf("SetModel: %v, parameters = %v, want a horizon of 10 days", err, r.Params())
	}
	if err := r.SetModel(Model{Values: map[string]string{"horizon": "x"}}); err == nil || r.Params().Horizon != 10*day {
		t.Error("a bad parameter changed the model")
	}
}

func TestImportCSVStoresOnlyNewValidSamples(t *testing.T) {
	t.Parallel()
	write := func(text string) string {
		path := filepath.Join(t.TempDir(), "history.csv")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	f := &fake{now: noon}
	r := newRunner(t, f)
	n, err := r.ImportCSV(t.Context(),
		write("series,at,value\nload.total_calls,2026-11-01T10:00:00Z,12.5\nhost.cpu,2026-11-01T10:00:00Z,0.5\n"))
	if err != nil || n != 2 || f.samples[0].Series.Source != "import" || f.samples[0].Value != 12.5 ||
		f.samples[1].Series.Kind != "host" {
		t.Fatalf("ImportCSV = %d, %v, samples %+v, want both values", n, err, f.samples)
	}

	again := "host.cpu,2026-11-01T10:30:00Z,0.9\nhost.cpu,2026-11-01T11:00:00Z,0.6\n"
	if n, err := r.ImportCSV(t.Context(), write(again)); err != nil || n != 1 || f.samples[2].Value != 0.6 {
		t.Fatalf("overlapping ImportCSV = %d, %v, samples %+v, want only the new value 0.6", n, err, f.samples)
	}
	for text, code := range map[string]string{
		"nothing,2026-11-01T10:00:00Z,1\n": "42704", "host.cpu,yesterday,1\n": "22007",
		"host.cpu,2026-11-01T10:00:00Z,much\n": "22P02",
		"host.cpu,2026-11-01T10:00:00Z,NaN\n":  "22P02", "host.cpu\n": "22P02",
	} {
		if _, err := r.ImportCSV(t.Context(), write(text)); sqlerr.Code(err) != code {
			t.Errorf("ImportCSV(%q) = %v, want SQLSTATE %s", text, err, code)
		}
	}
	if _, err := r.ImportCSV(t.Context(), "/nowhere.csv"); err == nil {
		t.Error("a missing file was imported")
	}
}
