package notice

import (
	"context"
	"errors"
	"sync"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/pace"
)

// triesInOrder is the number of attempts, a few minutes' worth, during which a notice blocks later ones for the same
// object.
const triesInOrder = 10

type receiver interface {
	take(ctx context.Context, m *message) error
}

// outlet is a receiver with its own retry schedule.
type outlet struct {
	name    string
	to      receiver
	wake    chan struct{} // signals a new notice
	backoff pace.Backoff
}

// Run delivers notices until ctx is canceled.
func (s *Sender) Run(ctx context.Context) error {
	var all sync.WaitGroup
	for _, o := range s.outlets {
		all.Go(func() { s.serve(ctx, o) })
	}
	all.Wait()
	return nil
}

// serve delivers one receiver's pending notices, with exponential backoff while all attempts fail. A new notice is
// tried immediately.
func (s *Sender) serve(ctx context.Context, o outlet) {
	failing := false
	attempt := func() (delivered, done bool) {
		arrived, left, err := s.round(ctx, o)
		switch {
		case err != nil && !failing:
			s.log.Warn("notices cannot be delivered yet", "receiver", o.name, "waiting", left, "error", err)
		case failing && arrived > 0:
			s.log.Info("notices are delivered again", "receiver", o.name, "waiting", left)
		}
		failing = err != nil
		return arrived > 0, left == 0
	}
	for ctx.Err() == nil {
		post.Retry(ctx, o.backoff, o.wake, attempt)
		select {
		case <-o.wake:
		case <-ctx.Done():
		}
	}
}

// round tries each pending notice once. It returns the numbers delivered and remaining, and the last error. Notices for
// one object are delivered in order, so that the last one received is current, but a notice that keeps failing blocks
// the others only briefly.
func (s *Sender) round(ctx context.Context, o outlet) (arrived, left int, failed error) {
	waiting := s.waiting(o.name)
	behind := map[[2]string]bool{}
	for _, k := range waiting {
		object := [2]string{k.Topic, k.Object}
		if behind[object] {
			continue
		}
		m, tries := s.begin(k, o.name)
		if m == nil {
			continue
		}

		err := o.to.take(ctx, m)
		if ctx.Err() != nil {
			break
		}
		s.tried(k, o.name, err)
		if err == nil {
			arrived++
			continue
		}
		failed = err
		behind[object] = tries < triesInOrder && !errors.Is(err, post.ErrRefused)
		if errors.Is(err, post.ErrBusy) {
			break
		}
	}
	return arrived, len(waiting) - arrived, failed
}

func (s *Sender) waiting(receiver string) (list []*storedNotice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.store.all {
		if d := k.to(receiver); d != nil && d.State == Waiting {
			list = append(list, k)
		}
	}
	return list
}

// begin counts an attempt and returns the message, or nil while the notice is rate-limited. The notice no longer
// changes afterward.
func (s *Sender) begin(k *storedNotice, receiver string) (m *message, tries int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store.rateLimited(k, time.Now()) {
		return nil, 0
	}
	d := k.to(receiver)
	d.Tries++
	return k.forChats(), d.Tries
}

func (s *Sender) tried(k *storedNotice, receiver string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := k.to(receiver)
	switch {
	case err == nil:
		d.State, d.Error = Sent, ""
	case time.Since(d.Since) >= s.retryLimit:
		d.State, d.Error = Dead, err.Error()
		s.log.Error("a notice could not be delivered", "notice", k.ID, "receiver", receiver, "tries", d.Tries, "error", err)
	default:
		d.Error = err.Error()
	}
	s.logWriteError(k, s.store.write(k))
}
