package notice

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"foreshadow/agent/governance/notice/post"
)

// sendmail hands mail to the host's mail system, which retries delivery. Postfix, Exim, OpenSMTPD, msmtp and sendmail
// all provide a sendmail program with these options. Most need elevated privileges, which the systemd unit forbids; in
// that case mail goes to the local SMTP server, if there is one.
type sendmail struct {
	program string // "" searches the usual locations
	server  string // SMTP address, or ""
	to      []*mail.Address
	host    string
	log     *slog.Logger
}

func newMail(o Options) (receiver, error) {
	list, err := mail.ParseAddressList(o.Mail)
	if err != nil {
		return nil, err
	}
	s := sendmail{to: list, log: o.Log}
	if bound, err := unix.PrctlRetInt(unix.PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0); err == nil && bound == 1 {
		s.server = "127.0.0.1:25"
	}
	if s.host, err = os.Hostname(); err != nil || s.host == "" {
		s.host = "localhost"
	}
	return s, nil
}

func (s sendmail) take(ctx context.Context, m *message) error {
	if s.server != "" {
		if conn, err := (&net.Dialer{Timeout: commandTimeout}).DialContext(ctx, "tcp", s.server); err == nil {
			defer conn.Close()
			refused, err := submit(ctx, conn, s.to, s.write(m))
			if err == nil && refused != nil {
				s.log.Warn("the mail server refuses addresses of notices.mail", "error", refused)
			}
			return err
		}
	}
	program := s.program
	for _, place := range []string{"sendmail", "/usr/sbin/sendmail", "/usr/lib/sendmail"} {
		if program == "" {
			program, _ = exec.LookPath(place)
		}
	}
	if program == "" {
		return errors.New("this host has no sendmail program")
	}
	return run(ctx, exec.Command(program, "-t", "-i"), s.write(m), commandTimeout)
}

// write formats a mail with LF line endings. The mail system converts them to CRLF.
func (s sendmail) write(m *message) []byte {
	var to []string
	for _, a := range s.to {
		to = append(to, a.String())
	}
	var b bytes.Buffer
	what := post.Visible(m.Subject + m.repeated())
	for _, h := range [][2]string{
		{"To", strings.Join(to, ",\n ")}, {"Subject", encode("[foreshadow " + m.Agent + "] " + what)}, {"Date", m.At.Format(time.RFC1123Z)},
		{"Message-ID", "<" + m.Key + "@" + s.host + ">"}, {"Auto-Submitted", "auto-generated"}, {"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"}, {"Content-Transfer-Encoding", "quoted-printable"},
	} {
		fmt.Fprintf(&b, "%s: %s\n", h[0], h[1])
	}
	b.WriteByte('\n')
	var body bytes.Buffer
	q := quotedprintable.NewWriter(&body)
	fmt.Fprintf(q, "%s\n%s, agent %s\n", what, m.when(), m.Agent)
	for _, text := range []string{m.Text, m.Statement} {
		if text != "" {
			fmt.Fprintf(q, "\n%s\n", post.Visible(text))
		}
	}
	_ = q.Close() // writes to a buffer cannot fail
	b.Write(bytes.ReplaceAll(body.Bytes(), []byte("\r\n"), []byte("\n")))
	return b.Bytes()
}

// encode encodes and folds a header value. It breaks up "=?" so that user text is never decoded as an encoded word.
func encode(text string) string {
	coded := mime.QEncoding.Encode("utf-8", strings.ReplaceAll(text, "=?", "= ?"))
	return strings.ReplaceAll(coded, "?= =?", "?=\n =?")
}
