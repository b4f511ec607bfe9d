package audit

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// The priority of a message is its facility, authpriv, and its severity.
const (
	facility        = 10 << 3
	severityWarning = 4
	severityNotice  = 5
)

// syslogPatience is how long a server may take for some messages.
const syslogPatience = 10 * time.Second

// mostDoubts is how often a server that has closed connections may leave one open until it is taken for one that never does.
const mostDoubts = 30

// syslog sends messages to a server as RFC 5424 has them, with their length before each (RFC 6587), or to the host's
// own socket in the older form that is understood there.
type syslog struct {
	network, address string
	tls              *tls.Config // nil for none
	host             string
	doubts           *atomic.Int32 // how often the server may still leave a connection open before it is believed
}

func newSyslog(to string) (receiver, error) {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "-"
	}
	s := syslog{network: "unixgram", address: to, host: host, doubts: &atomic.Int32{}}
	if strings.HasPrefix(to, "/") {
		return s, nil
	}
	u, err := url.Parse(to)
	if err != nil || u.Port() == "" || u.Scheme != "tcp" && u.Scheme != "tls" {
		return nil, fmt.Errorf("%q is neither a socket such as /dev/log nor tcp://HOST:PORT nor tls://HOST:PORT", to)
	}
	s.network, s.address = "tcp", u.Host
	if u.Scheme == "tls" {
		s.tls = &tls.Config{ServerName: u.Hostname(), MinVersion: tls.VersionTLS12}
	}
	return s, nil
}

// take has a connection of its own for some messages: one that is kept would first have to be found broken, and what was
// written into it before would be lost.
func (s syslog) take(ctx context.Context, records []record) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, syslogPatience)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, s.network, s.address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	stop := conn.SetDeadline
	defer context.AfterFunc(ctx, func() { _ = stop(time.Unix(1, 0)) })()
	if s.network == "unixgram" {
		for i, r := range records {
			if _, err := conn.Write(r.local()); err != nil {
				return i, err
			}
		}
		return len(records), nil
	}
	if s.tls != nil {
		conn = tls.Client(conn, s.tls)
	}
	var text []byte
	for _, r := range records {
		m := r.message(s.host)
		text = append(fmt.Appendf(text, "%d ", len(m)), m...)
	}
	if _, err = conn.Write(text); err == nil {
		err = s.finish(ctx, conn)
	}
	if err != nil {
		return 0, err
	}
	return len(records), nil
}

// finish tells the server that this was all and waits until it closes the connection too, having read it: syslog has no
// other answer. A server that leaves it open is believed, but for some minutes after it has closed one: it may not read.
func (s syslog) finish(ctx context.Context, conn net.Conn) error {
	if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, conn)
	if errors.Is(err, os.ErrDeadlineExceeded) && errors.Is(ctx.Err(), context.DeadlineExceeded) && s.doubts.Add(-1) < 0 {
		s.doubts.Store(0)
		return nil
	}
	if err == nil {
		s.doubts.Store(mostDoubts)
	}
	return err
}

func (r record) priority() int {
	if r.refused {
		return facility | severityWarning
	}
	return facility | severityNotice
}

func (r record) message(host string) []byte {
	return fmt.Appendf(nil, "<%d>1 %s %s foreshadow %d audit - %s", r.priority(),
		r.at.UTC().Format("2006-01-02T15:04:05.000Z"), host, os.Getpid(), r.text)
}

func (r record) local() []byte {
	return fmt.Appendf(nil, "<%d>%s foreshadow[%d]: %s", r.priority(), r.at.Local().Format(time.Stamp), os.Getpid(), r.text)
}
