package server

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"

	"foreshadow/forecast"
)

// daily is a CSV file of two series with a daily rhythm, one shorter than the other.
func daily() string {
	var b strings.Builder
	b.WriteString("id")
	for t := range 240 {
		fmt.Fprintf(&b, ",V%d", t+1)
	}
	for i, n := range []int{240, 200} {
		fmt.Fprintf(&b, "\ns%d", i)
		for t := range 240 {
			if t >= n {
				b.WriteByte(',')
				continue
			}
			fmt.Fprintf(&b, ",%.3f", 100+20*math.Sin(float64(t)*math.Pi/12)+float64(t*7919%11))
		}
	}
	return b.String() + "\n"
}

func TestForecastWritesEveryStepReproducibly(t *testing.T) {
	t.Parallel()
	var out, again bytes.Buffer
	opt := SeriesFlags{Horizon: 5, Level: 80, Season: []int{24}}
	if err := opt.forecast(t.Context(), strings.NewReader(daily()), &out); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 11 || lines[0] != "id,h,mean,lo,hi" || !strings.HasPrefix(lines[1], "s0,1,") || !strings.HasPrefix(lines[10], "s1,5,") {
		t.Errorf("output = %q, want a header and five steps for each series", out.String())
	}
	if err := opt.forecast(t.Context(), strings.NewReader(daily()), &again); err != nil || again.String() != out.String() {
		t.Errorf("second forecast = %q, %v; want %q", &again, err, &out)
	}
}

func TestBacktestScoresEachSeriesAndTheTotal(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	if err := (SeriesFlags{Horizon: 12}).backtest(t.Context(), strings.NewReader(daily()), &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"series", "origins", "coverage 95 %", "s0", "s1", "all (2 series)"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out.String())
		}
	}
}

func TestForecastRejectsBadInputWithoutOutput(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opt  SeriesFlags
		in   string
		want string
	}{
		"horizon": {SeriesFlags{}, daily(), "horizon of 0 steps"},
		"level":   {SeriesFlags{Horizon: 1, Level: 120}, daily(), "level 120"},
		"season":  {SeriesFlags{Horizon: 1, Season: []int{0}}, daily(), "season of 0 steps"},
		"number":  {SeriesFlags{Horizon: 1}, "id,V1\na,x\n", "line 2, column 2"},
		"events":  {SeriesFlags{Horizon: 1, events: []forecast.Event{{Name: "sale"}}}, daily(), "events need series with times"},
		"empty":   {SeriesFlags{Horizon: 1}, "", "the file is empty"},
	} {
		var out bytes.Buffer
		err := c.opt.forecast(t.Context(), strings.NewReader(c.in), &out)
		if err == nil || !strings.Contains(err.Error(), c.want) || out.Len() > 0 {
			t.Errorf("%s: error = %v, output = %q; want %q and no output", name, err, &out, c.want)
		}
	}
}

func TestVolumeModelContinuesRunningTotalsAndIsSuggested(t *testing.T) {
	t.Parallel()
	total := "id" + strings.Repeat(",V", 100) + "\nrows"
	for day := range 100 {
		total += fmt.Sprintf(",%d", 10*day)
	}

	for _, c := range []struct {
		model, in string
		hint      bool
	}{{"", total, true}, {"load", total, false}, {"volume", total, false}, {"", daily(), false}} {
		var out, hints bytes.Buffer
		opt := SeriesFlags{Model: c.model, Horizon: 10, hints: &hints}
		if err := opt.forecast(t.Context(), strings.NewReader(c.in), &out); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(hints.String(), "--model volume") != c.hint {
			t.Errorf("model %q: hint = %q, want a hint: %t", c.model, &hints, c.hint)
		}
		if c.model == "volume" && !strings.Contains(out.String(), "rows,10,1090,") {
			t.Errorf("volume forecast = %q, want 1090 at step 10", out.String())
		}
	}

	for horizon, unknown := range map[int]bool{10: false, 90: true} {
		var out bytes.Buffer
		err := (SeriesFlags{Model: "volume", Horizon: horizon}).backtest(t.Context(), strings.NewReader(total), &out)
		if row := strings.Split(out.String(), "\n")[1]; err != nil || strings.HasSuffix(row, "unknown") != unknown {
			t.Errorf("horizon %d: row = %q, %v; want unknown: %t", horizon, row, err, unknown)
		}
	}
}
