// Package switchover makes a successor the primary after two accounts have approved it. It shuts the old primary down
// cleanly, which is the only reliable fence, promotes the successor once it has all WAL, and makes the old primary its
// standby. After a crash, a journal on disk determines whether the switchover is completed or rolled back; between two
// hosts, the replicated state of the request does. Package successor builds the standby. See DESIGN.md.
package switchover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"foreshadow/agent/successor"
	"log/slog"
	"os"
	"sync"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/shadow/capture"
)

// Standby is the interface to a successor that successor.Keeper manages.
type Standby interface {
	Control() *postgres.Control
	Address() (host string, port int) // client address before the switchover
	DSN(database string) string       // for the agent's role, over the server's socket
	Slot() string                     // its slot on the primary
	Begin() error                     // suspends the keeper until Abandon or MarkPromoted, even across a crash
	Abandon() error                   // returns it to the keeper as a standby
	MarkPromoted() error              // marks it as the primary; idempotent
}

// Follower is the old primary after a switchover, now a standby of the new one.
type Follower = successor.Follower

// Item is one precondition of a switchover.
type Item struct {
	Name   string `json:"item"`
	OK     bool   `json:"ok"`
	Found  string `json:"found"`
	Needed string `json:"needed"`
}

// Slot is a replication slot used by capture.
type Slot struct{ Database, Name string }

// Options configures a Switcher. Dir, DSN, Slots, Standby and Ready are required.
type Options struct {
	Dir     string                                                // for the journal
	DSN     string                                                // of the primary, with the password
	Slots   func() []Slot                                         // returns the capture slots
	Standby func(name string) (Standby, error)                    // finds a successor; nil after an error
	Ready   func(name string) []Item                              // returns the keeper's checklist
	Follow  func(Follower) error                                  // registers the old primary; must be idempotent; may be nil
	Locate  func(ctx context.Context, name string) (agent string) // returns "" for a successor on this host; may be nil
	Notify  func(name, subject, text string)                      // sends a notice about a switchover between two agents
	Stop    string                                                // command that stops the primary cleanly; default pg_ctl or systemctl
	Start   string                                                // command that starts it again; default pg_ctl or systemctl
	Clients string                                                // command that redirects clients to HOST and PORT
	Pooler  string                                                // connection string of PgBouncer's console
	Patroni string                                                // URL of its REST API
	Limit   time.Duration                                         // timeout for the steps before promotion; default 1 minute
	Log     *slog.Logger

	PatroniTLS    TLSFiles
	CloudNativePG string // [NAMESPACE/]NAME of the Cluster
	Kubeconfig    string // "" means the credentials of the agent's pod
}

// ErrUndecided is wrapped by errors of Execute and Recover if the switchover is neither complete nor rolled back. The
// caller must retry.
var ErrUndecided = errors.New("the switchover has been neither completed nor rolled back yet")

// ErrPending is the ErrUndecided of the successor's agent while a switchover between two agents takes its normal course.
var ErrPending = fmt.Errorf("%w: the primary's agent is working on it", ErrUndecided)

// Switcher performs switchovers, one at a time.
type Switcher struct {
	o       Options
	cluster Cluster    // nil before Join
	working sync.Mutex // held during a switchover
	advised string     // the last reported problem of a switchover; guarded by working

	mu      sync.Mutex
	journal *journal      // of the last switchover; nil before the first
	over    chan struct{} // open while a switchover may have stopped the primary; otherwise closed

	unready time.Duration     // how long to wait for a transient condition on the primary to clear
	at      func(step string) // fault injection hook for tests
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
	s := &Switcher{o: o, over: make(chan struct{}), unready: 3 * time.Second, at: func(string) {}}
	err := os.MkdirAll(o.Dir, 0o711) // the old primary must reach its password file in a subdirectory
	if err != nil {
		return nil, fmt.Errorf("create the switchover directory: %w", err)
	}
	if s.journal, err = readJournal(o.Dir); err != nil {
		return nil, err
	}
	if s.journal == nil || s.journal.Ended {
		close(s.over)
	}
	return s, nil
}

// Unfinished reports whether a switchover has begun and not ended.
func (s *Switcher) Unfinished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journal != nil && !s.journal.Ended
}

// Handover implements the hook in ingest.Options. It blocks while a switchover may have stopped the primary. It then
// returns the verified handover of a capture slot from the last switchover.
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

// setNoPrimary sets whether there may currently be no primary.
func (s *Switcher) setNoPrimary(is bool) {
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
