package notice

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"foreshadow/agent/governance/notice/post"
)

// triesInOrder is how often a notice is tried before later ones of the same object, which takes some minutes.
const triesInOrder = 10

// receiver takes a message or says why it does not.
type receiver interface {
	take(ctx context.Context, m *message) error
}

// outlet is a receiver with its own time: it waits for no other one.
type outlet struct {
	name   string
	to     receiver
	wake   chan struct{} // there is a new notice
	pauses backoff.BackOff
}

// Run delivers until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	var all sync.WaitGroup
	for _, o := range s.outlets {
		all.Go(func() { s.serve(ctx, o) })
	}
	all.Wait()
	return nil
}

// serve brings one receiver what waits for it, with longer and longer pauses while nothing arrives. A new notice is tried
// at once.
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
		post.Retry(ctx, o.pauses, o.wake, attempt)
		select {
		case <-o.wake:
		case <-ctx.Done():
		}
	}
}

// round tries each notice once, and says how many have arrived, how many are left and how the last try failed that did.
// What is said of one object arrives in its order, so that the last thing people read is true. A notice that is never
// taken does not keep others back for long.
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

func (s *Sender) waiting(receiver string) (list []*kept) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.store.all {
		if d := k.to(receiver); d != nil && d.State == Waiting {
			list = append(list, k)
		}
	}
	return list
}

// begin counts a try and gives what is sent, or nothing while the notice has to wait. From here on the notice stays as
// it is.
func (s *Sender) begin(k *kept, receiver string) (m *message, tries int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store.held(k, time.Now()) {
		return nil, 0
	}
	d := k.to(receiver)
	d.Tries++
	return k.forChats(), d.Tries
}

// tried notes what became of a try.
func (s *Sender) tried(k *kept, receiver string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := k.to(receiver)
	switch {
	case err == nil:
		d.State, d.Error = Sent, ""
	case time.Since(d.Since) >= s.patience:
		d.State, d.Error = Dead, err.Error()
		s.log.Error("a notice could not be delivered", "notice", k.ID, "receiver", receiver, "tries", d.Tries, "error", err)
	default:
		d.Error = err.Error()
	}
	s.written(k, s.store.write(k))
}
