// Package auth proves who a client is: SCRAM-SHA-256 and SCRAM-SHA-256-PLUS over PostgreSQL's SASL messages, with
// PostgreSQL's stored verifiers. pgwire runs its exchanges; whoever keeps credentials makes verifiers with it.
// It must never keep, log or return a password, and must not let a client tell an unknown user from a wrong password.
package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/xdg-go/scram"
	"github.com/xdg-go/stringprep"
	"golang.org/x/text/unicode/norm"
)

// Iterations is how often a password that somebody chose is hashed, and fewIterations is PostgreSQL's number, which libpq
// takes for psql's \password. The client pays for them, once for each connection: libpq 1 to 5 µs for each.
const (
	Iterations    = 65_536
	fewIterations = 4096
)

// The bounds of what a verifier may say; a stored one outside them is damaged.
const (
	minIterations = 1
	maxIterations = 10_000_000
	saltSize      = 16
	keySize       = 32
)

// Verifier makes the text that PostgreSQL would store for a password, with a fresh salt.
func Verifier(password string) string { return VerifierWith(password, newSalt(), Iterations) }

// VerifierOfRandom is Verifier for a password of at least 128 random bits. Many iterations would only make its owner wait:
// nobody can guess it.
func VerifierOfRandom(password string) string {
	return VerifierWith(password, newSalt(), fewIterations)
}

func newSalt() []byte {
	salt := make([]byte, saltSize)
	if _, err := rand.Read(salt); err != nil {
		panic(err) // crypto/rand never returns an error; a system without randomness must not go on
	}
	return salt
}

// VerifierWith makes a verifier with a salt and a number of iterations of the caller's choice.
func VerifierWith(password string, salt []byte, iterations int) string {
	stored, err := derive(password, salt, iterations)
	if err != nil {
		panic(err) // an unprepared client without options has no error to give
	}
	return format(stored)
}

// mapped is SASLprep as PostgreSQL does it up to normalization: what is both a space and nothing (U+200B) becomes a
// space, and characters are looked at before they are normalized.
var mapped = stringprep.Profile{Mappings: []stringprep.Mapping{spaces(), stringprep.TableB1},
	Prohibits: stringprep.SASLprep.Prohibits, CheckBiDi: true}

// spaces maps the spaces that are not ASCII's to the one that is.
func spaces() stringprep.Mapping {
	m := stringprep.Mapping{}
	for _, r := range stringprep.TableC1_2 {
		for c := r[0]; c <= r[1]; c++ {
			m[c] = []rune{' '}
		}
	}
	return m
}

// prepared is the password that is hashed: one that SASLprep refuses, or leaves nothing of, is used as it is.
func prepared(password string) string {
	if p, err := mapped.Prepare(password); err == nil && p != "" {
		return norm.NFKC.String(p)
	}
	return password
}

// derive computes the keys.
func derive(password string, salt []byte, iterations int) (scram.StoredCredentials, error) {
	client, err := scram.SHA256.NewClientUnprepped("", prepared(password), "")
	if err != nil {
		return scram.StoredCredentials{}, fmt.Errorf("derive keys: %w", err)
	}
	client = client.WithMinIterations(minIterations)
	return client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: string(salt), Iters: iterations})
}

// format writes credentials as SCRAM-SHA-256$<iterations>:<salt>$<StoredKey>:<ServerKey>.
func format(c scram.StoredCredentials) string {
	b64 := base64.StdEncoding.EncodeToString
	return "SCRAM-SHA-256$" + strconv.Itoa(c.Iters) + ":" + b64([]byte(c.Salt)) + "$" + b64(c.StoredKey) + ":" +
		b64(c.ServerKey)
}

// errVerifier has no detail on purpose: the text that it is about is a secret.
var errVerifier = errors.New("a stored verifier is not of the form SCRAM-SHA-256$iterations:salt$key:key")

// parse reads a verifier.
func parse(verifier string) (scram.StoredCredentials, error) {
	var c scram.StoredCredentials
	parts := strings.Split(verifier, "$")
	if len(parts) != 3 || parts[0] != "SCRAM-SHA-256" {
		return c, errVerifier
	}
	count, salt, ok1 := strings.Cut(parts[1], ":")
	stored, server, ok2 := strings.Cut(parts[2], ":")
	if !ok1 || !ok2 {
		return c, errVerifier
	}
	iterations, err := strconv.Atoi(count)
	if err != nil || iterations < minIterations || iterations > maxIterations {
		return c, errVerifier
	}
	rawSalt, err1 := base64.StdEncoding.DecodeString(salt)
	storedKey, err2 := base64.StdEncoding.DecodeString(stored)
	serverKey, err3 := base64.StdEncoding.DecodeString(server)
	if errors.Join(err1, err2, err3) != nil || len(storedKey) != keySize || len(serverKey) != keySize ||
		len(rawSalt) == 0 {
		return c, errVerifier
	}
	c.KeyFactors = scram.KeyFactors{Salt: string(rawSalt), Iters: iterations}
	c.StoredKey, c.ServerKey = storedKey, serverKey
	return c, nil
}

// Valid says whether a text is a verifier, so that a damaged one is found when it is stored.
func Valid(verifier string) bool {
	_, err := parse(verifier)
	return err == nil
}

// Opens says whether a password belongs to a verifier: an empty one must not be stored.
func Opens(verifier, password string) bool {
	c, err := parse(verifier)
	if err != nil {
		return false
	}
	same, err := derive(password, []byte(c.Salt), c.Iters)
	return err == nil && subtle.ConstantTimeCompare(same.StoredKey, c.StoredKey) == 1
}

// Opens says whether a password is a user's. A user who does not exist, with an empty verifier, takes as long.
func (s *Server) Opens(user, verifier, password string) bool {
	c, err := parse(verifier)
	if err != nil {
		c = s.pretend(user)
	}
	same, failed := derive(password, []byte(c.Salt), c.Iters)
	return subtle.ConstantTimeCompare(same.StoredKey, c.StoredKey) == 1 && err == nil && failed == nil
}
