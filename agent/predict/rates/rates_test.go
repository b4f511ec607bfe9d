package rates_test

import (
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/predict/rates"
	"foreshadow/forecast/risk"
)

// alone are rates that stay as they are.
func alone(r risk.Rates) risk.Rates {
	r.Renew = nil
	return r
}

func TestMeasuredRatesAreKept(t *testing.T) {
	t.Parallel()
	dir := pgtest.Dir(t)
	if r, err := rates.Read(dir); err != nil || alone(r) != risk.DefaultRates {
		t.Fatalf("rates of an empty directory = %+v, %v, want the defaults", r, err)
	}

	told := map[string]float64{}
	server := filepath.Join(dir, "server")
	r, err := rates.Measure(t.Context(), rates.Options{Dir: server, Rows: 5000}, func(name string, rate float64) { told[name] = rate })
	if err != nil {
		t.Fatal(err)
	}

	if len(told) != 5 || r.Rewrite != told["bytes rewritten"] || r.Rewrite == risk.DefaultRates.Rewrite || r.Measured.IsZero() {
		t.Errorf("reported %v and returned %+v, want the same 5 measured rates", told, r)
	}
	if _, err := os.Stat(server); !os.IsNotExist(err) {
		t.Errorf("stat of the server's directory = %v, want it removed", err)
	}
	if err := rates.Write(dir, r); err != nil {
		t.Fatal(err)
	}

	again, err := rates.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	if alone(again) != r {
		t.Errorf("rates read back = %+v, want %+v", again, r)
	}
	if err := os.WriteFile(filepath.Join(dir, "rates.json"), []byte(`{"Scan": -1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, err := rates.Read(dir); err == nil || alone(r) != risk.DefaultRates {
		t.Errorf("rates of a damaged file = %+v, %v, want the defaults and an error", r, err)
	}
}
