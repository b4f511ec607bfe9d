package notice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/textproto"
	"os/user"
	"strings"
	"time"
)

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
	if err := say(354, "DATA"); err != nil { // no recipient was accepted
		return nil, cmp.Or(refused, err)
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
