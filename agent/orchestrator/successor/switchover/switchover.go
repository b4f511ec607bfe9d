// Package switchover makes a successor the primary, after two accounts have approved it: the old primary is stopped
// cleanly, which is the only fence that counts, the successor is promoted once it has everything, and the old one
// follows it. A journal on disk tells the next start of the agent whether to go on or back. The package builds no
// standby: agent/orchestrator/successor does. See DESIGN.md.
package switchover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/shadow/capture"
)

// Standby is a successor, as its keeper knows it.
type Standby interface {
	Control() *postgres.Control
	Address() (host string, port int) // where clients reach it until it takes over
	DSN(database string) string       // of the agent's role, over the server's own socket
	Slot() string                     // that the primary keeps for it
	Begin() error                     // its keeper leaves it alone until one of the next two, also after a crash
	Abandon() error                   // it is a standby as before, or has to be built anew
	TookOver() error                  // it is the primary; may be said twice
}

// Follower is the old primary after a switch: a standby of the new one.
type Follower struct {
	Of     string // the successor that took over
	Dir    string // its data directory, which was the user's
	BinDir string
	OSUser string
	Host   string // where it listens now
	Port   int
	Slot   string // that the new primary keeps for it
	Pass   string // the file with the password by which it follows; "" if it needs none
}

// Item is a line of what is checked before a switch.
type Item struct {
	Name   string `json:"item"`
	OK     bool   `json:"ok"`
	Found  string `json:"found"`
	Needed string `json:"needed"`
}

// Slot is a replication slot of capture.
type Slot struct{ Database, Name string }

// Options say how the primary and its clients are led over. Dir, DSN, Slots, Standby and Ready are required.
type Options struct {
	Dir     string                             // for the journal
	DSN     string                             // of the primary, with the password
	Slots   func() []Slot                      // of capture
	Standby func(name string) (Standby, error) // finds a successor
	Ready   func(name string) []Item           // what its keeper has checked
	Follow  func(Follower) error               // hears of the old primary, perhaps twice; may be nil
	Stop    string                             // command that stops the primary cleanly; its own pg_ctl when empty
	Start   string                             // command that starts it again; its own pg_ctl when empty
	Clients string                             // command that leads clients to HOST and PORT
	Pooler  string                             // connection string of PgBouncer's console
	Patroni string                             // URL of its REST API
	Limit   time.Duration                      // for a switch up to the promotion; default a minute
	Log     *slog.Logger

	PatroniTLS TLSFiles
}

// ErrUndecided is wrapped by errors of Execute and Recover after which neither server is the primary yet. Call them again.
var ErrUndecided = errors.New("the switch is neither done nor undone yet")

// Switcher carries out switches, one at a time.
type Switcher struct {
	o       Options
	working sync.Mutex // held while a switch is carried out

	mu      sync.Mutex
	journal *journal      // of the last switch; nil before the first one
	over    chan struct{} // closed while no switch is between two primaries

	unready time.Duration     // how long a switch waits for its successor to be ready
	at      func(step string) // tests cause faults here
}

// New reads the journal. Call Recover before anything else uses the primary.
func New(o Options) (*Switcher, error) {
	if o.Dir == "" || o.DSN == "" || o.Slots == nil || o.Standby == nil || o.Ready == nil {
		return nil, errors.New("switchover: Dir, DSN, Slots, Standby and Ready are required")
	}
	o.Limit, o.Log = cmp.Or(o.Limit, time.Minute), cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Follow == nil {
		o.Follow = func(Follower) error { return nil }
	}
	s := &Switcher{o: o, over: make(chan struct{}), unready: 2 * time.Minute, at: func(string) {}}
	err := os.MkdirAll(o.Dir, 0o711) // the old primary reads its password below
	if err != nil {
		return nil, fmt.Errorf("make the folder of switches: %w", err)
	}
	if s.journal, err = readJournal(o.Dir); err != nil {
		return nil, err
	}
	if s.journal == nil || s.journal.Ended {
		close(s.over)
	}
	return s, nil
}

// Handover is for ingest.Options: it waits while a switch is between two primaries, and returns what the last one has
// proven about a slot of capture.
func (s *Switcher) Handover(ctx context.Context, slot string) (capture.Handover, bool) {
	s.mu.Lock()
	over := s.over
	s.mu.Unlock()
	select {
	case <-ctx.Done():
		return capture.Handover{}, false
	case <-over:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.journal == nil {
		return capture.Handover{}, false
	}
	h, ok := s.journal.Handovers[slot]
	return h, ok
}

// between says whether there may be no primary at the moment.
func (s *Switcher) between(is bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.over:
		if is {
			s.over = make(chan struct{})
		}
	default:
		if !is {
			close(s.over)
		}
	}
}
