package activity

import (
	"strings"
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast"
)

func standbyWith(scans float64, usage ...forecast.RoleUsage) Standby {
	record := day(catalog.Counters{Scans: scans}, usage...)
	record.Earlier.Relations[1].Scans = 0
	record.Now.Relations[1].Scans = 0
	return Standby{Name: "db2", Now: record.Now, Earlier: record.Earlier}
}

func TestUnknownReaderOnAStandbyMakesTheEvidenceIncomplete(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		standby    Standby
		use        Use
		isComplete bool
	}{
		{"idle standby", standbyWith(0), Any, true},
		{"known reader", standbyWith(1000, called(lookup, 1000)), Any, true},
		{"unknown reader", standbyWith(1000), Any, false},
		{"unknown reader of a table with a new demand", standbyWith(1000), Writes, true},
	} {
		// The primary's calls of the same statement explain nothing on the standby.
		record := day(catalog.Counters{Scans: 100}, called(lookup, 5000))
		record.Standbys.Known = []Standby{c.standby}
		if got := NewAccount(record, nil).On(c.use, orders); got.IsComplete != c.isComplete {
			t.Errorf("%s: evidence is complete = %t, want %t: %s", c.name, got.IsComplete, c.isComplete, got.Text)
		}
	}
}

func TestEachScanOfAnIndexOnAStandbyNeedsAnExplanation(t *testing.T) {
	t.Parallel()
	for scans, isComplete := range map[float64]bool{0: true, 3: false} {
		standby := standbyWith(scans)
		standby.Now.Relations[0].IsIndex = true
		record := day(catalog.Counters{Scans: 3})
		record.Standbys.Known = []Standby{standby}

		got := NewAccount(record, nil).On(Scans, orders)
		if got.IsComplete != isComplete || isComplete && !strings.Contains(got.Text, "only 3 scans") {
			t.Errorf("%.0f scans: got %+v, want complete evidence = %t, which states the primary's scans", scans, got, isComplete)
		}
	}
}

func TestRatesOfAStandbyAreThoseSinceItsBaseline(t *testing.T) {
	t.Parallel()
	standby := standbyWith(0, called(lookup, 3*fullPeriod.Seconds()))
	standby.Earlier.Usage = []forecast.RoleUsage{called(lookup, fullPeriod.Seconds())}
	if got := standby.Rates()[lookup]; got != 2 {
		t.Errorf("rate = %v, want 2", got)
	}
}
