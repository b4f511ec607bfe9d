// Package remote serves a host.Host over mutual TLS, and is the client of that service. A method call is an HTTP request
// with its arguments as a JSON array, and a SQL connection is a tunnel to the server's socket. routes.go lists the
// routes, and testdata/messages.txt has the messages of each.
package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/sql/sqlerr"
)

// Dialer opens an authenticated connection to a host.
type Dialer func(ctx context.Context) (net.Conn, error)

// client implements host.Host, and host.Control if it has a server.
type client struct {
	dial      Dialer
	transport *http.Transport
	server    string
	step      host.StepFunc // set only in the copy that makes a call with steps
}

// quickTimeout limits the calls that do no work, so that a lost host is noticed.
const quickTimeout = 10 * time.Second

// NewHost returns the host that dial reaches, without contacting it.
func NewHost(dial Dialer) host.Host {
	return client{dial: dial, transport: &http.Transport{MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }}}
}

// reply is a line of a response. The last line is the only one without Step.
type reply struct {
	Step   *[2]string      `json:"step,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	Error  *sqlerr.Error   `json:"error,omitempty"`
}

func (c client) url(method string) string {
	return "http://" + inside.ServerName + "/" + method + "?server=" + url.QueryEscape(c.server)
}

// exchange calls a method, and returns the last line of the response.
func (c client) exchange(ctx context.Context, method string, args []any) (reply, error) {
	body, err := json.Marshal(args)
	if err != nil {
		return reply{}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url(method), bytes.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()

	for lines := json.NewDecoder(response.Body); ; {
		var line reply
		if err := lines.Decode(&line); err != nil || line.Step == nil {
			return line, err
		}
		if c.step != nil {
			c.step(line.Step[0], line.Step[1])
		}
	}
}

func call[T any](ctx context.Context, c client, method string, args ...any) (T, error) {
	var result T
	last, err := c.exchange(ctx, method, args)
	switch {
	case err != nil && ctx.Err() != nil:
		err = context.Cause(ctx)
	case errors.As(err, new(*sqlerr.Error)): // the Dialer knows the reason
	case err != nil:
		err = host.ErrUnreachable.WithDetail("%s", err.Error())
	case last.Error != nil && last.Error.Code == sqlerr.Internal: // so that callers can add context
		err = errors.New(last.Error.Message)
	case last.Error != nil:
		err = last.Error
	case last.Result != nil:
		err = json.Unmarshal(last.Result, &result)
	}
	return result, err
}

func callQuickly[T any](ctx context.Context, c client, method string, args ...any) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, quickTimeout, host.ErrUnreachable)
	defer cancel()
	return call[T](ctx, c, method, args...)
}

func (c client) run(ctx context.Context, method string, args ...any) error {
	_, err := call[any](ctx, c, method, args...)
	return err
}

// ConnConfig returns settings with which pgx connects through dial.
func ConnConfig(role, database string, dial Dialer) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig("host=" + inside.ServerName + " sslmode=disable")
	if err != nil {
		return nil, err
	}
	config.User, config.Database, config.Password = role, database, ""
	config.LookupFunc = func(_ context.Context, name string) ([]string, error) { return []string{name}, nil }
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	return config, nil
}

// openTunnel connects to the server's socket.
func (c client) openTunnel(ctx context.Context) (net.Conn, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url("socket"), nil)
	if err != nil {
		return nil, err
	}
	conn, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	answer := make([]byte, len(tunnelOpened))
	if err = request.Write(conn); err == nil {
		_, err = io.ReadFull(conn, answer)
	}
	if err == nil && string(answer) != tunnelOpened {
		err = fmt.Errorf("server %q is not running", c.server)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}
