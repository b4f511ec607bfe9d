package encode

import (
	"math"
	"testing"

	"foreshadow/sql/result"
)

func TestLeastIntervalIsInfiniteSincePostgreSQL17(t *testing.T) {
	least := &result.Column{Intervals: []result.Span{{Months: math.MinInt32, Days: math.MinInt32, Micros: math.MinInt64}}}
	for version, want := range map[string]string{
		"16.4 (Debian 16.4-1)": "-178956970 years -8 mons -2147483648 days -2562047788:00:54.775808",
		"17beta1":              "-infinity",
	} {
		set, err := ParseSettings(map[string]string{"server_version": version})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := textInterval(&Encoder{set: set}, nil, least, 0); err != nil || string(got) != want {
			t.Errorf("%s: %s, %v; want %s", version, got, err, want)
		}
	}
}
