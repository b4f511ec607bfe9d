package pgwire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/charset"
	"foreshadow/sql/sqlerr"
)

// newestMinor is the newest supported minor protocol version. Version 3.2 has longer cancel keys.
const newestMinor = 2

const protocol3 = 3 << 16

type startupMessage struct {
	body    []byte // valid until the next message is read
	minor   uint32
	params  map[string]string
	unknown []string // _pq_.* options in the client's order; none is supported
}

// parseStartup accepts any minor version of protocol 3.
func parseStartup(body []byte) (*startupMessage, error) {
	version := binary.BigEndian.Uint32(body)
	if version>>16 != 3 {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "unsupported frontend protocol %d.%d: server supports 3.0 to 3.%d",
			version>>16, version&0xffff, newestMinor)
	}

	m := &startupMessage{body: body, minor: version & 0xffff, params: map[string]string{}}
	rest := body[4:]
	for {
		name, after, ok := bytes.Cut(rest, []byte{0})
		if ok && len(name) == 0 && len(after) == 0 {
			return m, nil
		}
		value, more, ok2 := bytes.Cut(after, []byte{0})
		if !ok || !ok2 || len(name) == 0 {
			return nil, sqlerr.New(sqlerr.ProtocolViolation, "invalid startup packet layout: expected terminator as last byte")
		}
		if strings.HasPrefix(string(name), "_pq_.") {
			m.unknown = append(m.unknown, string(name))
		} else {
			m.params[string(name)] = string(value)
		}
		rest = more
	}
}

// reservedSlots is the number of connection slots beyond MaxConnections for privileged logins.
const reservedSlots = 3

// Reserver may be implemented by a Handler. Reserved reports whether a login may use a reserved connection slot.
type Reserver interface{ Reserved(user string) bool }

var errTooMany = sqlerr.New(sqlerr.TooManyConnections, "sorry, too many clients already").
	WithHint("Close idle connections. An agent with a low memory limit accepts fewer clients.")

// takeSlot takes a connection slot. It runs after authentication, so that anonymous clients cannot exhaust the slots.
func (c *conn) takeSlot() error {
	s, places := c.server, c.server.o.MaxConnections
	if r, ok := s.o.Handler.(Reserver); ok && r.Reserved(c.startup.User) {
		places += reservedSlots
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.live.Load() >= int64(places) {
		return errTooMany
	}
	s.live.Add(1)
	c.counted = true
	return nil
}

// full reports whether all slots, including the reserved ones, are in use.
func (s *Server) full() bool {
	places := s.o.MaxConnections
	if _, ok := s.o.Handler.(Reserver); ok {
		places += reservedSlots
	}
	return s.live.Load() >= int64(places)
}

// admit validates the startup message and rejects the client early if the server is full.
func (c *conn) admit(m *startupMessage) error {
	if m.minor > newestMinor || len(m.unknown) > 0 {
		// Send the full version number, as PostgreSQL does, and never one newer than requested; libpq requires both.
		c.out.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: protocol3 | min(m.minor, newestMinor),
			UnrecognizedOptions: m.unknown})
	}

	s := &c.startup
	s.User, s.Database = m.params["user"], cmp.Or(m.params["database"], m.params["user"])
	if s.User == "" {
		return sqlerr.New(sqlerr.InvalidAuthorization, "no PostgreSQL user name specified in startup packet")
	}
	switch strings.ToLower(m.params["replication"]) {
	case "", "false", "off", "no", "0":
	default:
		return sqlerr.New(sqlerr.FeatureNotSupported, "replication connections are not supported")
	}

	delete(m.params, RelaySetting)
	delete(m.params, "user")
	delete(m.params, "database")
	delete(m.params, "replication")
	if known := charset.Find(m.params["client_encoding"]); known != nil {
		s.Encoding, m.params["client_encoding"] = known.Name, "UTF8"
	}

	s.Params = m.params
	s.Remote = c.remote()
	if c.server.full() {
		return errTooMany
	}
	c.log = c.log.With("user", s.User, "database", s.Database, "remote", s.Remote)
	c.key = make([]byte, 4)
	if m.minor >= 2 {
		c.key = make([]byte, 32)
	}
	return nil
}
