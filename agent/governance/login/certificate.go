package login

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"foreshadow/agent/config"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/raftnode"
	"foreshadow/pgwire/auth"
)

const selfSignedValidity = 10 * 365 * 24 * time.Hour

// TLSConfig loads the configured server certificate, or a self-signed one kept in the data directory.
func TLSConfig(s config.Server) (*tls.Config, error) {
	certFile, keyFile := s.TLSCertFile, s.TLSKeyFile
	if certFile == "" {
		certFile, keyFile = filepath.Join(s.DataDir, "server.crt"), filepath.Join(s.DataDir, "server.key")
		if err := makeCertificate(certFile, keyFile, s.Listen); err != nil {
			return nil, err
		}
	}
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("load server certificate: %w", err)
	}

	var last atomic.Pointer[tls.Certificate]
	last.Store(&pair)
	config := &tls.Config{MinVersion: tls.VersionTLS12,
		// The files are read at each handshake, so renewal needs no restart. While they are being replaced, the
		// previous certificate is used.
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			if now, err := tls.LoadX509KeyPair(certFile, keyFile); err == nil {
				last.Store(&now)
			}
			return last.Load(), nil
		}}
	return config, trustClients(config, s.ClientCAFile)
}

// certificateWarning is how long before a certificate expires the agent starts to warn.
const certificateWarning = 30 * 24 * time.Hour

// CertificateFiles lists the server certificate and, in a cluster, the certificates used between agents.
func CertificateFiles(s *config.Settings) (files []string) {
	files = append(files, cmp.Or(s.Server.TLSCertFile, filepath.Join(s.Server.DataDir, "server.crt")))
	if len(s.Cluster.Peers) > 0 {
		files = append(files, s.Cluster.CertFile, s.Cluster.CAFile)
	}
	return files
}

// CheckCertificates describes each certificate that is unreadable, has expired or expires soon.
func CheckCertificates(now time.Time, files []string) (findings []string) {
	for _, file := range files {
		end, err := raftnode.CertificateExpiry(file)
		switch {
		case err != nil:
			findings = append(findings, err.Error())
		case now.After(end):
			findings = append(findings, fmt.Sprintf("the certificate in %s expired on %s", file, end.Format(time.DateOnly)))
		case end.Sub(now) < certificateWarning:
			findings = append(findings, fmt.Sprintf("the certificate in %s expires on %s", file, end.Format(time.DateOnly)))
		}
	}
	return findings
}

func WatchCertificates(ctx context.Context, s *config.Settings, log *slog.Logger) error {
	for range pace.Every(ctx, 12*time.Hour) {
		for _, finding := range CheckCertificates(time.Now(), CertificateFiles(s)) {
			log.Warn("a certificate must be renewed", "finding", finding)
		}
	}
	return nil
}

// makeCertificate writes a self-signed certificate unless certFile exists.
func makeCertificate(certFile, keyFile, listen string) error {
	if _, err := os.Stat(certFile); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return fmt.Errorf("listen address %q: %w", listen, err)
	}
	now := time.Now()
	cert, key, err := auth.SelfSigned([]string{host, "localhost"}, now, now.Add(selfSignedValidity))
	if err != nil {
		return err
	}
	if err := durable.WriteFile(keyFile, key, 0o600); err != nil {
		return fmt.Errorf("write server key: %w", err)
	}
	if err := durable.WriteFile(certFile, cert, 0o644); err != nil {
		return fmt.Errorf("write server certificate: %w", err)
	}
	return nil
}

// saltFile exists in every data directory from which an agent has served clients.
const saltFile = "salt.secret"

// SaltSecret returns the key from which salts for nonexistent users are derived. The key is stored, because salts that
// changed at a restart would reveal which users exist.
func SaltSecret(dir string) ([]byte, error) {
	file := filepath.Join(dir, saltFile)
	text, err := os.ReadFile(file)
	if err == nil && len(text) > 0 {
		return text, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("read salt secret: %w", err)
	}
	text = []byte(rand.Text())
	if err := durable.WriteFile(file, text, 0o600); err != nil {
		return nil, fmt.Errorf("write salt secret: %w", err)
	}
	return text, nil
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
