package findings

import (
	"context"
	"crypto/tls"
	"time"
)

// expiry is the end of a certificate or of a role's password.
type expiry struct {
	subject
	Object, Name string
	Until        time.Time
}

// Tools that renew certificates commonly do so 30 or 7 days ahead.
const (
	expiryWarning  = 28 * day
	expiryCritical = 6 * day
)

func (f *finder) addExpiry(e *expiry, s subject) {
	if f.within(e.Until, expiryCritical) {
		s.severity = Critical
	}
	if f.within(e.Until, expiryWarning) {
		s.Limit.P10 = e.Until
		s.Limit.P50 = e.Until
		s.Limit.P90 = e.Until
		f.add(s.Limit.Kind, e, s)
	}
}

// checkCertificate examines the chain that this connection has received.
func checkCertificate(ctx context.Context, f *finder) error {
	conn, encrypted := f.db.PgConn().Conn().(*tls.Conn)
	if !encrypted {
		f.list.gaps++ // neither checked nor failed
		ssl, err := f.queryText(ctx, "SELECT current_setting('ssl')")
		if ssl == "on" {
			f.list.Note("The server's certificate was not checked, because this connection does not use TLS.")
		}
		return err
	}

	chain := conn.ConnectionState().PeerCertificates
	first := chain[0]
	for _, issuer := range chain[1:] { // chains often keep an expired cross-signature that no client needs
		if issuer.NotAfter.Before(first.NotAfter) && issuer.NotAfter.After(f.At.Add(-expiryWarning)) {
			first = issuer
		}
	}
	f.addExpiry(&expiry{Name: first.Subject.String(), Until: first.NotAfter}, publicSubject("certificate", "server", Warning))
	return nil
}

func checkPasswords(ctx context.Context, f *finder) error {
	roles, err := query[expiry](ctx, f.db, script("passwords"))
	for _, e := range roles {
		f.addExpiry(e, publicSubject("password", e.Object, Warning))
	}
	return err
}
