package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/xdg-go/scram"
)

// The two mechanisms, as named in PostgreSQL's authentication messages.
const (
	Plain = "SCRAM-SHA-256"
	Plus  = "SCRAM-SHA-256-PLUS"
)

// Errors of an exchange. ErrProtocol may be shown to the client. ErrPassword also covers an unknown user.
var (
	ErrPassword = errors.New("password authentication failed")
	ErrProtocol = errors.New("malformed SCRAM message")
)

// Server starts exchanges. It is safe for concurrent use.
type Server struct {
	secret     []byte
	iterations int
}

// NewServer returns a server. secret derives the salts of unknown users, which must be stable, so it should outlive the
// process; if empty, it is random. iterations is reported for some unknown users and must match real verifiers, or it
// would reveal which users exist; 0 means Iterations.
func NewServer(secret []byte, iterations int) *Server {
	if len(secret) == 0 {
		secret = random(keySize)
	}
	if iterations <= 0 {
		iterations = Iterations
	}
	return &Server{secret: secret, iterations: iterations}
}

// Mechanisms lists the mechanisms offered on a connection, strongest first.
func Mechanisms(b Binding) []string {
	if b.usable() {
		return []string{Plus, Plain}
	}
	return []string{Plain}
}

// Exchange is one authentication attempt.
type Exchange struct {
	conversation *scram.ServerConversation
	known, plus  bool
}

// Start begins an exchange for the user in the startup message. The name in the SCRAM messages is ignored, since psql
// leaves it empty. An empty verifier means an unknown user, whose exchange fails only at the end.
func (s *Server) Start(mechanism, user, verifier string, b Binding) (*Exchange, error) {
	x := &Exchange{known: verifier != "", plus: mechanism == Plus}
	if mechanism != Plain && (mechanism != Plus || !b.usable()) {
		return nil, fmt.Errorf("%w: mechanism is not one that was offered", ErrProtocol)
	}
	credentials, err := parse(verifier)
	if err != nil {
		if x.known {
			return nil, err
		}
		credentials = s.mockCredentials(user)
	}

	server, err := scram.SHA256.NewServer(func(string) (scram.StoredCredentials, error) { return credentials, nil })
	if err != nil {
		return nil, fmt.Errorf("start exchange: %w", err)
	}
	switch {
	case x.plus:
		x.conversation = server.NewConversationWithChannelBindingRequired(b.value())
	case b.usable():
		x.conversation = server.NewConversationWithChannelBinding(b.value())
	default:
		x.conversation = server.NewConversation()
	}
	return x, nil
}

// mockCredentials derives credentials that match no password for an unknown user. Half of such users get the lower
// iteration count, like real users with a changed or random password.
func (s *Server) mockCredentials(user string) scram.StoredCredentials {
	iterations := s.iterations
	if s.derived("changed", user)[0]%2 == 1 {
		iterations = fewIterations
	}
	return scram.StoredCredentials{
		KeyFactors: scram.KeyFactors{Salt: string(s.derived("salt", user)[:saltSize]), Iters: iterations},
		StoredKey:  s.derived("stored", user),
		ServerKey:  s.derived("server", user),
	}
}

func (s *Server) derived(purpose, user string) []byte {
	h := hmac.New(sha256.New, s.secret)
	h.Write([]byte(purpose + "\x00" + user))
	return h.Sum(nil)
}

// First answers the client's first message.
func (x *Exchange) First(message []byte) ([]byte, error) {
	text := string(message)
	if strings.HasPrefix(text, "p=") != x.plus {
		return nil, fmt.Errorf("%w: channel binding does not agree with the mechanism", ErrProtocol)
	}
	out, err := x.conversation.Step(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", ErrProtocol, reason(out))
	}
	return []byte(out), nil
}

// Final checks the client's proof and answers with the server's.
func (x *Exchange) Final(message []byte) ([]byte, error) {
	out, err := x.conversation.Step(string(message))
	switch {
	case err == nil && x.conversation.Valid() && x.known:
		return []byte(out), nil
	case err == nil, out == scram.ErrInvalidProof:
		return nil, ErrPassword
	case out == scram.ErrChannelBindingsDontMatch:
		return nil, fmt.Errorf("%w: %s", ErrProtocol, reason(out))
	}
	return nil, fmt.Errorf("%w: final message", ErrProtocol)
}

// Bound reports whether the exchange uses channel binding.
func (x *Exchange) Bound() bool { return x.plus }

// reason extracts the library's e=... error, which never contains client input.
func reason(answer string) string {
	if r, ok := strings.CutPrefix(answer, "e="); ok {
		return r
	}
	return "first message"
}
