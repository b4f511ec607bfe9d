package condition

import (
	"testing"

	"foreshadow/forecast"
)

func TestLimitOfPartitionsByTimeIsADate(t *testing.T) {
	t.Parallel()
	limit := forecast.Limit{Unit: forecast.UnitUnixTime, Current: 1797800000e3, Max: 1803859200e3}
	if got, want := describeLimit(limit), "partitions until 2027-03-01"; got != want {
		t.Errorf("limit = %q, want %q", got, want)
	}
}
