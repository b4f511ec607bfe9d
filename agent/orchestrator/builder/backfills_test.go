package builder

import "testing"

func TestBackfillCausesAtMostTwoUpdates(t *testing.T) {
	t.Parallel()
	built := 0.0
	updates := 0
	for _, share := range []float64{0, 0.005, 0.02, 0.009, 0.3, 0.9, 1, 0.999, 1, -1} {
		if backfill(built, share) != "" {
			built = share
			updates++
		}
	}
	if updates != 2 || built != 1 {
		t.Errorf("got %d updates up to a share of %v, want 2 up to 1", updates, built)
	}
}
