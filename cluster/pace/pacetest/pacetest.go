// Package pacetest is the one place where tests poll for a condition. Only tests import it.
package pacetest

import (
	"context"
	"testing"
	"time"

	"foreshadow/cluster/pace"
)

// Timeout ends a wait that has failed. It allows for a busy host, so no test may use it as a bound on latency.
const Timeout = 2 * time.Minute

// Eventually polls until condition is true, and fails the test after a timeout. The description completes the sentence
// "timed out waiting until ...". It must be called from the test's goroutine.
func Eventually(t testing.TB, description string, condition func() bool) {
	t.Helper()
	Within(t, Timeout, description, condition)
}

// Within is Eventually with a timeout of the caller's choice.
func Within(t testing.TB, timeout time.Duration, description string, condition func() bool) {
	t.Helper()
	Poll(t, pace.Backoff{First: time.Millisecond, Max: 20 * time.Millisecond}, timeout, description, condition)
}

// Poll is Within with pauses of the caller's choice, for a condition that is expensive to check.
func Poll(t testing.TB, backoff pace.Backoff, timeout time.Duration, description string, condition func() bool) {
	t.Helper()
	// The test's own context has already ended when its cleanup functions run.
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	for range backoff.Attempts(ctx) {
		if condition() {
			return
		}
	}
	t.Fatalf("timed out after %v waiting until %s", timeout, description)
}

// Returns runs call in another goroutine, and fails the test if it hangs. To test a cancel or a timeout, give call work
// that would otherwise never end.
func Returns(t testing.TB, name string, call func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		call()
	}()

	select {
	case <-done:
	case <-time.After(Timeout):
		t.Fatalf("timed out after %v waiting until %s returns", Timeout, name)
	}
}
