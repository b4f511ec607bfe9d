// Package auth implements SCRAM-SHA-256 and SCRAM-SHA-256-PLUS authentication with PostgreSQL's verifier format. It
// must never store, log or return a password, or let a client distinguish an unknown user from a wrong password.
package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/xdg-go/scram"
	"github.com/xdg-go/stringprep"
	"golang.org/x/text/unicode/norm"
)

// Iterations is the iteration count for user-chosen passwords. fewIterations is PostgreSQL's default, which psql's
// \password uses. Each iteration costs libpq 1 to 5 µs per connection.
const (
	Iterations    = 65_536
	fewIterations = 4096
)

// Bounds of a valid verifier.
const (
	minIterations = 1
	maxIterations = 10_000_000
	saltSize      = 16
	keySize       = 32
)

// Verifier returns a password's verifier in PostgreSQL's format, with a new salt.
func Verifier(password string) string { return VerifierWith(password, random(saltSize), Iterations) }

// VerifierOfRandom is Verifier for a password of at least 128 random bits, which needs fewer iterations.
func VerifierOfRandom(password string) string {
	return VerifierWith(password, random(saltSize), fewIterations)
}

func random(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // crypto/rand never returns an error
	return b
}

// VerifierWith returns a verifier with the given salt and iteration count.
func VerifierWith(password string, salt []byte, iterations int) string {
	stored, err := derive(password, salt, iterations)
	if err != nil {
		panic(err) // cannot fail without SASLprep or options
	}
	return format(stored)
}

// mapped is PostgreSQL's SASLprep without the normalization step. U+200B, which is in both mapping tables, becomes a
// space, and characters are checked before normalization.
var mapped = stringprep.Profile{Mappings: []stringprep.Mapping{spaces(), stringprep.TableB1},
	Prohibits: stringprep.SASLprep.Prohibits, CheckBiDi: true}

// spaces maps non-ASCII spaces to the ASCII space.
func spaces() stringprep.Mapping {
	m := stringprep.Mapping{}
	for _, r := range stringprep.TableC1_2 {
		for c := r[0]; c <= r[1]; c++ {
			m[c] = []rune{' '}
		}
	}
	return m
}

// saslPrep applies SASLprep. A password that SASLprep rejects or reduces to nothing is used unchanged.
func saslPrep(password string) string {
	if p, err := mapped.Prepare(password); err == nil && p != "" {
		return norm.NFKC.String(p)
	}
	return password
}

func derive(password string, salt []byte, iterations int) (scram.StoredCredentials, error) {
	client, err := scram.SHA256.NewClientUnprepped("", saslPrep(password), "")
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

// errVerifier omits the verifier, which is a secret.
var errVerifier = errors.New("a stored verifier is not of the form SCRAM-SHA-256$iterations:salt$key:key")

var verifierParts = regexp.MustCompile(`^SCRAM-SHA-256\$([^:$]+):([^:$]+)\$([^:$]+):([^:$]+)$`)

func parse(verifier string) (c scram.StoredCredentials, _ error) {
	parts := verifierParts.FindStringSubmatch(verifier)
	if parts == nil {
		return c, errVerifier
	}
	iterations, err := strconv.Atoi(parts[1])
	salt, err1 := base64.StdEncoding.DecodeString(parts[2])
	stored, err2 := base64.StdEncoding.DecodeString(parts[3])
	server, err3 := base64.StdEncoding.DecodeString(parts[4])
	if errors.Join(err, err1, err2, err3) != nil || iterations < minIterations || iterations > maxIterations ||
		len(stored) != keySize || len(server) != keySize || len(salt) == 0 {
		return c, errVerifier
	}
	c.Salt, c.Iters, c.StoredKey, c.ServerKey = string(salt), iterations, stored, server
	return c, nil
}

// Valid reports whether a text is a well-formed verifier.
func Valid(verifier string) bool {
	_, err := parse(verifier)
	return err == nil
}

// Matches reports whether a password matches a verifier. Callers use it to reject empty passwords.
func Matches(verifier, password string) bool {
	return Valid(verifier) && new(Server).Matches("", verifier, password)
}

// Matches reports whether a password matches a user's verifier. It takes equally long for an unknown user, whose verifier
// is empty.
func (s *Server) Matches(user, verifier, password string) bool {
	c, err := parse(verifier)
	if err != nil {
		c = s.mockCredentials(user)
	}
	same, failed := derive(password, []byte(c.Salt), c.Iters)
	return subtle.ConstantTimeCompare(same.StoredKey, c.StoredKey) == 1 && err == nil && failed == nil
}
