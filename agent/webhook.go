package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v5"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
)

// webhook tells a URL of the operator's of requests as they change, so that approvers need not look. Of several agents,
// the one that leads does. A chat that is restarted or wants fewer messages is told later, in the same order; what it
// refuses, or cannot be told for an hour, is dropped.
type webhook struct {
	url      string
	cluster  *cluster.Node
	log      *slog.Logger
	failed   *atomic.Int64
	pauses   backoff.BackOff
	patience time.Duration // with one change
}

// newWebhook follows the URL of the settings, which may be empty.
func newWebhook(a *Agent) webhook {
	return webhook{a.settings.Cluster.Webhook, a.cluster, a.log, &a.undelivered, post.Pauses(), time.Hour}
}

// run posts until ctx ends.
func (w webhook) run(ctx context.Context) error {
	if w.url == "" {
		return nil
	}
	for e := range w.cluster.Watch(ctx) {
		if w.cluster.Leader() != w.cluster.ID() {
			continue
		}
		if err := w.deliver(ctx, newNotice(e.Request, w.cluster.Missing(e.Request.ID))); err != nil && ctx.Err() == nil {
			w.failed.Add(1)
			w.log.Warn("the webhook was not told of a request", "request", e.Request.ID, "error", err)
		}
	}
	return nil
}

// requestNotice is what the URL gets. Statements, plans and reasons stay here: they can hold secrets.
type requestNotice struct {
	Text      string    `json:"text"` // for chats, which show it
	ID        uint64    `json:"request_id"`
	State     string    `json:"state"`
	Kind      string    `json:"kind"`
	Target    string    `json:"target"`
	Proposer  string    `json:"proposer"`
	Missing   string    `json:"missing,omitempty"` // accounts that have still to approve
	ExpiresAt time.Time `json:"expires_at"`
}

func newNotice(r state.Request, missing string) requestNotice {
	n := requestNotice{ID: r.ID, State: string(r.Phase), Kind: r.Title(), Target: r.Target.String(), Proposer: r.Proposer,
		Missing: missing, ExpiresAt: r.ExpiresAt.Time()}
	n.Text = fmt.Sprintf("Request %d (%s %s, by %s) is %s", n.ID, n.Kind, post.Code(n.Target), post.Code(n.Proposer), n.State)
	if missing != "" {
		n.Text += fmt.Sprintf(" and waits for %s until %s", post.Code(missing), n.ExpiresAt.Format("2006-01-02 15:04 MST"))
	}
	return n
}

// deliver tries again and again, with longer and longer pauses.
func (w webhook) deliver(ctx context.Context, n requestNotice) error {
	body, began := post.Line(n), time.Now()
	var err error
	post.Retry(ctx, w.pauses, nil, func() (delivered, done bool) {
		first := err == nil
		err = post.JSON(ctx, w.url, body, nil)
		done = err == nil || errors.Is(err, post.ErrRefused) || ctx.Err() != nil || time.Since(began) >= w.patience
		if first && !done {
			w.log.Warn("the webhook cannot be told of a request yet", "request", n.ID, "error", err)
		}
		return false, done
	})
	return err
}
