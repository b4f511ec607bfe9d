package raftnode

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"time"
)

// CertificateExpiry returns the earliest expiry time of the certificates in a file.
func CertificateExpiry(file string) (time.Time, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return time.Time{}, fmt.Errorf("read a certificate: %w", err)
	}
	var end time.Time
	for b, rest := pem.Decode(text); b != nil; b, rest = pem.Decode(rest) {
		if b.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(b.Bytes)
		if err != nil {
			return time.Time{}, fmt.Errorf("read the certificate in %s: %w", file, err)
		}
		if end.IsZero() || c.NotAfter.Before(end) {
			end = c.NotAfter
		}
	}
	if end.IsZero() {
		return end, fmt.Errorf("%s holds no certificate", file)
	}
	return end, nil
}

// Expired reports whether this agent's certificate or its CA certificate has expired.
func (n *Node) Expired() bool {
	return n.opts.TLS != nil && n.opts.TLS.isExpired(n.opts.TLS.check(n.opts.ID))
}

// isExpired reports whether a certificate was rejected only because it or its CA has expired. Such an agent may still
// run, because queries need no other agent. Certificates are read at each handshake, so the agent rejoins as soon as
// they are renewed.
func (t *TLS) isExpired(refusal error) bool {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](refusal); ok {
		return invalid.Reason == x509.Expired
	}
	var unknown x509.UnknownAuthorityError
	end, err := CertificateExpiry(t.CAFile)
	return errors.As(refusal, &unknown) && err == nil && time.Now().After(end)
}
