package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// leaderless blocks the lookup of logins, like a cluster without a leader.
type leaderless struct{ Logins }

func (leaderless) Verifier(ctx context.Context, _ string) (string, error) {
	<-ctx.Done()
	return "", ctx.Err()
}

// Many clients give up after ten seconds.
func TestLoginWithoutLeaderFailsBeforeClientsTimeOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second) // as pgwire has it
		defer cancel()
		begin := time.Now()
		if _, err := (&Engine{o: Options{Logins: leaderless{}}}).Verifier(ctx, "alice"); err == nil {
			t.Error("Verifier succeeded without a leader, want an error")
		}
		if took := time.Since(begin); took >= 10*time.Second {
			t.Errorf("Verifier took %v, want less than 10s", took)
		}
	})
}
