package units

import (
	"testing"
	"time"
)

func TestParsedIntervalsAdvanceDates(t *testing.T) {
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
			t.Errorf("ParseInterval(%q) = %v, want valid = %t", text, err, want != "")
		} else if got := s.Add(from).Format(time.RFC3339); err == nil && got != want {
			t.Errorf("%q leads to %s, want %s", text, got, want)
		}
	}
}

func TestIntervalDaysIgnoreDaylightSavingTime(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2026, 8, 1, 0, 0, 0, 0, berlin)
	if s, err := ParseInterval("90 days"); err != nil || s.Add(from).Sub(from) != 90*24*time.Hour {
		t.Errorf("90 days last until %s: %v, want 2160 hours later", s.Add(from), err)
	}
}

func TestParseSizeAcceptsOnlyValidSizes(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{"20GB": 20 << 30, "1.5 MB": 3 << 19, "512": 512, "10 kB": 10240,
		"1TiB": 1 << 40, "7 bytes": 7, "x": -1, "-1GB": -1, "1PB": -1, "99999999TB": -1} {
		got, err := ParseSize(text)
		if (err != nil) != (want < 0) || (err == nil && got != want) {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestSizesAndDurationsUseReadableUnits(t *testing.T) {
	t.Parallel()
	for want, got := range map[string]string{
		"0 bytes": Size(0), "1023 bytes": Size(1023), "1 kB": Size(1024), "7.63 MB": Size(8e6), "1000 MB": Size(1000 << 20),
		"-1.5 GB": Size(-3 << 29), "1MB": Megabytes(0), "2048MB": Megabytes(2 << 30),
		"0.4 ms": Milliseconds(0.42), "301 ms": Seconds(0.301), "3.3 s": Seconds(3.31), "119 s": Seconds(119),
		"5 min": Duration(5 * time.Minute), "2.5 h": Duration(150 * time.Minute),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNominalLengthUsesFixedMonthsAndYears(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"1 year": 365 * day, "12 months": 360 * day, "2 weeks 1 day 12:00": 372 * time.Hour,
	} {
		if s, err := ParseInterval(text); err != nil || s.Nominal() != want {
			t.Errorf("%s: got %v, %v, want %v", text, s.Nominal(), err, want)
		}
	}
}
