package audit

import (
	"cmp"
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

// A message's priority combines the facility (authpriv) and the severity.
const (
	facility        = 10 << 3
	severityWarning = 4
	severityNotice  = 5
)

// syslogTimeout is the timeout for one batch.
const syslogTimeout = 10 * time.Second

// maxCloseTimeouts is the number of batches that time out before a server that used to close connections is assumed to leave
// them open.
const maxCloseTimeouts = 30

// syslog sends RFC 5424 messages with length prefixes (RFC 6587) to a server, or messages in the traditional format to
// a local socket.
type syslog struct {
	network, address string
	tls              *tls.Config // nil for plain TCP
	host             string
	timeoutsLeft     *atomic.Int32 // timeouts left before an open connection counts as success
}

func newSyslog(to string) (receiver, error) {
	host, _ := os.Hostname()
	s := syslog{network: "unixgram", address: to, host: cmp.Or(host, "-"), timeoutsLeft: &atomic.Int32{}}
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

// take opens a new connection for each batch. Data written to a reused connection would be lost if the connection
// turned out to be broken.
func (s syslog) take(ctx context.Context, records []record) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, syslogTimeout)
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

// finish half-closes the connection and waits for the server to close it, which is syslog's only acknowledgment. A
// server that never closes is assumed to have read the data. If it closed a connection recently, a timeout is an error
// instead, because the server may have stopped reading.
func (s syslog) finish(ctx context.Context, conn net.Conn) error {
	if err := conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, conn)
	if errors.Is(err, os.ErrDeadlineExceeded) && errors.Is(ctx.Err(), context.DeadlineExceeded) && s.timeoutsLeft.Add(-1) < 0 {
		s.timeoutsLeft.Store(0)
		return nil
	}
	if err == nil {
		s.timeoutsLeft.Store(maxCloseTimeouts)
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
