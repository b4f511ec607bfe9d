// Package signature parses OpenSSH public keys and verifies signatures made by "ssh-keygen -Y sign". The replicated
// state machine calls it, so it must be deterministic: it uses no clock, randomness or settings, and rejects any input
// that library versions treat differently.
package signature

import (
	"bytes"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
)

// Limits of RSA key sizes, in bits. Smaller keys are weak; larger ones only cost time.
const (
	minRSABits = 3072
	maxRSABits = 8192
)

var types = []string{
	ssh.KeyAlgoED25519, ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384,
	ssh.KeyAlgoECDSA521, ssh.KeyAlgoRSA,
}

// Key is a public key that may sign.
type Key struct{ public ssh.PublicKey }

// ParseKey parses a line of a .pub file: type, base64 text and an optional comment.
func ParseKey(line string) (Key, error) {
	fields := strings.Fields(line)
	if len(fields) < 2 {
		return Key{}, errors.New("it is not a public key as OpenSSH writes it")
	}
	if !slices.Contains(types, fields[0]) {
		return Key{}, fmt.Errorf("keys of type %q cannot sign approvals", fields[0])
	}
	blob, err := base64.StdEncoding.Strict().DecodeString(fields[1])
	if err != nil {
		return Key{}, errors.New("its base64 text is broken")
	}
	k, err := readKey(blob)
	if err == nil && k.Type() != fields[0] {
		err = fmt.Errorf("it says %q and is of type %q", fields[0], k.Type())
	}
	return k, err
}

// readKey parses a key's bytes and requires their canonical encoding.
func readKey(blob []byte) (Key, error) {
	public, err := ssh.ParsePublicKey(blob)
	if err != nil || !bytes.Equal(public.Marshal(), blob) {
		return Key{}, errors.New("its bytes are no public key")
	}
	k := Key{public}
	if !slices.Contains(types, k.Type()) {
		return Key{}, fmt.Errorf("keys of type %q cannot sign approvals", k.Type())
	}
	if r, ok := k.rsa(); ok && (r.N.BitLen() < minRSABits || r.N.BitLen() > maxRSABits) {
		return Key{}, fmt.Errorf("it is an RSA key of %d bits; %d to %d are allowed", r.N.BitLen(), minRSABits, maxRSABits)
	}
	return k, nil
}

func (k Key) rsa() (*rsa.PublicKey, bool) {
	c, ok := k.public.(ssh.CryptoPublicKey)
	if !ok {
		return nil, false
	}
	r, ok := c.CryptoPublicKey().(*rsa.PublicKey)
	return r, ok
}

// Type returns the key type, such as ssh-ed25519.
func (k Key) Type() string { return k.public.Type() }

// String returns the key as in a .pub file, without a comment. Two keys are equal exactly if their strings are.
func (k Key) String() string {
	return k.Type() + " " + base64.StdEncoding.EncodeToString(k.public.Marshal())
}

// Fingerprint returns the fingerprint that "ssh-keygen -l" shows.
func (k Key) Fingerprint() string { return ssh.FingerprintSHA256(k.public) }

// The armor lines of a signature.
const (
	first = "-----BEGIN SSH SIGNATURE-----"
	last  = "-----END SSH SIGNATURE-----"
)

var magic = [6]byte([]byte("SSHSIG"))

// MaxSize limits the text of a signature. The largest RSA key needs 3 kB.
const MaxSize = 8 << 10

// Verify checks a signature in OpenSSH's PROTOCOL.sshsig format and returns the signing key. The caller must check who
// owns that key.
func Verify(armored, namespace, message string) (Key, error) {
	if len(armored) > MaxSize {
		return Key{}, fmt.Errorf("it has %d bytes, more than %d", len(armored), MaxSize)
	}
	body, begins := strings.CutPrefix(strings.Trim(armored, " \r\n"), first)
	body, ends := strings.CutSuffix(body, last)
	blob, err := base64.StdEncoding.Strict().DecodeString(body)
	var s struct {
		Magic                     [6]byte
		Version                   uint32
		Key                       []byte
		Namespace, Reserved, Hash string
		Signature                 []byte
	}
	if !begins || !ends || err != nil || ssh.Unmarshal(blob, &s) != nil || s.Magic != magic || s.Version != 1 {
		return Key{}, errors.New("it is not what ssh-keygen -Y sign writes")
	}

	k, err := readKey(s.Key)
	if err != nil {
		return Key{}, fmt.Errorf("its key cannot be used: %w", err)
	}
	if s.Namespace != namespace {
		return Key{}, fmt.Errorf("it was made for namespace %q, not %q", s.Namespace, namespace)
	}

	digest, err := digestOf(s.Hash, message)
	if err != nil {
		return Key{}, err
	}
	return k, k.verify(ssh.Marshal(struct {
		Magic                     [6]byte
		Namespace, Reserved, Hash string
		Digest                    []byte
	}{magic, namespace, "", s.Hash, digest}), s.Signature)
}

func digestOf(hash, message string) ([]byte, error) {
	switch hash {
	case "sha256":
		d := sha256.Sum256([]byte(message))
		return d[:], nil
	case "sha512":
		d := sha512.Sum512([]byte(message))
		return d[:], nil
	}
	return nil, fmt.Errorf("it uses the unknown hash %q", hash)
}

// userPresent is the flag that a security key sets when it was touched.
const userPresent = 1

// verify checks a raw signature. It validates the format itself, because library versions differ in strictness.
func (k Key) verify(signed, raw []byte) error {
	var s ssh.Signature
	if ssh.Unmarshal(raw, &s) != nil {
		return errors.New("it is broken")
	}
	rest := 0
	switch k.Type() {
	case ssh.KeyAlgoRSA:
		r, _ := k.rsa()
		if s.Format != ssh.KeyAlgoRSASHA256 && s.Format != ssh.KeyAlgoRSASHA512 || len(s.Blob) != r.Size() {
			return fmt.Errorf("it is of type %q, or cut short", s.Format)
		}
	case ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256:
		rest = 5 // flags and a counter
		if len(s.Rest) == rest && s.Rest[0]&userPresent == 0 {
			return errors.New("the security key was not touched")
		}
	}
	if len(s.Rest) != rest || k.public.Verify(signed, &s) != nil {
		return errors.New("it does not fit what has to be signed")
	}
	return nil
}
