package predict

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/forecast"
)

// A sale that comes again at a known time is in the forecast; events that cannot be read leave forecasts without them.
func TestKnownEventsChangeTheLoad(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	at := func(ago int) time.Time { return noon.Add(time.Duration(-ago) * time.Hour) }
	var events []forecast.Event
	csv := "name,start,end\n"
	for _, ago := range []int{300, 209, 101, -5} {
		events = append(events, forecast.Event{Name: "sale", From: at(ago), To: at(ago - 3)})
		csv += fmt.Sprintf("sale,%s,%s\n", at(ago).Format(time.RFC3339), at(ago-3).Format(time.RFC3339))
	}

	for ago := range 28 * 24 {
		calls := 100 + 50*math.Sin(float64(ago)*math.Pi/12)
		for _, e := range events {
			if e.Covers(at(ago)) {
				calls *= 3
			}
		}
		f.sample("load.total_calls", time.Duration(ago)*time.Hour, calls)
	}

	file := filepath.Join(t.TempDir(), "events.csv")
	r := newRunner(t, f)
	r.o.Events = file
	inSale := func() (mean float64) {
		run, err := r.Refresh(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, res := range run.Results {
			for _, p := range res.Points {
				if res.Series.ID == "load.total_calls" && p.At.Equal(at(-6)) {
					mean = p.Mean
				}
			}
		}
		return mean
	}

	without := inSale() // and without the file
	if err := os.WriteFile(file, []byte(csv), 0o600); err != nil {
		t.Fatal(err)
	}
	with := inSale()
	if math.Abs(with/without-3) > 0.3 {
		t.Errorf("load during the sale = %.1f calls/s, want three times %.1f", with, without)
	}
}
