package pgwire

import (
	"context"
	"log/slog"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

// SignIn checks a password received outside the protocol, such as from a web form, with the same verifiers, throttling
// and reporting of failures. It returns the verifier, like PasswordVerifier.
func (s *Server) SignIn(ctx context.Context, user, password, remote string) (verifier string, err error) {
	source := "form " + auth.Source(remote) // separate key: a proxy shares its address with local clients
	a := attempt{s, s.o.Log.With("user", user, "remote", remote), user, remote, source}
	if _, err := a.slowDown(ctx); err != nil {
		return "", err
	}
	if verifier, err = s.PasswordVerifier(ctx, user); err != nil {
		return "", err
	}
	if !s.auth.Matches(user, verifier, password) {
		return "", a.failed(verifier)
	}
	s.throttle.Succeeded(source, user)
	return verifier, nil
}

// PasswordVerifier returns the verifier of a login that needs only a password, and "" for any other login.
func (s *Server) PasswordVerifier(ctx context.Context, user string) (string, error) {
	verifier, err := s.verifier(ctx, s.o.Log, user)
	if name, _ := s.certificate(user); name != "" {
		return "", err
	}
	return verifier, err
}

func (s *Server) verifier(ctx context.Context, log *slog.Logger, user string) (string, error) {
	verifier, err := s.o.Handler.Verifier(ctx, user)
	if err != nil {
		log.Error("cannot look up a login", "error", err)
		return "", sqlerr.New(sqlerr.CannotConnectNow, "logins cannot be checked at the moment")
	}
	return verifier, nil
}

// attempt is one attempt to log in. source is its throttling key.
type attempt struct {
	server               *Server
	log                  *slog.Logger
	user, remote, source string
}

// slowDown applies the throttling delay for earlier failures from the same source.
func (a attempt) slowDown(ctx context.Context) (waited bool, err error) {
	wait, ok := a.server.throttle.Wait(a.source, a.user, time.Now())
	if !ok {
		a.log.Warn("too many failed passwords")
		a.refused()
		return false, sqlerr.New(sqlerr.InvalidAuthorization, "too many failed passwords from this address").
			WithHint("Try again in some minutes.")
	}
	if wait > 0 && !pace.Sleep(ctx, wait) {
		return false, ctx.Err()
	}
	return wait > 0, nil
}

// failed records a wrong password, or an unknown user, and returns the error for the client.
func (a attempt) failed(verifier string) error {
	a.server.throttle.Failed(a.source, a.user, time.Now())
	a.log.Warn("password authentication failed", "known", verifier != "")
	a.refused()
	return sqlerr.New(sqlerr.InvalidPassword, "password authentication failed for user %q", a.user)
}

func (a attempt) refused() {
	if w, ok := a.server.o.Handler.(AuthFailureObserver); ok {
		w.Refused(a.user, a.remote)
	}
}
