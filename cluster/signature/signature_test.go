package signature

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"foreshadow/cluster/signature/signtest"
)

const (
	space   = "foreshadow-test@v1"
	message = "a message\n"
)

// sshKeygen runs the real program in a directory.
func sshKeygen(t *testing.T, dir, stdin string, args ...string) string {
	t.Helper()
	cmd := exec.Command("ssh-keygen", args...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(stdin)
	var problem bytes.Buffer
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("ssh-keygen %v: %v\n%s%s", args, err, out, problem.String())
	}
	return string(out)
}

// The key's fingerprint must also match ssh-keygen's.
func TestSSHKeygenSignatureIsBoundToMessageAndNamespace(t *testing.T) {
	t.Parallel()
	for _, kind := range [][]string{
		{"ed25519"}, {"ecdsa", "-b", "256"}, {"ecdsa", "-b", "384"}, {"ecdsa", "-b", "521"}, {"rsa", "-b", "3072"},
	} {
		t.Run(strings.Join(kind, ""), func(t *testing.T) {
			dir := t.TempDir()
			sshKeygen(t, dir, "", append([]string{"-q", "-N", "", "-C", "a comment", "-f", "key", "-t"}, kind...)...)
			signed := sshKeygen(t, dir, message, "-q", "-Y", "sign", "-n", space, "-f", "key")
			text, err := os.ReadFile(filepath.Join(dir, "key.pub"))
			if err != nil {
				t.Fatal(err)
			}
			want, err := ParseKey(string(text))
			if err != nil {
				t.Fatal(err)
			}

			got, err := Verify(signed, space, message)
			if err != nil || got.String() != want.String() {
				t.Fatalf("Verify = %v, %v, want key %v", got, err, want)
			}
			if shown := sshKeygen(t, dir, "", "-l", "-f", "key.pub"); !strings.Contains(shown, " "+want.Fingerprint()+" ") {
				t.Errorf("fingerprint %s, ssh-keygen shows %s", want.Fingerprint(), shown)
			}
			if _, err := Verify(strings.ReplaceAll(signed, "\n", "\r\n"), space, message); err != nil {
				t.Errorf("with the line ends of Windows: %v", err)
			}

			for what, err := range map[string]error{
				"another message":   second(Verify(signed, space, message+"x")),
				"another namespace": second(Verify(signed, "file", message)),
				"half a signature":  second(Verify(signed[:len(signed)/2], space, message)),
				"two signatures":    second(Verify(signed+signed, space, message)),
			} {
				if err == nil {
					t.Errorf("%s is verified, want an error", what)
				}
			}
		})
	}
}

func second(_ Key, err error) error { return err }

// securityKey signs as a FIDO2 key does, with the private key in memory.
type securityKey struct {
	private crypto.Signer
	flags   byte
}

const application = "ssh:"

func (k securityKey) PublicKey() ssh.PublicKey {
	blob := ssh.Marshal(struct {
		Type        string
		Public      []byte
		Application string
	}{ssh.KeyAlgoSKED25519, edwards(k.private.Public()), application})
	if p, ok := k.private.Public().(*ecdsa.PublicKey); ok {
		point, _ := p.Bytes()
		blob = ssh.Marshal(struct {
			Type, Curve string
			Point       []byte
			Application string
		}{ssh.KeyAlgoSKECDSA256, "nistp256", point, application})
	}
	public, err := ssh.ParsePublicKey(blob)
	if err != nil {
		panic(err)
	}
	return public
}

func edwards(public crypto.PublicKey) []byte {
	p, _ := public.(ed25519.PublicKey)
	return append(p, make([]byte, ed25519.PublicKeySize-len(p))...)
}

