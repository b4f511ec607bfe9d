package shadow

import (
	"context"
	"math"
	"sync"

	"foreshadow/sql/history"
)

// readings are what somebody is about to read; it must not expire.
type readings struct {
	lock sync.Mutex
	all  map[*reading]bool
}

// reading is what somebody reads: as of the position, and after it, nothing expires meanwhile.
type reading struct {
	from    history.LSN
	sources []present // those that its queries are made of
}

// present is the SELECT of rows as they are now. It names their storage, which a change of columns or a copy leaves behind.
type present struct {
	ref   history.Ref
	sql   string
	turns int64 // state.turns when it was written
}

// readingKey finds a reading in a context.
type readingKey struct{}

// Reading keeps the times for which Source and Diff are asked under its context from expiring until done is called:
// the rows are there when the query begins. Once it has begun, it sees them in its own snapshot. A query under the context
// ends with history.ErrStale if the current rows of its sources have gone elsewhere meanwhile.
func (s *readings) Reading(ctx context.Context) (within context.Context, done func()) {
	return s.ReadingFrom(ctx, math.MaxUint64)
}

// ReadingFrom is Reading that keeps everything as of a position from the beginning.
func (s *readings) ReadingFrom(ctx context.Context, from history.LSN) (within context.Context, done func()) {
	r := &reading{from: from}
	s.lock.Lock()
	defer s.lock.Unlock()
	s.all[r] = true
	return context.WithValue(ctx, readingKey{}, r), func() {
		s.lock.Lock()
		defer s.lock.Unlock()
		delete(s.all, r)
	}
}

// hold tells the context's reading of times that are about to be asked for; times have their positions by then, or none
// where no commit in the log is as old.
func (s *readings) hold(ctx context.Context, times ...history.AsOf) {
	r, ok := ctx.Value(readingKey{}).(*reading)
	if !ok {
		return
	}
	s.lock.Lock()
	defer s.lock.Unlock()
	for _, m := range times {
		if m != (history.AsOf{}) {
			r.from = min(r.from, m.LSN)
		}
	}
}

// held says that somebody reads what was current before a position.
func (s *readings) held(before history.LSN) bool {
	s.lock.Lock()
	defer s.lock.Unlock()
	for r := range s.all {
		if r.from < before {
			return true
		}
	}
	return false
}

// note tells the context's reading of a SELECT of current rows.
func (s *readings) note(ctx context.Context, p present) {
	if r, ok := ctx.Value(readingKey{}).(*reading); ok {
		s.lock.Lock()
		defer s.lock.Unlock()
		r.sources = append(r.sources, p)
	}
}

// fresh gives history.ErrStale unless the sources of a query show what its snapshot has: they would still be written the same.
func (d reader) fresh(ctx context.Context) error {
	r, ok := ctx.Value(readingKey{}).(*reading)
	if !ok {
		return nil
	}
	d.readings.lock.Lock()
	sources := r.sources
	d.readings.lock.Unlock()
	if len(sources) == 0 || sources[0].turns == d.turns.Load() {
		return nil
	}
	d.mu.Read()
	defer d.mu.Unlock()
	for _, s := range sources {
		if sql, err := d.committed().Rows(d.history(), s.ref); err != nil || sql != s.sql {
			d.readings.lock.Lock()
			defer d.readings.lock.Unlock()
			r.sources = nil // they are asked for again
			return history.ErrStale
		}
	}
	return nil
}
