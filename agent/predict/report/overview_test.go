package report

import (
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/predict/findings"
	"foreshadow/forecast"
)

func TestNearestLimitsShowAFillingDiskWithoutADistantDate(t *testing.T) {
	t.Parallel()
	distant := time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)
	limits := append(slices.Repeat([]forecast.Limit{{Kind: "sequence", P50: distant}}, 2*overviewLength),
		forecast.Limit{Kind: "disk", Current: 9, Max: 10, P50: distant})

	got := nearestLimits(limits, []findings.Finding{{Kind: "wal_archive"}})[overviewLength:]
	if want := []NearLimit{{Kind: "disk", Share: 0.9}}; !slices.Equal(got, want) {
		t.Errorf("after the dated limits: got %v, want %v", got, want)
	}
}

func TestTimeLeftIsRoundedDown(t *testing.T) {
	t.Parallel()
	r := &Report{}
	for hours, want := range map[time.Duration]string{23: "within a day", 25: "in 1 day", 71: "in 2 days"} {
		if got := r.When(findings.Finding{Early: r.At.Add(hours * time.Hour)}); got != want {
			t.Errorf("%d hours = %q, want %q", hours, got, want)
		}
	}
}

func TestShortFixIsShownInSpiteOfALongLine(t *testing.T) {
	t.Parallel()
	for lines, want := range map[int]bool{3: true, 10: false} {
		if got := fits(strings.Repeat("--\n", lines-1) + strings.Repeat("x", 120)); got != want {
			t.Errorf("a script of %d lines fits = %t, want %t", lines, got, want)
		}
	}
}
