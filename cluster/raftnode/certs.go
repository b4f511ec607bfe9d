package raftnode

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"foreshadow/cluster/durable"
)

// CA signs the agents' certificates for `foreshadow init` and tests. Production can use any CA that issues certificates
// with the URI described at TLS.
type CA struct {
	cluster string
	cert    *x509.Certificate
	key     *ecdsa.PrivateKey
}

// NewCA creates a cluster's CA, valid for ten years.
func NewCA(cluster string, now time.Time) (*CA, error) {
	if err := checkCluster(cluster); err != nil {
		return nil, err
	}
	cert, key, err := sign(&x509.Certificate{
		Subject:   pkix.Name{CommonName: caSubject(cluster)},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil)
	if err != nil {
		return nil, fmt.Errorf("make the CA: %w", err)
	}
	return &CA{cluster: cluster, cert: cert, key: key}, nil
}

// sign generates a key and its certificate. The certificate is self-signed if by is nil.
func sign(t *x509.Certificate, by *CA) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	if by == nil {
		by = &CA{cert: t, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, t, by.cert, &key.PublicKey, by.key)
	if err != nil {
		return nil, nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return cert, key, err
}

// Issue writes ca.crt, agent.crt and agent.key for an agent to dir and returns their paths. hosts are additional names
// and addresses for clients; other agents check only the identity URI.
func (c *CA) Issue(dir, id string, now time.Time, hosts ...string) (*TLS, error) {
	if err := checkName("agent id", id); err != nil {
		return nil, err
	}
	t := &x509.Certificate{
		Subject:   pkix.Name{CommonName: id},
		NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0), KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		URIs:        []*url.URL{identity(c.cluster, id)},
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	cert, key, err := sign(t, c)
	if err != nil {
		return nil, fmt.Errorf("make the agent's certificate: %w", err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode the agent's key: %w", err)
	}
	out := &TLS{
		Cluster: c.cluster, CertFile: filepath.Join(dir, "agent.crt"), KeyFile: filepath.Join(dir, "agent.key"),
		CAFile: filepath.Join(dir, "ca.crt"),
	}
	return out, writePEM(dir, []pemFile{
		{out.CAFile, "CERTIFICATE", c.cert.Raw}, {out.CertFile, "CERTIFICATE", cert.Raw},
		{out.KeyFile, "PRIVATE KEY", keyDER},
	})
}

type pemFile struct {
	path, kind string
	der        []byte
}

func writePEM(dir string, files []pemFile) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the certificate directory: %w", err)
	}
	for _, f := range files {
		text := pem.EncodeToMemory(&pem.Block{Type: f.kind, Bytes: f.der})
		if err := durable.WriteFile(f.path, text, 0o600); err != nil {
			return fmt.Errorf("write a certificate: %w", err)
		}
	}
	return nil
}
