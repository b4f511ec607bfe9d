// Package post sends JSON to operator-configured URLs, which may be chat services. It serves request changes, the audit
// log and notices. JSON makes one attempt, and Retry repeats the attempts of any delivery.
package post

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"

	"foreshadow/cluster/pace"
)

const timeout = 10 * time.Second

// ErrRefused means that a retry of the same body would fail too. ErrBusy means that the server is rate-limiting.
var (
	ErrRefused = errors.New("the server refused the message")
	ErrBusy    = errors.New("the server is rate-limiting messages")
)

// Check validates a URL. The error omits the URL, which can contain a token.
func Check(to string) error {
	if u, err := url.Parse(to); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("not an http or https URL")
	}
	return nil
}

// JSON posts a body without following redirects. Errors omit the URL.
func JSON(ctx context.Context, to string, body []byte, header http.Header) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return errors.New("the setting is not a URL")
	}
	if header != nil {
		r.Header = header
	}

	r.Header.Set("Content-Type", "application/json")
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Do(r)
	if hidden, ok := errors.AsType[*url.Error](err); ok {
		return hidden.Err
	} else if err != nil {
		return err
	}
	defer answer.Body.Close()

	_, _ = io.Copy(io.Discard, io.LimitReader(answer.Body, 1<<16)) // allow connection reuse
	switch code := answer.StatusCode; {
	case code < 300:
		return nil
	case code == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %s", ErrBusy, answer.Status)
	case code >= 500 || code == http.StatusRequestTimeout:
		return fmt.Errorf("it answered %s", answer.Status)
	default:
		return fmt.Errorf("%w: %s", ErrRefused, answer.Status)
	}
}

// Backoff is the schedule for retrying deliveries.
var Backoff = pace.Backoff{First: time.Second, Max: time.Minute, Jitter: 0.1}

// Retry calls attempt until it reports that nothing is left to deliver, or until ctx ends. The pauses between attempts
// grow, and start over when an attempt has delivered something. A signal on wake, which may be nil, causes an
// additional attempt that does not lengthen the pause.
func Retry(ctx context.Context, backoff pace.Backoff, wake <-chan struct{}, attempt func() (delivered, done bool)) {
	failures := 0
	var next <-chan time.Time
	for ctx.Err() == nil {
		delivered, done := attempt()
		if done {
			return
		}
		if delivered {
			failures = 0
		}
		if delivered || next == nil {
			failures++
			next = time.After(backoff.Pause(failures))
		}
		select {
		case <-next:
			next = nil
		case <-wake:
		case <-ctx.Done():
		}
	}
}

// Line encodes v as JSON with all nonprintable characters escaped, so that user text cannot control a terminal, reverse
// the text direction or imitate a space.
func Line(v any) []byte {
	plain, err := json.Marshal(v)
	if err != nil {
		panic(err) // callers pass only strings, numbers and times
	}
	out := make([]byte, 0, len(plain))
	for _, r := range string(plain) {
		switch high, low := utf16.EncodeRune(r); {
		case unicode.IsPrint(r):
			out = append(out, string(r)...)
		case high == unicode.ReplacementChar:
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = fmt.Appendf(out, `\u%04x\u%04x`, high, low)
		}
	}
	return out
}

// Code formats text as inline code, where chat services do not expand links or mentions.
func Code(text string) string { return "`" + inCode.Replace(Visible(text)) + "`" }

// Block formats multiline text as a code block.
func Block(text string) string { return "```\n" + inBlock.Replace(Visible(text)) + "\n```" }

// Visible replaces characters that could disguise text, such as bidirectional overrides.
func Visible(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsPrint(r) || r == '\n':
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return unicode.ReplacementChar
	}, text)
}

// A backtick becomes a similar character that has no meaning in Markdown or SQL. Slack interprets &, < and > even in
// code.
var (
	signs   = []string{"`", "ˋ", "&", "&amp;", "<", "&lt;", ">", "&gt;"}
	inBlock = strings.NewReplacer(signs...)
	inCode  = strings.NewReplacer(append(signs, "\n", " ")...)
)
