package pgtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"testing"
	"time"

	"foreshadow/agent/postgres/machine"
)

// Certificate returns a server certificate and its key in PEM format.
func Certificate(t testing.TB) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	of := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err1 := x509.CreateCertificate(rand.Reader, of, of, &private.PublicKey, private)
	secret, err2 := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
}

// FreePort returns a loopback port that stays free for the test. The port is below Linux's ephemeral range, and is
// reserved across test processes by an abstract socket name.
func FreePort(t testing.TB) int {
	t.Helper()
	const first, last = 20_000, 32_767
	for port := first; port <= last; port++ {
		claim, err := net.Listen("unix", fmt.Sprintf("@foreshadow-test-port-%d", port))
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = claim.Close() })
		if machine.CheckAddress(fmt.Sprintf("127.0.0.1:%d", port)) == nil {
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

// FreeAddress returns the loopback address with a FreePort.
func FreeAddress(t testing.TB) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", FreePort(t))
}
