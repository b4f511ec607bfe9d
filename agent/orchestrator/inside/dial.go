package inside

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/sql/sqlerr"
)

// Client is a connection after startup. Start holds ParameterStatus and ReadyForQuery messages for the client.
type Client struct {
	Conn   net.Conn
	Start  []byte
	Cancel func()
}

// droppedParams are startup parameters that are not settings or that clients must not choose.
var droppedParams = []string{"user", "database", "replication", "password"}

// Dial connects a client as its role, which must not be Owner. Errors from the instance's server are passed through.
func (s *Server) Dial(ctx context.Context, database, role string, params map[string]string) (*Client, error) {
	if role == Owner || role == "" {
		return nil, sqlerr.New(sqlerr.InsufficientPrivilege, "role %q cannot be used on a predictive instance", role)
	}
	pgx, err := s.Config(role, database)
	if err != nil {
		return nil, err
	}
	cfg := &pgx.Config
	cfg.RuntimeParams = map[string]string{}
	for name, value := range params {
		if !slices.Contains(droppedParams, strings.ToLower(name)) && !strings.HasPrefix(name, "_pq_.") {
			cfg.RuntimeParams[name] = value
		}
	}
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, connectError(err)
	}
	h, err := conn.Hijack()
	if err != nil {
		return nil, err
	}
	pid, secret := h.PID, slices.Clone(h.SecretKey)
	return &Client{Conn: h.Conn, Start: start(h.ParameterStatuses, h.TxStatus),
		Cancel: func() { cancel(cfg, pid, secret) }}, nil
}

func connectError(err error) error {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return sqlerr.New(sqlerr.CannotConnectNow, "could not connect to the predictive instance")
	}
	out := sqlerr.New(e.Code, "%s", e.Message)
	out.Severity, out.Detail, out.Hint = e.Severity, e.Detail, e.Hint
	return out
}

func start(status map[string]string, tx byte) []byte {
	var out []byte
	for _, name := range slices.Sorted(maps.Keys(status)) {
		out = append(out, 'S')
		out = binary.BigEndian.AppendUint32(out, uint32(4+len(name)+1+len(status[name])+1))
		out = append(append(append(append(out, name...), 0), status[name]...), 0)
	}
	tx = cmp.Or(tx, 'I')
	return append(out, 'Z', 0, 0, 0, 5, tx)
}

// Notice encodes a notice for a client.
func Notice(text string) []byte {
	n := pgproto3.NoticeResponse{Severity: "NOTICE", SeverityUnlocalized: "NOTICE", Code: "00000", Message: text}
	out, _ := n.Encode(nil) // fails only above a gigabyte
	return out
}

func cancel(cfg *pgconn.Config, pid uint32, secret []byte) {
	ctx, stop := context.WithTimeout(context.Background(), 2*time.Second)
	defer stop()
	network, address := pgconn.NetworkAddress(cfg.Host, cfg.Port)
	c, err := cfg.DialFunc(ctx, network, address)
	if err != nil {
		return
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(2 * time.Second))
	if cfg.TLSConfig != nil {
		if _, err := c.Write([]byte{0, 0, 0, 8, 4, 210, 22, 47}); err != nil { // an SSLRequest
			return
		}
		if _, err := c.Read(make([]byte, 1)); err != nil {
			return
		}
		c = tls.Client(c, cfg.TLSConfig)
	}
	msg := binary.BigEndian.AppendUint32(nil, uint32(12+len(secret)))
	msg = binary.BigEndian.AppendUint32(msg, 80877102)
	msg = binary.BigEndian.AppendUint32(msg, pid)
	if _, err := c.Write(append(msg, secret...)); err == nil {
		_, _ = c.Read(make([]byte, 1)) // the server closes the connection when it is done
	}
}
