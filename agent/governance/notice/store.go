package notice

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"time"

	"foreshadow/cluster/durable"
)

// Retention limits. The newest notice is always kept, to preserve the ID sequence.
const (
	maxStored = 1000
	maxAge    = 90 * 24 * time.Hour
)

// storedNotice is a notice with its deliveries. Each is stored in a separate file.
type storedNotice struct {
	message
	Again      int        `json:"again"` // duplicates since it was sent
	Standalone bool       `json:"stands,omitempty"`
	Deliveries []delivery `json:"deliveries"`
}

type delivery struct {
	Receiver string    `json:"receiver"`
	State    State     `json:"state"`
	Tries    int       `json:"tries"`
	Error    string    `json:"error"`
	Since    time.Time `json:"since"`
}

func (k *storedNotice) to(receiver string) *delivery {
	for i := range k.Deliveries {
		if k.Deliveries[i].Receiver == receiver {
			return &k.Deliveries[i]
		}
	}
	return nil
}

func (k *storedNotice) waits() bool {
	return slices.ContainsFunc(k.Deliveries, func(d delivery) bool { return d.State == Waiting })
}

func (k *storedNotice) tried() bool {
	return slices.ContainsFunc(k.Deliveries, func(d delivery) bool { return d.Tries > 0 })
}

// store is a directory of notices, oldest first.
type store struct {
	dir  durable.Records[*storedNotice]
	most int
	all  []*storedNotice
}

// openStore loads the notices. An unreadable one is skipped, so that the agent can start.
func openStore(dir string, log *slog.Logger) (*store, error) {
	s := &store{most: maxStored, dir: durable.Records[*storedNotice]{Dir: dir, Unreadable: func(err error) {
		log.Error("skipping an unreadable notice", "error", err)
	}}}
	var err error
	if s.all, err = s.dir.Load(); err != nil { // in ID order, because the names are zero-padded
		return nil, fmt.Errorf("open the notices directory: %w", err)
	}
	s.all = slices.DeleteFunc(s.all, func(k *storedNotice) bool { return k == nil }) // a file that contains only null
	return s, nil
}

func (s *store) file(k *storedNotice) string { return s.dir.Path(fmt.Sprintf("%012d", k.ID)) }

func (s *store) write(k *storedNotice) error { return durable.WriteJSON(s.file(k), k) }

// add assigns an ID and stores the notice. The notice is kept in memory even if the write fails, because it may be
// reporting the disk problem.
func (s *store) add(k *storedNotice) error {
	k.ID = 1
	if n := len(s.all); n > 0 {
		k.ID = s.all[n-1].ID + 1
	}
	s.all = append(s.all, k)
	return errors.Join(s.drop(k.At), s.write(k))
}

// drop deletes expired and excess notices, preferring those with no pending delivery.
func (s *store) drop(now time.Time) error {
	var failed error
	drop := func(i int) {
		if err := os.Remove(s.file(s.all[i])); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = err
		}
		s.all = slices.Delete(s.all, i, i+1)
	}
	for len(s.all) > 1 && now.Sub(s.all[0].At) > maxAge {
		drop(0)
	}
	for len(s.all) > s.most {
		drop(max(0, slices.IndexFunc(s.all[:s.most], func(k *storedNotice) bool { return !k.waits() })))
	}
	return failed
}

func (s *store) last(topic, object string) *storedNotice {
	for _, k := range slices.Backward(s.all) {
		if k.Topic == topic && k.Object == object {
			return k
		}
	}
	return nil
}

// rateLimited reports whether a notice must wait because its object has reached the hourly limit. Notices marked Standalone are
// exempt.
func (s *store) rateLimited(k *storedNotice, now time.Time) bool {
	before := 0
	for _, other := range s.all {
		if !other.Standalone && other.ID < k.ID && other.Topic == k.Topic && other.Object == k.Object &&
			now.Sub(other.At).Abs() < duplicateWindow {
			before++
		}
	}
	return before >= maxPerHour && !k.Standalone
}
