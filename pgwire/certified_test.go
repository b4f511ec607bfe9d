package pgwire_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/pgwire"
	"foreshadow/sql/sqlerr"
)

// authority signs certificates of clients.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// sign makes a certificate, of the authority itself if it has none yet.
func (a *authority) sign(t *testing.T, name string) (der []byte, key *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotAfter: time.Now().Add(time.Hour), BasicConstraintsValid: true, IsCA: a.cert == nil,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	parent, by := a.cert, a.key
	if parent == nil {
		parent, by = template, key
	}
	if der, err = x509.CreateCertificate(rand.Reader, template, parent, key.Public(), by); err != nil {
		t.Fatal(err)
	}
	return der, key
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{}
	der, key := a.sign(t, "clients")
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	a.cert, a.key = cert, key
	return a
}

// client gives a certificate as connection parameters.
func (a *authority) client(t *testing.T, name string) string {
	t.Helper()
	der, key := a.sign(t, name)
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	out := " sslmode=require"
	for _, f := range []struct {
		option, kind string
		der          []byte
	}{
		{"sslcert", "CERTIFICATE", der}, {"sslkey", "PRIVATE KEY", pkcs8}} {
		file := filepath.Join(dir, f.option)
		if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: f.kind, Bytes: f.der}), 0o600); err != nil {
			t.Fatal(err)
		}
		out += " " + f.option + "=" + file
	}
	return out
}

// certified requires a certificate with one name from every client.
type certified struct {
	pgwire.Handler
	alone bool
}

func (c certified) Certificate(string) (string, bool) { return "alice@shop", c.alone }

// A login may need a password as well. A missing certificate gives the same error as a wrong password.
func TestClientCertificateMustMatchNameAndAuthority(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t)
	right, other := ours.client(t, "alice@shop"), ours.client(t, "bob@shop")
	for _, alone := range []bool{false, true} {
		s, _ := serve(t, func(o *pgwire.Options) {
			o.TLS.ClientCAs, o.TLS.ClientAuth = x509.NewCertPool(), tls.VerifyClientCertIfGiven
			o.TLS.ClientCAs.AddCert(ours.cert)
			o.Handler = certified{o.Handler, alone}
		})

		wrong := strings.Replace(dsn(s, ""), password, "wrong", 1)
		for _, c := range []struct {
			conninfo string
			in       bool
		}{{dsn(s, right), true}, {wrong + right, alone}, {dsn(s, other), false}, {dsn(s, "sslmode=require"), false}} {
			out, err := psql(t, c.conninfo, "-c", "rows 1")
			if (err == nil) != c.in || err != nil && !strings.Contains(out, `password authentication failed for user "alice"`) {
				t.Errorf("alone %v: %s: %v: %s, want admitted = %t", alone, c.conninfo, err, out, c.in)
			}
		}
		if _, err := psql(t, dsn(s, newAuthority(t).client(t, "alice@shop")), "-c", "rows 1"); err == nil {
			t.Error("a certificate of another authority was accepted")
		}
	}
}

func TestTerminateUserEndsOnlyThatLoginsSessions(t *testing.T) {
	t.Parallel()
	s, engine := serve(t, nil)
	c := pgxConn(t, dsn(s, "sslmode=require"))
	s.TerminateUser("bob")
	if _, err := c.Exec(context.Background(), "rows 1"); err != nil {
		t.Fatal(err)
	}
	s.TerminateUser("alice")
	if _, err := c.Exec(context.Background(), "rows 1"); err == nil || !strings.Contains(err.Error(), sqlerr.AdminShutdown) {
		t.Errorf("error after TerminateUser = %v, want SQLSTATE 57P01", err)
	}
	c = pgxConn(t, dsn(s, "sslmode=require")) // and may come again
	client := engine.LastStartup()
	if client.PID != c.PgConn().PID() {
		t.Errorf("the session's PID = %d, want the client's %d", client.PID, c.PgConn().PID())
	}
	client.Signal(true) // as pg_terminate_backend() does
	if _, err := c.Exec(context.Background(), "rows 1"); err == nil || !strings.Contains(err.Error(), "administrator command") {
		t.Errorf("error after a termination signal = %v, want an administrator command", err)
	}
}

// changing has a login that changes right after its verifier was read.
type changing struct {
	pgwire.Handler
	end func(user string)
}

func (c changing) Verifier(ctx context.Context, user string) (string, error) {
	defer c.end(user)
	return c.Handler.Verifier(ctx, user)
}

func TestLoginChangeDuringAuthenticationEndsConnection(t *testing.T) {
	t.Parallel()
	var s *pgwire.Server
	ready := make(chan struct{})
	s, _ = serve(t, func(o *pgwire.Options) {
		o.Handler = changing{o.Handler, func(user string) { <-ready; s.TerminateUser(user) }}
	})
	close(ready)
	if out, err := psql(t, dsn(s, "sslmode=require"), "-c", "rows 1"); err == nil || !strings.Contains(out, "its login has changed") {
		t.Errorf("psql: %v, output = %q, want a refusal because the login has changed", err, out)
	}
}