func (k securityKey) Sign(_ io.Reader, data []byte) (*ssh.Signature, error) {
	counter := []byte{k.flags, 0, 0, 0, 7}
	about, said := sha256.Sum256([]byte(application)), sha256.Sum256(data)
	asked := append(append(about[:], counter...), said[:]...)
	if p, ok := k.private.(ed25519.PrivateKey); ok {
		return &ssh.Signature{Format: ssh.KeyAlgoSKED25519, Blob: ed25519.Sign(p, asked), Rest: counter}, nil
	}
	digest := sha256.Sum256(asked)
	r, s, err := ecdsa.Sign(rand.Reader, k.private.(*ecdsa.PrivateKey), digest[:])
	blob := ssh.Marshal(struct{ R, S *big.Int }{r, s})
	return &ssh.Signature{Format: ssh.KeyAlgoSKECDSA256, Blob: blob, Rest: counter}, err
}

// ssh-keygen confirms that the test's signatures are well formed.
func TestSecurityKeysRequireTouch(t *testing.T) {
	t.Parallel()
	_, edKey, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	nist, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	for _, private := range []crypto.Signer{edKey, nist} {
		k := securityKey{private: private, flags: userPresent}
		signed := signtest.Sign(k, space, message)
		got, err := Verify(signed, space, message)
		if err != nil {
			t.Fatal(err)
		}
		if known, err := ParseKey(got.String()); err != nil || known.String() != got.String() {
			t.Errorf("%s is read as %v, %v, want the same key", got, known, err)
		}
		if _, err := Verify(signed, space, "x"); err == nil {
			t.Errorf("the %s signature is also valid for another message", got.Type())
		}

		dir := t.TempDir()
		for name, text := range map[string]string{"signature": signed, "signers": "alice " + got.String() + "\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		sshKeygen(t, dir, message, "-Y", "verify", "-f", "signers", "-I", "alice", "-n", space, "-s", "signature")
		k.flags = 0
		_, err = Verify(signtest.Sign(k, space, message), space, message)
		if err == nil || !strings.Contains(err.Error(), "touched") {
			t.Errorf("untouched key: error = %v, want it to mention the touch", err)
		}
	}
}

func TestWeakOrMalformedKeysAreRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	sshKeygen(t, dir, "", "-q", "-N", "", "-t", "rsa", "-b", "2048", "-f", "short")
	short, err := os.ReadFile(filepath.Join(dir, "short.pub"))
	if err != nil {
		t.Fatal(err)
	}
	signed := sshKeygen(t, dir, message, "-q", "-Y", "sign", "-n", space, "-f", "short")
	if _, err := Verify(signed, space, message); err == nil {
		t.Error("a key of 2048 bits signs")
	}

	const good = "AAAAC3NzaC1lZDI1NTE5AAAAILL8IW/4hnLt9W99T4yRonVEEl+w0SlAg19+JZwQJc1x"
	for line, why := range map[string]string{
		"":                             "not a public key",
		"ssh-ed25519":                  "not a public key",
		string(short):                  "2048 bits",
		"ssh-dss AAAA":                 "cannot sign",
		"ecdsa-sha2-nistp256 " + good:  "is of type",
		"ssh-ed25519 " + good[:40]:     "no public key",
		"ssh-ed25519 " + good + "AAAA": "no public key",
		"ssh-ed25519 ?":                "base64",
	} {
		if k, err := ParseKey(line); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("ParseKey(%q) = %v, %v, want an error with %q", line, k, err, why)
		}
	}
	if _, err := ParseKey("ssh-ed25519 " + good + " with a comment"); err != nil {
		t.Error(err)
	}
}

// FuzzVerify: no text may end an agent.
func FuzzVerify(f *testing.F) {
	_, edKey, _ := ed25519.GenerateKey(rand.Reader)
	nist, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	f.Add([]byte(nil))
	for _, private := range []crypto.Signer{edKey, nist} {
		s := signtest.Sign(securityKey{private, userPresent}, space, message)
		blob, _ := base64.StdEncoding.DecodeString(strings.TrimSuffix(strings.TrimPrefix(s, first), last))
		f.Add(blob)
	}
	f.Fuzz(func(_ *testing.T, blob []byte) {
		_, _ = Verify(first+base64.StdEncoding.EncodeToString(blob)+last, space, message)
	})
}
