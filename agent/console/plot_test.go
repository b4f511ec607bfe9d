package console

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestPlots draws lines of "KIND DATE VALUE", on 20 December 2026.
func TestPlots(t *testing.T) {
	t.Parallel()
	datadriven.RunTest(t, "testdata/plots", func(t *testing.T, in *datadriven.TestData) string {
		d := chartLines{capacity: math.NaN(), now: time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)}
		in.MaybeScanArgs(t, "unit", &d.unit)
		for line := range strings.SplitSeq(in.Input, "\n") {
			word := strings.Fields(line)
			if word[0] == "capacity" {
				d.capacity = float(word[1])
				continue
			}
			at, err := time.Parse(time.DateOnly, word[1])
			if err != nil {
				t.Fatal(err)
			}
			to := map[string]*[]point{"history": &d.history, "low": &d.low, "median": &d.median, "high": &d.high,
				"earlier": &d.earlier}[word[0]]
			*to = append(*to, point{at, float(word[2])})
		}
		p := d.plot(narrow)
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
