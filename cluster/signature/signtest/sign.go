// Package signtest signs as ssh-keygen does, with keys in memory. Only tests import it.
package signtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"strings"

	"golang.org/x/crypto/ssh"
)

// Key returns a key derived deterministically from name.
func Key(name string) ssh.Signer {
	seed := sha256.Sum256([]byte(name))
	k, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed[:]))
	if err != nil {
		panic(err)
	}
	return k
}

// Public returns a key's line in a .pub file.
func Public(k ssh.Signer) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(k.PublicKey())))
}

// Sign returns a signature in the format of "ssh-keygen -Y sign".
func Sign(k ssh.Signer, namespace, message string) string {
	magic := [6]byte([]byte("SSHSIG"))
	digest := sha512.Sum512([]byte(message))
	s, err := k.Sign(rand.Reader, ssh.Marshal(struct {
		Magic                     [6]byte
		Namespace, Reserved, Hash string
		Digest                    []byte
	}{magic, namespace, "", "sha512", digest[:]}))
	if err != nil {
		panic(err)
	}
	blob := ssh.Marshal(struct {
		Magic                     [6]byte
		Version                   uint32
		Key                       []byte
		Namespace, Reserved, Hash string
		Signature                 []byte
	}{magic, 1, k.PublicKey().Marshal(), namespace, "", "sha512", ssh.Marshal(s)})
	return "-----BEGIN SSH SIGNATURE-----\n" + base64.StdEncoding.EncodeToString(blob) + "\n-----END SSH SIGNATURE-----"
}
