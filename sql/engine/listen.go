package engine

import (
	"context"
	"encoding/json"
	"strings"
	"sync"

	"foreshadow/cluster/state"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// The LISTEN channels for request changes and notices. Only the agent may send on them.
const (
	requestChannel = "foreshadow_requests"
	noticeChannel  = "foreshadow_notices"
)

func reserved(channel string) bool { return channel == requestChannel || channel == noticeChannel }

// Notices delivers the notices of policies and successors.
type Notices interface {
	// Watch returns a channel of notices, as JSON, that is closed when ctx ends.
	Watch(ctx context.Context) <-chan string
}

// feeds returns, for each of the agent's channels that the login may listen to, the function that subscribes to it.
// Notices are restricted to account members, because failure reasons can contain row values.
func (l *listener) feeds() map[string]func() (stop func()) {
	out := map[string]func() func(){}
	if l.o.Governance != nil {
		payload := func(e state.Event) string { return requestPayload(e, l.mirror.member) }
		out[requestChannel] = func() func() { return follow(l, requestChannel, l.o.Governance.Watch, payload) }
	}
	if l.o.Notices != nil && l.mirror.member {
		out[noticeChannel] = func() func() { return follow(l, noticeChannel, l.o.Notices.Watch, strings.Clone) }
	}
	return out
}

// requestPayload returns the JSON payload for a request change, redacted for non-members.
func requestPayload(e state.Event, member bool) string {
	r := e.Request
	if !member {
		r = redacted(r)
	}
	payload, _ := json.Marshal(struct { // cannot fail for strings and numbers
		ID     uint64 `json:"id"`
		State  string `json:"state"`
		Kind   string `json:"kind"`
		Target string `json:"target"`
		Missed bool   `json:"missed,omitempty"`
	}{r.ID, string(r.Phase), r.Title(), r.Target.String(), e.Missed})
	return string(payload)
}

// maxPendingNotifications limits the notifications queued for a client that stays in a transaction.
const maxPendingNotifications = 1000

// listener subscribes one session to the agent's channels. The mirror executes LISTEN and UNLISTEN, and so provides
// their transactional behavior.
type listener struct {
	mirror  *backend
	o       *Options
	stops   map[string]func() // by subscribed channel
	touched bool              // LISTEN or UNLISTEN has run since the last sync

	mu      sync.Mutex // guards the fields below
	pending []session.Notification
	notify  func()
}

func (l *listener) OnNotify(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.notify = f
}

// Notifications drops notifications on reserved channels that did not come from the agent.
func (l *listener) Notifications() []session.Notification {
	l.mu.Lock()
	out := l.pending
	l.pending = nil
	l.mu.Unlock()
	for _, n := range l.mirror.Notifications() {
		if !reserved(n.Channel) {
			out = append(out, n)
		}
	}
	return out
}

// check rejects NOTIFY on reserved channels and LISTEN to notices by non-members. It also records that the list of
// channels may change.
func (l *listener) check(q *rewrite.Query) error {
	if channel := q.Notified(); reserved(channel) {
		return sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for channel \"%s\"", channel).
			WithDetail("Only the agent sends notifications there.")
	}
	if q.Listened() == noticeChannel && !l.mirror.member {
		return sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for channel \"%s\"", noticeChannel).
			WithDetail("Only members of the two accounts receive notices.")
	}
	l.touched = l.touched || q.Listens()
	return nil
}

// sync updates the subscriptions after LISTEN or UNLISTEN has committed.
func (l *listener) sync(ctx context.Context) error {
	if !l.touched || l.mirror.TxStatus() != 'I' || len(l.feeds()) == 0 {
		return nil
	}
	l.touched = false
	found, err := l.mirror.Query(ctx, "SELECT c FROM pg_catalog.pg_listening_channels() c")
	if err != nil {
		return err
	}
	listened := nameSet(found)
	for channel, subscribe := range l.feeds() {
		stop := l.stops[channel]
		switch {
		case !listened[channel] && stop != nil:
			stop()
			delete(l.stops, channel)
		case listened[channel] && stop == nil:
			l.stops[channel] = subscribe()
		}
	}
	return l.mirror.Sync(ctx)
}

// follow queues the events of watch as notifications until stop is called.
func follow[T any](
	l *listener, channel string, watch func(context.Context) <-chan T, payload func(T) string,
) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	events := watch(ctx)
	var following sync.WaitGroup
	following.Go(func() {
		for e := range events {
			l.enqueue(session.Notification{Channel: channel, Payload: payload(e)})
		}
	})
	return func() { cancel(); following.Wait() }
}

func (l *listener) close() {
	for _, stop := range l.stops {
		stop()
	}
	clear(l.stops)
}

func (l *listener) enqueue(n session.Notification) {
	l.mu.Lock()
	if len(l.pending) < maxPendingNotifications {
		l.pending = append(l.pending, n)
	}
	notify := l.notify
	l.mu.Unlock()
	if notify != nil {
		notify()
	}
}
