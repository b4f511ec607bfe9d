package parameter

import (
	"math"
	"testing"
	"time"
)

func TestIntervals(t *testing.T) {
	t.Parallel()
	from := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"90 days": "2026-05-01T12:00:00Z", "7776000 seconds": "2026-05-01T12:00:00Z",
		"1 year 2 mons 3 d": "2027-04-03T12:00:00Z", "2 days 03:30": "2026-02-02T15:30:00Z",
		"1.5 days": "2026-02-02T00:00:00Z", "0.5 month": "2026-02-15T12:00:00Z", " 1 Week ": "2026-02-07T12:00:00Z",
		"-1 hour": "2026-01-31T11:00:00Z", "00:00:01": "2026-01-31T12:00:01Z",
		"": "", "soon": "", "90": "", "1 fortnight": "", "1 day x": "", "1000 years": "", "1e9 days": "",
		"99999999999999 seconds": "",
	} {
		s, err := ParseInterval(text)
		if (err != nil) != (want == "") {
			t.Errorf("%q: %v", text, err)
		} else if got := s.Add(from).Format(time.RFC3339); err == nil && got != want {
			t.Errorf("%q leads to %s, want %s", text, got, want)
		}
	}
}

// TestSummerTime holds that a day of an interval has 24 hours whatever the time zone of the host.
func TestSummerTime(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2026, 8, 1, 0, 0, 0, 0, berlin)
	if s, err := ParseInterval("90 days"); err != nil || s.Add(from).Sub(from) != 90*24*time.Hour {
		t.Errorf("90 days last until %s: %v", s.Add(from), err)
	}
}

func TestSizes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{"20GB": 20 << 30, "1.5 MB": 3 << 19, "512": 512, "10 kB": 10240,
		"1TiB": 1 << 40, "7 bytes": 7, "x": -1, "-1GB": -1, "1PB": -1, "99999999TB": -1} {
		got, err := ParseSize(text)
		if (err != nil) != (want < 0) || (err == nil && got != want) {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
}

type sample struct {
	on       bool
	quantile float64
	count    int
}

var samples = List[sample]{
	{Name: "on", Read: func(s *sample, v string) error { return Bool(v, "on", &s.on) }},
	{Name: "quantile", Read: func(s *sample, v string) error { return Quantile(v, "quantile", &s.quantile) }},
	{Name: "count", Alter: true, Read: func(s *sample, v string) error { return Int(v, "count", 1, 9, &s.count) }},
}

func TestRead(t *testing.T) {
	t.Parallel()
	var s sample
	if err := samples.Read(&s, "sample", map[string]string{"on": " ON ", "quantile": "p90", "count": "3"}); err != nil ||
		s != (sample{true, 0.9, 3}) {
		t.Errorf("%+v: %v", s, err)
	}
	for name, value := range map[string]string{"on": "maybe", "quantile": "1", "count": "10", "other": "1"} {
		if err := samples.Read(&s, "sample", map[string]string{name: value}); err == nil {
			t.Errorf("%s = %s is read", name, value)
		}
	}
	if samples.Alter(&s, "sample", map[string]string{"count": "4"}) != nil || s.count != 4 ||
		samples.Alter(&s, "sample", map[string]string{"on": "off"}) == nil {
		t.Error("the wrong parameters can be changed")
	}
}

func TestFactor(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]float64{"+30%": 1.3, "-20%": 0.8, "130%": 1.3, "x2": 2, "1.5": 1.5, "": 0, "+2": 0, "-100%": 0,
		"x": 0, "NaN": 0, "1e9": 0, "much": 0} {
		var f float64
		if err := Factor(text, "load", &f); math.Abs(f-want) > 1e-9 || (err == nil) != (want > 0) {
			t.Errorf("%q is %v: %v", text, f, err)
		}
	}
}
