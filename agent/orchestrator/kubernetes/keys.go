package kubernetes

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"time"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/kubernetes/api"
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

func serverKeys() []api.Object {
	var out []api.Object
	for _, name := range []string{serverCert, serverKey, agentCert, hbaFile} {
		out = append(out, api.Object{"key": name, "path": name})
	}
	return out
}

// operatorKeys returns the secret in the form that CloudNativePG requires: one CA must sign both the agent's
// certificate and the pod's. The pod could therefore log in like the agent, but it is already a superuser, so both use
// the same key.
func operatorKeys(now time.Time) (keys, error) {
	cert, key, err := selfSigned(now)
	return keys{serverCert: cert, agentCert: cert, agentKey: key, "ca.crt": cert, "tls.crt": cert, "tls.key": key}, err
}

func newKeys(now time.Time) (keys, error) {
	k := keys{hbaFile: []byte(hba)}
	for _, pair := range [][2]string{{serverCert, serverKey}, {agentCert, agentKey}} {
		var err error
		if k[pair[0]], k[pair[1]], err = selfSigned(now); err != nil {
			return nil, err
		}
	}
	return k, nil
}

// selfSigned makes a certificate that outlives every instance.
func selfSigned(now time.Time) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	number, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{SerialNumber: number, Subject: pkix.Name{CommonName: inside.ServerName},
		DNSNames: []string{inside.ServerName}, NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(30, 0, 0), IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, nil, err
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), err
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
