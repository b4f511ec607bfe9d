package pgwire

import (
	"context"
	"time"

	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

// SignIn checks a password received outside the protocol, such as from a web form, with the same verifiers, throttling
// and reporting of failures. It returns the verifier, like PasswordVerifier.
func (s *Server) SignIn(ctx context.Context, user, password, remote string) (verifier string, err error) {
	log := s.o.Log.With("user", user, "remote", remote)
	source := "form " + auth.Source(remote) // separate key: a proxy shares its address with local clients
	wait, ok := s.throttle.Wait(source, user, time.Now())
	if !ok {
		log.Warn("too many failed passwords")
		s.refused(user, remote)
		return "", errTooManyFailed
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if verifier, err = s.PasswordVerifier(ctx, user); err != nil {
		return "", err
	}
	if !s.auth.Matches(user, verifier, password) {
		s.throttle.Failed(source, user, time.Now())
		log.Warn("password authentication failed", "known", verifier != "")
		s.refused(user, remote)
		return "", sqlerr.New(sqlerr.InvalidPassword, "password authentication failed for user %q", user)
	}
	s.throttle.Succeeded(source, user)
	return verifier, nil
}

// PasswordVerifier returns the verifier of a login that needs only a password, and "" for any other login.
func (s *Server) PasswordVerifier(ctx context.Context, user string) (verifier string, err error) {
	if verifier, err = s.o.Handler.Verifier(ctx, user); err != nil {
		s.o.Log.Error("cannot look up a login", "error", err)
		return "", sqlerr.New(sqlerr.CannotConnectNow, "logins cannot be checked at the moment")
	}
	if h, ok := s.o.Handler.(Certifier); ok {
		if name, _ := h.Certificate(user); name != "" {
			return "", nil
		}
	}
	return verifier, nil
}

var errTooManyFailed = sqlerr.New(sqlerr.InvalidAuthorization, "too many failed passwords from this address").
	WithHint("Try again in some minutes.")

func (s *Server) refused(user, remote string) {
	if w, ok := s.o.Handler.(AuthFailureObserver); ok {
		w.Refused(user, remote)
	}
}
