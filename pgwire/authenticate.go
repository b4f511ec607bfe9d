package pgwire

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/auth"
	"foreshadow/sql/sqlerr"
)

// maxDelay is the time added to StartupTimeout for throttling delays.
const maxDelay = 10 * time.Second

// AuthFailureObserver may be implemented by a Handler. Refused is called for each failed authentication.
type AuthFailureObserver interface {
	Refused(user, remote string)
}

// authenticate runs a SCRAM exchange. A wrong password and an unknown user produce identical messages.
func (c *conn) authenticate(ctx context.Context) error {
	user, source := c.startup.User, auth.Source(c.startup.Remote)
	a := attempt{c.server, c.log, user, c.startup.Remote, source}
	if waited, err := a.slowDown(ctx); err != nil {
		return err
	} else if waited {
		c.setReadDeadline(time.Now().Add(c.server.o.StartupTimeout))
	}

	verifier, err := c.server.verifier(ctx, c.log, user)
	if err != nil {
		return err
	}
	switch name, alone := c.server.certificate(user); {
	case name == "":
	case !slices.Contains(c.names, name):
		c.log.Warn("the client has no certificate of the login's name", "certificate", name)
		verifier = "" // the failure then looks like a wrong password
	case alone:
		c.out.send(&pgproto3.AuthenticationOk{})
		return nil
	}

	err = c.exchange(user, verifier)
	switch {
	case err == nil:
		c.server.throttle.Succeeded(source, user)
	case errors.Is(err, auth.ErrPassword):
		return a.failed(verifier)
	case errors.Is(err, auth.ErrProtocol):
		c.log.Warn("malformed authentication", "error", err)
		return sqlerr.New(sqlerr.ProtocolViolation, "%s", err.Error())
	}
	return err
}

func (c *conn) exchange(user, verifier string) error {
	c.out.send(&pgproto3.AuthenticationSASL{AuthMechanisms: auth.Mechanisms(c.binding)})
	body, err := c.saslBody()
	if err != nil {
		return err
	}

	mechanism, data, ok := bytes.Cut(body, []byte{0})
	if !ok || len(data) < 4 || int(int32(binary.BigEndian.Uint32(data))) != len(data)-4 {
		return malformed("SASLInitialResponse")
	}
	x, err := c.server.auth.Start(string(mechanism), user, verifier, c.binding)
	if err != nil {
		return err
	}

	first, err := x.First(data[4:])
	if err != nil {
		return err
	}
	c.out.send(&pgproto3.AuthenticationSASLContinue{Data: first})
	if data, err = c.saslBody(); err != nil {
		return err
	}

	final, err := x.Final(data)
	if err != nil {
		return err
	}
	c.startup.ChannelBound = x.Bound()
	c.out.send(&pgproto3.AuthenticationSASLFinal{Data: final})
	c.out.send(&pgproto3.AuthenticationOk{})
	return nil
}

// saslBody flushes the output and reads the body of the client's response.
func (c *conn) saslBody() ([]byte, error) {
	if err := c.out.flush(); err != nil {
		return nil, err
	}
	kind, body, err := c.in.next(maxBeforeAuth)
	if err != nil {
		return nil, err
	}
	if kind == 'X' {
		return nil, errDone
	}
	if kind != 'p' {
		return nil, sqlerr.New(sqlerr.ProtocolViolation, "expected SASL response, got message type %d", kind)
	}
	return body, nil
}
