package verify

import (
	"context"
	"strings"
	"testing"

	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/sqlerr"
)

func TestInterruptedComparisonsAreRetriedAFewTimes(t *testing.T) {
	t.Parallel()
	v, jobs := &Verifier{}, []*job{{}, {}}
	if err := v.handleError(t.Context(), yield.ErrWaitedFor, jobs); err != nil || jobs[0].done || jobs[1].done {
		t.Errorf("after the first time: %v, %+v; want no job done", err, jobs)
	}
	for n := range maxTries {
		if jobs[0].done {
			t.Errorf("done after %d tries", n)
		}
		if err := v.handleError(t.Context(), yield.ErrWaitedFor, jobs[:1]); err != nil {
			t.Error(err)
		}
	}
	if j := jobs[0]; !j.done || j.out.State != NotVerified {
		t.Errorf("job after the last try = %+v, want it done and not verified", j)
	}
}

func TestPiecesShrinkAfterTimeouts(t *testing.T) {
	t.Parallel()
	j := &job{alone: true, piece: piece{cursor: cursor{Key: "id uuid"}}}
	for n := range maxTimeouts + 1 {
		if j.done || j.timeouts != n {
			t.Fatalf("job after %d timeouts = %+v, want smaller pieces", n, j)
		}
		if err := (&Verifier{}).handleError(t.Context(), context.DeadlineExceeded, []*job{j}); err != nil {
			t.Fatal(err)
		}
	}
	if j.out.State != NotVerified {
		t.Errorf("state = %q, want %q", j.out.State, NotVerified)
	}
}

// A lack of memory in the agent fails one table, not the run, and is not attributed to the primary.
func TestOutOfMemoryFailsOneTable(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{sqlerr.New(sqlerr.OutOfMemory, "out of memory"), &duckdb.Error{Type: duckdb.OutOfMemory}} {
		j := &job{alone: true}
		err := (&Verifier{}).handleError(t.Context(), cause, []*job{j})
		if err != nil || j.out.State != NotVerified || !strings.Contains(j.out.Detail, "too little memory") {
			t.Errorf("%T: %v, %+v; want not verified for lack of memory", cause, err, j.out)
		}
	}
}
