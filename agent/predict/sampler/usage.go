package sampler

import (
	"strconv"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// Usage returns which roles have sent each statement, as of the last reading of pg_stat_statements.
func (s *Sampler) Usage() []forecast.RoleUsage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.usage
}

func (s *Sampler) saveCallsIfDue() {
	if h := &s.statements.history; h.ReadAt.Sub(h.savedAt) > saveInterval {
		s.saveCalls()
	}
}

func (s *Sampler) saveCalls() {
	if err := s.statements.history.save(); err != nil {
		s.o.Log.Warn("could not store the history of statements", "error", err)
	}
}

// Shares returns each statement's fraction of the recent load, by fingerprint. It covers the application's statements
// that have a series and a text.
func (s *Sampler) Shares() map[string]float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shares
}

func (st *statements) recentShares(top map[int64]bool) map[string]float64 {
	shares, total := map[string]float64{}, 0.0
	for id := range top {
		if text, load := st.texts[id], st.score[id].recent; text != "" && text != series.OwnStatement && load > 0 {
			shares[strconv.FormatInt(id, 10)] = load
			total += load
		}
	}
	for id := range shares {
		shares[id] /= total
	}
	return shares
}
