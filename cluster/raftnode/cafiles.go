package raftnode

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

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
		if err := writeNew(filepath.Join(dir, f.path),
			pem.EncodeToMemory(&pem.Block{Type: f.kind, Bytes: f.der})); err != nil {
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
