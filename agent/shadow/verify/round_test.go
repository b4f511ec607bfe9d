package verify

import (
	"strings"
	"testing"

	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/sqlerr"
)

// TestWaitedFor holds that tables which the application needed while they were compared are compared again, first each by itself, and not for ever.
func TestWaitedFor(t *testing.T) {
	t.Parallel()
	v, jobs := &Verifier{}, []*job{{}, {}}
	if err := v.handleError(t.Context(), yield.ErrWaitedFor, jobs); err != nil || jobs[0].done || jobs[1].done {
		t.Errorf("after the first time: %v, %+v", err, jobs)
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
		t.Errorf("at last: %+v", j)
	}
}

// A lack of memory in the agent fails one table, not the run, and is not attributed to the primary.
func TestOutOfMemoryFailsOneTable(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{sqlerr.New(sqlerr.OutOfMemory, "out of memory"), &duckdb.Error{Type: duckdb.OutOfMemory}} {
		j := &job{alone: true}
		err := (&Verifier{}).handleError(t.Context(), cause, []*job{j})
		if err != nil || j.out.State != NotVerified || !strings.Contains(j.out.Detail, "too little memory") {
			t.Errorf("%T: %v, %+v", cause, err, j.out)
		}
	}
}
