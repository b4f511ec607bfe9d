package agent

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"foreshadow/agent/governance/audit"
	"foreshadow/sql/engine"
)

// Authenticator adds this host's client certificate rules and auditing to the engine.
type Authenticator struct {
	*engine.Engine
	logins Logins
	audit  *audit.Trail
}

// Certificate returns the name that the users file requires in the client's certificate, and whether the certificate
// replaces the password. Members always need a password.
func (d Authenticator) Certificate(user string) (name string, alone bool) {
	u := d.logins.readers.line(user)
	_, member := d.logins.Decider(user)
	return u.Certificate, u.Verifier == "" && !member
}

// Reserved reports whether user may take a reserved connection slot. Members may, so that they can always freeze the
// cluster.
func (d Authenticator) Reserved(user string) bool {
	_, member := d.logins.Decider(user)
	return member
}

// trustClients verifies client certificates against the CA in file. A client certificate remains optional.
func trustClients(c *tls.Config, file string) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the client CA file: %w", err)
	}
	c.ClientCAs, c.ClientAuth = x509.NewCertPool(), tls.VerifyClientCertIfGiven
	if !c.ClientCAs.AppendCertsFromPEM(text) {
		return fmt.Errorf("read the client CA file: no certificate in %s", file)
	}
	return nil
}
