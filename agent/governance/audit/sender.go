package audit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
)

// receiver delivers records in order and returns how many were delivered. The rest are sent again.
type receiver interface {
	take(ctx context.Context, records []record) (int, error)
}

// batchSize is the number of records sent between saved offsets.
const batchSize = 100

// sender keeps one receiver up to date.
type sender struct {
	to   receiver
	logs []source
	file string // stores the offsets
	log  *slog.Logger

	pollInterval time.Duration
	backoff      pace.Backoff

	mu   sync.Mutex
	sent map[string]uint64 // last delivered entry of each log, by offset key
}

// run polls for entries and sends them, retrying with exponential backoff.
func (s *sender) run(ctx context.Context) {
	for ctx.Err() == nil {
		more := false
		post.Retry(ctx, s.backoff, nil, func() (delivered, done bool) {
			var err error
			if more, err = s.round(ctx); err != nil && ctx.Err() == nil {
				s.log.Warn("could not forward the audit log", "behind", s.behind(), "error", err)
			}
			return false, err == nil
		})
		if !more {
			pace.Sleep(ctx, s.pollInterval)
		}
	}
}

// round sends one batch from each log and reports whether there was anything to send. An unreadable log does not block
// the other.
func (s *sender) round(ctx context.Context) (more bool, err error) {
	for _, l := range s.logs {
		if err := s.migrateOffset(l); err != nil {
			return false, err
		}
		records, unread := l.after(s.offset(l))
		err = errors.Join(err, unread)
		if records = records[:min(len(records), batchSize)]; len(records) == 0 {
			continue
		}
		more = true
		n, failed := s.to.take(ctx, records)
		if n > 0 {
			failed = errors.Join(failed, s.saveOffset(l, records[n-1].seq))
		}
		if failed != nil {
			return more, errors.Join(err, failed)
		}
	}
	return more, err
}

func (s *sender) offset(l source) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent[l.place()]
}

// migrateOffset migrates an offset that an earlier version saved without a cluster ID to the current cluster.
func (s *sender) migrateOffset(l source) error {
	s.mu.Lock()
	n, old := s.sent[l.name]
	old = old && l.place() != l.name && l.last() > 0
	if old {
		delete(s.sent, l.name)
	}
	s.mu.Unlock()
	if !old {
		return nil
	}
	return s.saveOffset(l, n)
}

// saveOffset saves the receiver's offset.
func (s *sender) saveOffset(l source, seq uint64) error {
	s.mu.Lock()
	s.sent[l.place()] = seq
	now := maps.Clone(s.sent)
	s.mu.Unlock()
	if err := durable.WriteJSON(s.file, now); err != nil {
		return fmt.Errorf("write the audit log offsets: %w", err)
	}
	return nil
}

func (s *sender) behind() (n uint64) {
	for _, l := range s.logs {
		if last := l.last(); last > s.offset(l) { // the decisions may still be loading after a start
			n += last - s.offset(l)
		}
	}
	return n
}

// record is an entry to send. text is one line of JSON without the newline.
type record struct {
	seq     uint64
	at      time.Time
	refused bool
	text    []byte
}

// origin starts every line. The log name and sequence number identify an entry. Decisions have the same numbers on all
// agents.
type origin struct {
	Log   string `json:"log"`
	Agent string `json:"agent"`
	Time  string `json:"time"`
}

func originOf(log, agent string, at state.Millis) origin {
	return origin{log, agent, at.Time().UTC().Format("2006-01-02T15:04:05.000Z")}
}

// source is the log of decisions or the log of refusals.
type source struct {
	name  string
	place func() string // key for a receiver's saved offset
	last  func() uint64
	after func(seq uint64) ([]record, error)
}

func decisions(d Decisions, agent string) source {
	const name = "decisions"
	after := func(seq uint64) (out []record, err error) {
		entries, err := d.AuditAfter(seq)
		for _, e := range entries {
			out = append(out, record{e.Seq, e.At.Time(), false, post.Line(struct {
				origin
				Cluster string `json:"cluster"`
				state.AuditEntry
			}{originOf(name, agent, e.At), d.ClusterID(), e})})
		}
		return out, err
	}
	return source{name, func() string { return name + " of " + d.ClusterID() }, d.AuditEntries, after}
}

func refusals(r *Refusals, agent string) source {
	const name = "refusals"
	after := func(seq uint64) (out []record, _ error) {
		for _, x := range r.List(seq) {
			out = append(out, record{x.Seq, x.At.Time(), true, post.Line(struct {
				origin
				Refusal
			}{originOf(name, agent, x.At), x})})
		}
		return out, nil
	}
	return source{name, func() string { return name }, r.last, after}
}
