package governance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
)

// Webhook posts request changes to a configured URL, so that approvers need not poll. Only the leader posts. Failed
// posts are retried in order. A post that is rejected, or still fails after an hour, is dropped.
type Webhook struct {
	url        string
	cluster    *cluster.Node
	log        *slog.Logger
	failed     atomic.Int64
	backoff    pace.Backoff
	retryLimit time.Duration // retry limit per change
}

// NewWebhook returns a Webhook. If url is empty, it posts nothing.
func NewWebhook(url string, node *cluster.Node, log *slog.Logger) *Webhook {
	return &Webhook{url: url, cluster: node, log: log, backoff: post.Backoff, retryLimit: time.Hour}
}

// Failures counts the changes that could not be delivered.
func (w *Webhook) Failures() int64 { return w.failed.Load() }

func (w *Webhook) Run(ctx context.Context) error {
	if w.url == "" {
		return nil
	}
	for e := range w.cluster.Local.Watch(ctx) {
		if w.cluster.Leader() != w.cluster.Local.ID() {
			continue
		}
		if err := w.deliver(ctx, newNotice(e.Request, w.cluster.Local.Missing(e.Request.ID))); err != nil && ctx.Err() == nil {
			w.failed.Add(1)
			w.log.Warn("could not deliver a request change to the webhook", "request", e.Request.ID, "error", err)
		}
	}
	return nil
}

// requestNotice is the webhook payload. It omits statements, plans and reasons, which can contain secrets.
type requestNotice struct {
	Text      string    `json:"text"` // displayed by chat services
	ID        uint64    `json:"request_id"`
	State     string    `json:"state"`
	Kind      string    `json:"kind"`
	Target    string    `json:"target"`
	Proposer  string    `json:"proposer"`
	Missing   string    `json:"missing,omitempty"` // accounts that have not approved yet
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

// deliver posts a notice, retrying with exponential backoff.
func (w *Webhook) deliver(ctx context.Context, n requestNotice) error {
	body, began := post.Line(n), time.Now()
	var err error
	post.Retry(ctx, w.backoff, nil, func() (delivered, done bool) {
		first := err == nil
		err = post.JSON(ctx, w.url, body, nil)
		done = err == nil || errors.Is(err, post.ErrRefused) || ctx.Err() != nil || time.Since(began) >= w.retryLimit
		if first && !done {
			w.log.Warn("could not post to the webhook; retrying", "request", n.ID, "error", err)
		}
		return false, done
	})
	return err
}
