package console

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"foreshadow/forecast/chart"
)

// TestPlotsMatchGoldenSVG draws lines of "KIND DATE VALUE", on 20 December 2026.
func TestPlotsMatchGoldenSVG(t *testing.T) {
	t.Parallel()
	datadriven.RunTest(t, "testdata/plots", func(t *testing.T, in *datadriven.TestData) string {
		d := chart.Lines{Capacity: math.NaN(), Now: time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)}
		in.MaybeScanArgs(t, "unit", &d.Unit)
		for line := range strings.SplitSeq(in.Input, "\n") {
			word := strings.Fields(line)
			if word[0] == "capacity" {
				d.Capacity, d.CapacityLabel = float(word[1]), "limit "+exact(d.Unit, word[1])
				continue
			}
			at, err := time.Parse(time.DateOnly, word[1])
			if err != nil {
				t.Fatal(err)
			}
			to := map[string]*[]chart.Point{"history": &d.History, "low": &d.Low, "median": &d.Median, "high": &d.High,
				"earlier": &d.Earlier}[word[0]]
			*to = append(*to, chart.Point{At: at, Value: float(word[2])})
		}

		p := d.Plot(chart.Narrow)
		if p == nil {
			return "nothing to draw\n"
		}
		var b strings.Builder
		if err := templates["chart"].ExecuteTemplate(&b, "plot", plotted{p, "narrow", "a <series>", "Grows."}); err != nil {
			t.Fatal(err)
		}
		return b.String() + "\n"
	})
}
