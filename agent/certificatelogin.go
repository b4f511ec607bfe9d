package agent

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"foreshadow/agent/governance/audit"
	"foreshadow/sql/engine"
)

// door is the engine with what this host asks of clients' certificates.
type door struct {
	*engine.Engine
	logins logins
	audit  *audit.Trail
}

// Certificate gives the name that a client's certificate must have, by the login's line in the users file, and whether
// no password is asked for then. A member always has one.
func (d door) Certificate(user string) (name string, alone bool) {
	u := d.logins.readers.line(user)
	_, member := d.logins.Decider(user)
	return u.Certificate, u.Verifier == "" && !member
}

// Reserved lets members of the accounts in when all other places are taken: each of them can stop everything at once.
func (d door) Reserved(user string) bool {
	_, member := d.logins.Decider(user)
	return member
}

// trustClients lets clients show certificates of an authority. Those that show none are still let in.
func trustClients(c *tls.Config, file string) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the authority of clients: %w", err)
	}
	c.ClientCAs, c.ClientAuth = x509.NewCertPool(), tls.VerifyClientCertIfGiven
	if !c.ClientCAs.AppendCertsFromPEM(text) {
		return fmt.Errorf("read the authority of clients: no certificate in %s", file)
	}
	return nil
}
