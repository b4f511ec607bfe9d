package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/pace"
)

// receiver takes records in their order and says how many have arrived. What has not, comes again.
type receiver interface {
	take(ctx context.Context, records []record) (int, error)
}

// mostAtOnce is after how many records it is written down how far a receiver is.
const mostAtOnce = 100

// sender keeps one receiver up to date.
type sender struct {
	to   receiver
	logs []source
	file string // that has sent
	log  *slog.Logger

	look   time.Duration // how often it is seen whether there is something new
	pauses backoff.BackOff

	mu   sync.Mutex
	sent map[string]uint64 // the number of the last entry of each log that has arrived, by its place
}

func (s *sender) read() error {
	s.sent = map[string]uint64{}
	text, err := os.ReadFile(s.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, &s.sent)
	}
	if err != nil {
		return fmt.Errorf("read how much of the audit trail was sent: %w", err)
	}
	return nil
}

// run sends what there is, and waits for more. After an error it tries again, with longer and longer pauses.
func (s *sender) run(ctx context.Context) {
	for ctx.Err() == nil {
		more := false
		post.Retry(ctx, s.pauses, nil, func() (delivered, done bool) {
			var err error
			if more, err = s.round(ctx); err != nil && ctx.Err() == nil {
				s.log.Warn("the audit trail could not be sent on", "behind", s.behind(), "error", err)
			}
			return false, err == nil
		})
		if !more {
			pace.Sleep(ctx, s.look)
		}
	}
}

// round sends some entries of each log and says whether there were any. A log that cannot be read does not keep the
// other one back.
func (s *sender) round(ctx context.Context) (more bool, err error) {
	for _, l := range s.logs {
		if err := s.claim(l); err != nil {
			return false, err
		}
		records, unread := l.after(s.at(l))
		err = errors.Join(err, unread)
		if records = records[:min(len(records), mostAtOnce)]; len(records) == 0 {
			continue
		}
		more = true
		n, failed := s.to.take(ctx, records)
		if n > 0 {
			failed = errors.Join(failed, s.arrived(l, records[n-1].seq))
		}
		if failed != nil {
			return more, errors.Join(err, failed)
		}
	}
	return more, err
}

func (s *sender) at(l source) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent[l.place()]
}

// claim takes what earlier versions have written down, without saying of which cluster, for what the log has now.
func (s *sender) claim(l source) error {
	s.mu.Lock()
	n, old := s.sent[l.name()]
	if old = old && l.place() != l.name() && l.last() > 0; old {
		delete(s.sent, l.name())
	}
	s.mu.Unlock()
	if !old {
		return nil
	}
	return s.arrived(l, n)
}

// arrived writes down how far the receiver is.
func (s *sender) arrived(l source, seq uint64) error {
	s.mu.Lock()
	s.sent[l.place()] = seq
	now := maps.Clone(s.sent)
	s.mu.Unlock()
	text, err := json.Marshal(now)
	if err == nil {
		err = evidence.Write(s.file, text)
	}
	if err != nil {
		return fmt.Errorf("write how much of the audit trail was sent: %w", err)
	}
	return nil
}

func (s *sender) behind() (n uint64) {
	for _, l := range s.logs {
		if last := l.last(); last > s.at(l) { // after a start, decisions are still being read
			n += last - s.at(l)
		}
	}
	return n
}
