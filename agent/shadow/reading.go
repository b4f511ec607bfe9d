package shadow

import (
	"context"
	"math"
	"sync"

	"foreshadow/sql/history"
)

// readings tracks the history that statements are about to read, which must not expire.
type readings struct {
	lock sync.Mutex
	all  map[*reading]bool
}

// reading protects the history from an LSN onward.
type reading struct {
	from    history.LSN
	sources []currentSource // the sources of its queries
}

// currentSource is a SELECT of current rows. It names their storage, which a column change or a new copy replaces.
type currentSource struct {
	ref   history.Ref
	sql   string
	turns int64 // registry.sourceChanges when sql was generated
}

type readingKey struct{}

// Reading returns a context in which the history requested from Source and Diff cannot expire until done is called.
// After a query has begun, its snapshot protects the rows. A query in this context fails with history.ErrStale if the
// storage of its current rows has been replaced.
func (s *readings) Reading(ctx context.Context) (within context.Context, done func()) {
	return s.ReadingFrom(ctx, math.MaxUint64)
}

// ReadingFrom is like Reading, but immediately protects all history from an LSN onward.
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

// update calls f with the context's reading, if there is one, under the lock.
func (s *readings) update(ctx context.Context, f func(*reading)) {
	if r, ok := ctx.Value(readingKey{}).(*reading); ok {
		s.lock.Lock()
		defer s.lock.Unlock()
		f(r)
	}
}

// hold adds points in time to the context's reading. Each has its LSN resolved, which is 0 if it precedes all commits.
func (s *readings) hold(ctx context.Context, times ...history.AsOf) {
	for _, m := range times {
		if m != (history.AsOf{}) {
			s.update(ctx, func(r *reading) { r.from = min(r.from, m.LSN) })
		}
	}
}

// held reports whether a reading needs history from before an LSN.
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

// checkSourcesCurrent returns history.ErrStale if a query's sources would now be generated differently, and so may miss its snapshot.
func (rd *reader) checkSourcesCurrent(ctx context.Context) error {
	var sources []currentSource
	rd.readings.update(ctx, func(r *reading) { sources = r.sources })
	if len(sources) == 0 || sources[0].turns == rd.tables.sourceChanges.Load() {
		return nil
	}
	rd.mu.Read()
	defer rd.mu.Unlock()
	for _, s := range sources {
		if sql, err := rd.tables.committed().Rows(rd.tables.history(), s.ref); err != nil || sql != s.sql {
			rd.readings.update(ctx, func(r *reading) { r.sources = nil }) // the retry requests them again
			return history.ErrStale
		}
	}
	return nil
}
