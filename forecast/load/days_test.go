package load

import (
	"math"
	"testing"
	"time"

	"foreshadow/forecast"
)

// In this series, a busy day follows a quiet one.
func TestDayModelsLearnWhichDayFollows(t *testing.T) {
	t.Parallel()
	at := func(t int) float64 {
		v := shapes["daily"](t)
		if t/24%2 == 0 {
			v /= 2
		}
		return v
	}

	for _, days := range []int{14, 15} {
		s := forecast.Series{Step: time.Hour}
		for i := range days * 24 {
			s.Values = append(s.Values, at(i))
		}
		p, err := prepare(s, Options{Seasons: []int{24}})
		if err != nil {
			t.Fatal(err)
		}

		for name, model := range map[string]func(*prepared, int, int) []float64{
			"similar days": similarDays, "next day": nextDay,
		} {
			var off float64
			for k, v := range model(p, days*24, 48) {
				off += math.Abs(p.scale.back(v)-at(days*24+k)) / 48
			}
			if off > 8 {
				t.Errorf("%s after %d days: off by %.1f, want at most 8", name, days, off)
			}
		}
	}
}
