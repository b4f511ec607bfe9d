package raftnode

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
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
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create the certificate directory: %w", err)
	}

	for _, f := range []pemFile{
		{out.CAFile, "CERTIFICATE", c.cert.Raw}, {out.CertFile, "CERTIFICATE", cert.Raw},
		{out.KeyFile, "PRIVATE KEY", keyDER},
	} {
		if err := durable.WriteFile(f.path, f.text(), 0o600); err != nil {
			return nil, fmt.Errorf("write a certificate: %w", err)
		}
	}
	return out, nil
}

type pemFile struct {
	path, kind string
	der        []byte
}

func (f pemFile) text() []byte { return pem.EncodeToMemory(&pem.Block{Type: f.kind, Bytes: f.der}) }

// File names of a CA. The key is needed only to issue certificates and should not be kept on an agent's host.
const (
	caCertName = "ca.crt"
	caKeyName  = "ca.key"
)

// ValidName reports whether s is a valid agent ID or cluster name.
func ValidName(s string) bool { return name.MatchString(s) }

// ErrOtherCluster means that the CA belongs to a different cluster.
var ErrOtherCluster = errors.New("the CA belongs to another cluster")

// Save writes the CA's certificate and key to dir. It never overwrites a file, because losing the CA key means setting
// up the cluster again.
func (c *CA) Save(dir string) error {
	key, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return fmt.Errorf("encode the CA's key: %w", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the CA directory: %w", err)
	}
	files := []pemFile{{caKeyName, "PRIVATE KEY", key}, {caCertName, "CERTIFICATE", c.cert.Raw}}
	for _, f := range files {
		if _, err := os.Lstat(filepath.Join(dir, f.path)); err == nil { // the other file may be kept elsewhere
			return fmt.Errorf("%s holds %s already, but not the whole CA: restore the other file of the pair, "+
				"or use another directory", dir, f.path)
		}
	}
	for _, f := range files {
		if err := writeNew(filepath.Join(dir, f.path), f.text()); err != nil {
			return fmt.Errorf("write the CA: %w", err)
		}
	}
	return nil
}

// writeNew creates and syncs a file with mode 0600. It fails if the file exists.
func writeNew(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(text); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// OpenCA reads a CA written by Save. It returns os.ErrNotExist if there is none, or ErrOtherCluster.
func OpenCA(dir, cluster string) (*CA, error) {
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, caCertName), filepath.Join(dir, caKeyName))
	if err != nil {
		return nil, fmt.Errorf("read the CA: %w", err)
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("read the CA: the files in %s are not a CA certificate and key", dir)
	}
	if got := pair.Leaf.Subject.CommonName; got != caSubject(cluster) {
		return nil, fmt.Errorf("%w: %s holds the CA of %q", ErrOtherCluster, dir, got)
	}
	return &CA{cluster: cluster, cert: pair.Leaf, key: key}, nil
}

func caSubject(cluster string) string { return "Foreshadow cluster " + cluster }
