package audit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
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

	pollInterval time.Duration // poll interval
	pauses       backoff.BackOff

	mu   sync.Mutex
	sent map[string]uint64 // last delivered entry of each log, by offset key
}

func (s *sender) read() error {
	s.sent = map[string]uint64{}
	if err := durable.ReadJSON(s.file, &s.sent); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the audit trail offsets: %w", err)
	}
	return nil
}

// run polls for entries and sends them, retrying with exponential backoff.
func (s *sender) run(ctx context.Context) {
	for ctx.Err() == nil {
		more := false
		post.Retry(ctx, s.pauses, nil, func() (delivered, done bool) {
			var err error
			if more, err = s.round(ctx); err != nil && ctx.Err() == nil {
				s.log.Warn("could not forward the audit trail", "behind", s.behind(), "error", err)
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
	n, old := s.sent[l.name()]
	if old = old && l.place() != l.name() && l.last() > 0; old {
		delete(s.sent, l.name())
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
		return fmt.Errorf("write the audit trail offsets: %w", err)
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
