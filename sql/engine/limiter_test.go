package engine

import (
	"context"
	"testing"
)

// A canceled wait must not keep a slot.
func TestLimiterKeepsSlotsForOtherLogins(t *testing.T) {
	t.Parallel()
	p := newLimiter(4)
	over, cancel := context.WithCancel(t.Context())
	cancel()
	var leave []func()
	for range 2 {
		l, err := p.acquire(t.Context(), "greedy")
		if err != nil {
			t.Fatal(err)
		}
		leave = append(leave, l)
	}

	if _, err := p.acquire(over, "greedy"); err == nil {
		t.Error("one login acquired more than half of the slots")
	}
	for range 2 {
		l, err := p.acquire(t.Context(), "modest")
		if err != nil {
			t.Fatal(err)
		}
		leave = append(leave, l)
	}

	if _, err := p.acquire(over, "third"); err == nil {
		t.Error("acquired a fifth slot, want at most 4")
	}
	for _, l := range leave {
		l()
	}

	for _, login := range []string{"greedy", "greedy", "third", "third"} {
		if _, err := p.acquire(t.Context(), login); err != nil {
			t.Fatal(err)
		}
	}
}
