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

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/notice/post"
)

const (
	day = 24 * time.Hour

	// quiet is how long a notice is counted and not told when it comes again.
	quiet = time.Hour

	// mostAnHour is how many notices of one object are told in that time. Of what comes then only the last is, later.
	mostAnHour = 10

	// revived is how old a dead notice may be to be tried once more when the agent starts, maybe with other settings.
	revived = 7 * day
)

// Sender keeps notices and brings them to their receivers.
type Sender struct {
	agent    string
	log      *slog.Logger
	outlets  []outlet
	patience time.Duration // with one delivery

	mu       sync.Mutex // guards what follows
	store    *store
	watching []chan string
}

// New reads the notices that are kept. Run sends.
func New(o Options) (*Sender, error) {
	s := &Sender{agent: o.Agent, log: o.Log, patience: day}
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
		s.outlets = append(s.outlets, outlet{kind.name, to, make(chan struct{}, 1), post.Pauses()})
	}
	var err error
	if s.store, err = openStore(o.Dir, o.Log); err != nil {
		return nil, err
	}
	s.revive(time.Now())
	if err := s.greet(o); err != nil {
		s.log.Warn("it could not be written down which receivers notices have", "error", err)
	}
	return s, nil
}

// greet sends a notice when receivers were set or changed, so that who did it sees whether notices arrive.
func (s *Sender) greet(o Options) error {
	file := filepath.Join(o.Dir, "receivers")
	now := fmt.Sprintf("%x", sha256.Sum256(post.Line([]string{o.Webhook, o.SecretFile, o.Command, o.Mail})))
	if before, _ := os.ReadFile(file); len(s.outlets) == 0 || string(before) == now {
		return nil
	}
	s.Send(Notice{Topic: "notices", Object: o.Agent, Subject: "notices of agent " + o.Agent + " arrive here",
		Text: "This one comes when a receiver was set or changed.", Statement: "SELECT * FROM foreshadow.notices"})
	return evidence.Write(file, []byte(now))
}

// revive has dead notices tried once more, and gives up those whose receiver is not set any more.
func (s *Sender) revive(now time.Time) {
	for _, k := range s.store.all {
		for i := range k.Deliveries {
			d := &k.Deliveries[i]
			set := slices.ContainsFunc(s.outlets, func(o outlet) bool { return o.name == d.Receiver })
			switch {
			case d.State == Waiting && !set:
				d.State, d.Error = Dead, "the setting notices."+d.Receiver+" is empty"
			case d.State == Dead && set && now.Sub(k.At) < revived:
				d.State = Waiting
			}
		}
	}
}

// Send keeps a notice and waits for no receiver. What was last said of the object, within an hour, is only counted.
func (s *Sender) Send(n Notice) {
	n.clean()
	s.mu.Lock()
	defer s.mu.Unlock()
	k := &kept{message: message{Key: rand.Text(), Agent: s.agent, Times: 1, Notice: n}, Stands: n.Stands}
	last := s.store.last(n.Topic, n.Object)
	again := last != nil && last.Subject == n.Subject && last.Statement == n.Statement
	switch {
	case last == nil:
	case again && n.At.Sub(last.At).Abs() < quiet:
		if last.Again++; last.Again&(last.Again-1) == 0 { // often enough for a count
			s.written(last, s.store.write(last))
		}
		return
	case again:
		k.Times += last.Again
	case !last.tried() && s.store.held(last, n.At): // nobody has heard of it, and now it is no longer true
		last.Source, last.Subject, last.Text, last.Statement, last.At = n.Source, n.Subject, n.Text, n.Statement, n.At
		last.Times, last.Again = last.Times+last.Again+1, 0
		s.written(last, s.store.write(last))
		s.publish(last.heard())
		return
	}
	for _, o := range s.outlets {
		k.Deliveries = append(k.Deliveries, delivery{Receiver: o.name, State: Waiting, Since: n.At})
	}
	if len(s.outlets) == 0 {
		k.Deliveries = []delivery{{Receiver: "listen", State: Sent, Since: n.At}}
	}
	s.written(k, s.store.add(k))
	s.publish(k.heard())
	for _, o := range s.outlets {
		select {
		case o.wake <- struct{}{}:
		default:
		}
	}
}

// written complains of a disk that does not keep a notice. It is sent all the same, and maybe again after a restart.
func (s *Sender) written(k *kept, err error) {
	if err != nil {
		s.log.Error("a notice could not be written down", "notice", k.ID, "subject", k.Subject, "error", err)
	}
}

// List gives the deliveries that are kept, the oldest first.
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

// Dead is how many deliveries were given up and are still kept.
func (s *Sender) Dead() (n int) {
	for _, d := range s.List() {
		if d.State == Dead {
			n++
		}
	}
	return n
}

// Watch gives each new notice as JSON of less than 8000 bytes, until ctx ends. Who does not read misses the oldest.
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

// publish needs the lock: nobody else may fill the place that it makes.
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
