package notice

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
)

const (
	day = 24 * time.Hour

	// duplicateWindow is how long duplicates of a notice are counted instead of sent.
	duplicateWindow = time.Hour

	// maxPerHour limits the notices sent per object and hour. Only the newest excess notice is sent, after a delay.
	maxPerHour = 10

	// maxReviveAge is the age up to which undelivered notices are retried at startup, in case the settings changed.
	maxReviveAge = 7 * day
)

type Sender struct {
	agent      string
	log        *slog.Logger
	outlets    []outlet
	retryLimit time.Duration // retry limit per delivery

	mu       sync.Mutex // guards the fields below
	store    *store
	watching []chan string
}

// New loads the stored notices. Call Run to deliver them.
func New(o Options) (*Sender, error) {
	s := &Sender{agent: o.Agent, log: o.Log, retryLimit: day}
	for _, kind := range []struct {
		name, to string
		open     func(Options) (receiver, error)
	}{{"webhook", o.Webhook, newWebhook}, {"command", o.Command, newCommand}, {"mail", o.Mail, newMail}} {
		if kind.to == "" {
			continue
		}
		to, err := kind.open(o)
		if err != nil {
			return nil, fmt.Errorf("notices.%s: %w", kind.name, err)
		}
		s.outlets = append(s.outlets, outlet{kind.name, to, make(chan struct{}, 1), post.Backoff})
	}

	var err error
	if s.store, err = openStore(o.Dir, o.Log); err != nil {
		return nil, err
	}
	s.revive(time.Now())
	if err := s.sendTest(o); err != nil {
		s.log.Warn("could not record the notice receivers", "error", err)
	}
	return s, nil
}

// sendTest sends a test notice when the receivers have changed.
func (s *Sender) sendTest(o Options) error {
	file := filepath.Join(o.Dir, "receivers")
	now := fmt.Sprintf("%x", sha256.Sum256(post.Line([]string{o.Webhook, o.SecretFile, o.Command, o.Mail})))
	if before, _ := os.ReadFile(file); len(s.outlets) == 0 || string(before) == now {
		return nil
	}
	s.Send(Notice{Topic: "notices", Object: o.Agent, Subject: "notices of agent " + o.Agent + " arrive here",
		Text: "This test notice is sent when a receiver is configured or changed.", Statement: "SELECT * FROM foreshadow.notices"})
	return durable.WriteFile(file, []byte(now), 0o600)
}

// revive retries recent dead notices, and gives up on those whose receiver is no longer configured.
func (s *Sender) revive(now time.Time) {
	for _, k := range s.store.all {
		for i := range k.Deliveries {
			d := &k.Deliveries[i]
			set := slices.ContainsFunc(s.outlets, func(o outlet) bool { return o.name == d.Receiver })
			switch {
			case d.State == Waiting && !set:
				d.State, d.Error = Dead, "the setting notices."+d.Receiver+" is empty"
			case d.State == Dead && set && now.Sub(k.At) < maxReviveAge:
				d.State = Waiting
			}
		}
	}
}

// Send stores a notice without waiting for delivery. A duplicate of the object's last notice within an hour is only
// counted.
func (s *Sender) Send(n Notice) {
	n.clean()
	s.mu.Lock()
	defer s.mu.Unlock()

	k := &storedNotice{message: message{Key: rand.Text(), Agent: s.agent, Times: 1, Notice: n}, Standalone: n.Standalone}
	last := s.store.last(n.Topic, n.Object)
	again := last != nil && last.Subject == n.Subject && last.Statement == n.Statement
	switch {
	case last == nil:
	case again && n.At.Sub(last.At).Abs() < duplicateWindow:
		last.Again++
		if last.Again&(last.Again-1) == 0 { // save only at powers of two
			s.logWriteError(last, s.store.write(last))
		}
		return
	case again:
		k.Times += last.Again
	case !last.tried() && s.store.rateLimited(last, n.At): // replace an unsent notice that is now outdated
		last.Source, last.Subject, last.Text, last.Statement, last.At = n.Source, n.Subject, n.Text, n.Statement, n.At
		last.Times, last.Again = last.Times+last.Again+1, 0
		s.logWriteError(last, s.store.write(last))
		s.publish(last.notifyPayload())
		return
	}

	for _, o := range s.outlets {
		k.Deliveries = append(k.Deliveries, delivery{Receiver: o.name, State: Waiting, Since: n.At})
	}
	if len(s.outlets) == 0 {
		k.Deliveries = []delivery{{Receiver: "listen", State: Sent, Since: n.At}}
	}
	s.logWriteError(k, s.store.add(k))
	s.publish(k.notifyPayload())
	for _, o := range s.outlets {
		pace.Wake(o.wake)
	}
}

// logWriteError logs a failure to store a notice. The notice is still sent, possibly again after a restart.
func (s *Sender) logWriteError(k *storedNotice, err error) {
	if err != nil {
		s.log.Error("could not store a notice", "notice", k.ID, "subject", k.Subject, "error", err)
	}
}

// List returns the stored deliveries, oldest first.
func (s *Sender) List() (list []Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.store.all {
		for _, d := range k.Deliveries {
			list = append(list, Delivery{k.Notice, k.ID, d.Receiver, d.State, d.Tries, d.Error})
		}
	}
	return list
}

// Dead returns the number of stored deliveries that were given up.
func (s *Sender) Dead() (n int) {
	for _, d := range s.List() {
		if d.State == Dead {
			n++
		}
	}
	return n
}

// Watch streams new notices as JSON of less than 8000 bytes until ctx is canceled. A slow reader loses the oldest ones.
func (s *Sender) Watch(ctx context.Context) <-chan string {
	c := make(chan string, 100)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watching = append(s.watching, c)
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.watching = slices.DeleteFunc(s.watching, func(x chan string) bool { return x == c })
		close(c)
	})
	return c
}

// publish drops the oldest text from a full channel. The caller must hold mu, so that the send cannot block.
func (s *Sender) publish(text string) {
	for _, c := range s.watching {
		if len(c) == cap(c) {
			select {
			case <-c:
			default:
			}
		}
		c <- text
	}
}
