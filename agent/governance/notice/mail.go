package notice

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/textproto"
	"os"
	"os/exec"
	"os/user"
	"strings"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/kernel"
	"foreshadow/sql/quote"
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
	host, _ := os.Hostname()
	s := sendmail{to: list, host: cmp.Or(host, "localhost"), log: o.Log}
	if kernel.NoNewPrivileges() {
		s.server = "127.0.0.1:25"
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
	var b bytes.Buffer
	what := post.Visible(m.Subject + m.repeated())
	for _, h := range [][2]string{
		{"To", quote.Join(s.to, ",\n ", (*mail.Address).String)}, {"Subject", encode("[foreshadow " + m.Agent + "] " + what)},
		{"Date", m.At.Format(time.RFC1123Z)}, {"Message-ID", "<" + m.Key + "@" + s.host + ">"},
		{"Auto-Submitted", "auto-generated"}, {"MIME-Version", "1.0"},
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

// submit sends a mail to the local SMTP server. The sender is the process's user at the host name in the server's
// greeting, which net/smtp does not expose. A rejected recipient does not prevent delivery to the others.
func submit(ctx context.Context, conn net.Conn, to []*mail.Address, text []byte) (refused, err error) {
	stop := conn.SetDeadline
	if err := stop(time.Now().Add(commandTimeout)); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = stop(time.Unix(1, 0)) })()

	c := textproto.NewConn(conn)
	_, greeting, err := c.ReadResponse(220)
	if err != nil {
		return nil, err
	}
	host, _, _ := strings.Cut(greeting, " ")
	from := mail.Address{Address: "foreshadow@" + host}
	if u, err := user.Current(); err == nil {
		from.Address = u.Username + "@" + host
	}

	say := func(expected int, line string) error {
		if err := c.PrintfLine("%s", line); err != nil {
			return err
		}
		_, _, err := c.ReadResponse(expected)
		return err
	}

	if err = say(250, "EHLO localhost"); err == nil {
		err = say(250, "MAIL FROM:"+from.String())
	}
	if err != nil {
		return nil, err
	}

	for _, a := range to {
		if no := say(25, "RCPT TO:"+(&mail.Address{Address: a.Address}).String()); no != nil {
			refused = errors.Join(refused, fmt.Errorf("%s: %w", a.Address, no))
		}
	}
	if err := say(354, "DATA"); err != nil {
		if refused != nil { // no recipient was accepted
			return nil, refused
		}
		return nil, err
	}

	w := c.DotWriter()
	fmt.Fprintf(w, "From: %s\n%s", &from, text)
	if err := w.Close(); err != nil {
		return nil, err
	}
	if _, _, err = c.ReadResponse(250); err == nil {
		_ = c.PrintfLine("QUIT") // the mail is accepted, whatever the reply
	}
	return refused, err
}
