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

func (s *Server) certificate(user string) (name string, alone bool) {
	if h, ok := s.o.Handler.(Certifier); ok {
		return h.Certificate(user)
	}
	return "", false
}

// namesOf returns the common name and alternative names of a certificate.
func namesOf(leaf *x509.Certificate) []string {
	names := slices.Concat(leaf.DNSNames, leaf.EmailAddresses)
	for _, u := range leaf.URIs {
		names = append(names, u.String())
	}
	if leaf.Subject.CommonName != "" {
		names = append(names, leaf.Subject.CommonName)
	}
	return names
}
