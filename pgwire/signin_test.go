package pgwire_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"foreshadow/pgwire"
	"foreshadow/sql/sqlerr"
)

// witness records refused logins.
type witness struct {
	pgwire.Handler
	refused *[]string
}

func (w witness) Refused(user, remote string) { *w.refused = append(*w.refused, user+" "+remote) }

func TestSignInChecksPasswordsAndThrottlesFailures(t *testing.T) {
	t.Parallel()
	var refused []string
	s, _ := serve(t, func(o *pgwire.Options) { o.Handler = witness{o.Handler, &refused} })
	by, err := s.SignIn(t.Context(), "alice", password, "192.0.2.1:1")
	if now, _ := s.PasswordVerifier(t.Context(), "alice"); err != nil || by == "" || by != now {
		t.Errorf("SignIn = %q, %v, want the current verifier", by, err)
	}
	for _, user := range []string{"alice", "mallory", "alice", "alice"} {
		if _, err := s.SignIn(t.Context(), user, "wrong", "192.0.2.1:2"); sqlerr.Code(err) != sqlerr.InvalidPassword {
			t.Errorf("%s with a wrong password: %v", user, err)
		}
	}
	if want := []string{"alice 192.0.2.1:2", "mallory 192.0.2.1:2", "alice 192.0.2.1:2", "alice 192.0.2.1:2"}; !slices.Equal(refused, want) {
		t.Errorf("refusals = %v, want %v", refused, want)
	}
	soon, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := s.SignIn(soon, "alice", password, "192.0.2.1:3"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after three failures there is no delay: %v", err)
	}

	certain, _ := serve(t, func(o *pgwire.Options) { o.Handler = certified{o.Handler, false} })
	if _, err := certain.SignIn(t.Context(), "alice", password, "192.0.2.1:1"); sqlerr.Code(err) != sqlerr.InvalidPassword {
		t.Errorf("a login that needs a certificate: %v, want SQLSTATE 28P01", err)
	}
}
