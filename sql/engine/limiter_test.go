package engine

import (
	"context"
	"testing"
)

// TestPlaces holds that one login leaves places to others, and that what gave up waiting holds none.
func TestPlaces(t *testing.T) {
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
		t.Error("a login has more than half of the places")
	}
	for range 2 {
		l, err := p.acquire(t.Context(), "modest")
		if err != nil {
			t.Fatal(err)
		}
		leave = append(leave, l)
	}

	if _, err := p.acquire(over, "third"); err == nil {
		t.Error("there are more places than four")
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
