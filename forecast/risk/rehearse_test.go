package risk_test

import (
	"context"
	"testing"
	"testing/synctest"

	"foreshadow/forecast/risk"
)

// stuck is a database copy that stops responding after a number of queries.
type stuck struct {
	risk.Scratch
	left int
}

func (s *stuck) Exec(context.Context, string) error { return nil }

func (s *stuck) Query(ctx context.Context, _ string, _ ...string) ([][]*string, error) {
	if s.left--; s.left < 0 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	answer := "{}"
	return [][]*string{{&answer}}, nil
}

// The copy stops responding at each possible point.
func TestUnresponsiveCopyLeavesStepsUntried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		script, err := risk.Parse("ALTER TABLE orders ADD a int; ALTER TABLE orders ADD b int; ALTER TABLE orders ADD c int")
		if err != nil {
			t.Fatal(err)
		}
		for answers := 2; answers < 8; answers++ {
			c, _ := shop(100)
			steps, err := script.Rehearse(t.Context(), &stuck{left: answers}, c)
			if err != nil {
				t.Fatal(err)
			}
			if len(steps) == 0 || steps[len(steps)-1].Untried == "" || len(steps) != 3 {
				t.Errorf("after %d answers: %+v, want 3 steps, the last untried", answers, steps)
			}
		}
	})
}
