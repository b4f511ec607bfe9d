// Package post sends JSON to URLs that the operator has named, which may be chats: changes of requests, the audit trail
// and notices all go through it. JSON makes one attempt, and Retry repeats the attempts of any delivery.
package post

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// patience is how long a server may take to answer.
const patience = 10 * time.Second

// What a server may say: that it would refuse the same body again, and that it wants fewer messages.
var (
	ErrRefused = errors.New("it refuses the message")
	ErrBusy    = errors.New("it wants fewer messages")
)

// Check finds a setting that is no URL. It can hold a token, so that no error may show it.
func Check(to string) error {
	if u, err := url.Parse(to); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("it is not a URL of http or https")
	}
	return nil
}

// JSON posts a body, and follows no redirect: the operator named one URL. No error shows it.
func JSON(ctx context.Context, to string, body []byte, header http.Header) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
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
	if hidden := (*url.Error)(nil); errors.As(err, &hidden) {
		return hidden.Err
	} else if err != nil {
		return err
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(answer.Body, 1<<16)) // so that the connection can be used again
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

// Pauses are those between tries: they double from a second to a minute.
func Pauses() *backoff.ExponentialBackOff {
	return &backoff.ExponentialBackOff{InitialInterval: time.Second, Multiplier: 2, RandomizationFactor: 0.1,
		MaxInterval: time.Minute}
}

// Retry calls attempt until it reports that nothing is left to deliver, or until ctx ends. The pauses between attempts
// grow, and start over when an attempt has delivered something. A signal on wake, which may be nil, causes an
// additional attempt that does not lengthen the pause.
func Retry(ctx context.Context, pauses backoff.BackOff, wake <-chan struct{}, attempt func() (delivered, done bool)) {
	pauses.Reset()
	var next <-chan time.Time
	for ctx.Err() == nil {
		delivered, done := attempt()
		if done {
			return
		}
		if delivered {
			pauses.Reset()
		}
		if delivered || next == nil {
			next = time.After(pauses.NextBackOff())
		}
		select {
		case <-next:
			next = nil
		case <-wake:
		case <-ctx.Done():
		}
	}
}
