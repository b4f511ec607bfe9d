package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/pgwire/auth"
)

// keys is the content of an instance's secret: one certificate for the server and one for the agent. Each side trusts
// only the other's.
type keys map[string][]byte

// Files in the secret. The agent's key is not mounted in the pod.
const (
	serverCert = "server.crt"
	serverKey  = "server.key"
	agentCert  = "agent.crt"
	agentKey   = "agent.key"
	hbaFile    = "pg_hba.conf"
)

// operatorKeys returns the secret in the form that CloudNativePG requires: one CA must sign both the agent's
// certificate and the pod's. The pod could therefore log in like the agent, but it is already a superuser, so both use
// the same key.
func operatorKeys(now time.Time) (keys, error) {
	cert, key, err := selfSigned(now)
	return keys{serverCert: cert, agentCert: cert, agentKey: key, "ca.crt": cert, "tls.crt": cert, "tls.key": key}, err
}

func newKeys(now time.Time) (keys, error) {
	k := keys{hbaFile: []byte(hba + "\n")}
	var serverErr, agentErr error
	k[serverCert], k[serverKey], serverErr = selfSigned(now)
	k[agentCert], k[agentKey], agentErr = selfSigned(now)
	return k, errors.Join(serverErr, agentErr)
}

// selfSigned makes a certificate that outlives every instance.
func selfSigned(now time.Time) (cert, key []byte, err error) {
	return auth.SelfSign(&x509.Certificate{Subject: pkix.Name{CommonName: inside.ServerName},
		DNSNames: []string{inside.ServerName}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(30, 0, 0), IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign})
}

func (k keys) client() (*tls.Config, error) {
	own, err := tls.X509KeyPair(k[agentCert], k[agentKey])
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(k[serverCert]) {
		return nil, errors.New("the instance's secret has no server certificate")
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, ServerName: inside.ServerName, RootCAs: roots,
		Certificates: []tls.Certificate{own}}, nil
}

// readServerIdentity returns the pod's side of the TLS connection from the mounted secret.
func readServerIdentity(dir string) (*tls.Config, error) {
	own, err := tls.LoadX509KeyPair(filepath.Join(dir, serverCert), filepath.Join(dir, serverKey))
	if err != nil {
		return nil, err
	}
	agent, err := os.ReadFile(filepath.Join(dir, agentCert))
	if err != nil {
		return nil, err
	}

	clients := x509.NewCertPool()
	if !clients.AppendCertsFromPEM(agent) {
		return nil, errors.New(agentCert + " has no certificate")
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, ClientCAs: clients,
		ClientAuth: tls.RequireAndVerifyClientCert}, nil
}
