package agent

import (
	"bytes"
	"crypto/tls"
	"os"
	"testing"

	"foreshadow/agent/config"
)

// A server certificate that is renewed serves the next client, without a restart; half of it does not.
func TestRenewedCertificate(t *testing.T) {
	t.Parallel()
	s := config.Server{DataDir: t.TempDir(), Listen: "127.0.0.1:1"}
	c, err := TLSConfig(s)
	if err != nil {
		t.Fatal(err)
	}
	shown := func() []byte {
		pair, err := c.GetCertificate(&tls.ClientHelloInfo{})
		if err != nil {
			t.Fatal(err)
		}
		return pair.Certificate[0]
	}
	first := shown()
	renewed := t.TempDir()
	if err := makeCertificate(renewed+"/server.crt", renewed+"/server.key", s.Listen); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"server.crt", "server.key"} {
		if err := os.Rename(renewed+"/"+name, s.DataDir+"/"+name); err != nil {
			t.Fatal(err)
		}
		if whole := i == 1; bytes.Equal(shown(), first) == whole {
			t.Errorf("after %s was replaced, the new certificate is shown: %v", name, !whole)
		}
	}
}
