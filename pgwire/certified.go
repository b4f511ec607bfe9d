package pgwire

import (
	"crypto/x509"
	"slices"
)

// Certifier may be implemented by a Handler. Certificate returns the name that a login's client certificate must
// contain ("" for none), and whether the certificate replaces the password.
type Certifier interface {
	Certificate(user string) (name string, alone bool)
}

// certified reports whether the client's certificate is sufficient, and returns the verifier to use otherwise. If a
// required certificate is missing, the verifier is empty, so that the failure looks like a wrong password.
func (s *Server) certificate(user string) (name string, alone bool) {
	if h, ok := s.o.Handler.(Certifier); ok {
		return h.Certificate(user)
	}
	return "", false
}

// namesOf returns the common name and alternative names of a verified chain's leaf.
func namesOf(chain []*x509.Certificate) []string {
	if len(chain) == 0 {
		return nil
	}
	leaf := chain[0]
	names := slices.Concat(leaf.DNSNames, leaf.EmailAddresses)
	for _, u := range leaf.URIs {
		names = append(names, u.String())
	}
	if leaf.Subject.CommonName != "" {
		names = append(names, leaf.Subject.CommonName)
	}
	return names
}
