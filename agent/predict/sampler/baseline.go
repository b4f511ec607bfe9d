package sampler

import (
	"context"
	"fmt"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast"
)

// baselineInterval keeps the older baseline at least a day old, although a reading can be a tenth of its interval early.
const baselineInterval = 27 * time.Hour

// baseline holds the counters of the tables and those of the statements at one moment. Each kind is reset on its own, so
// only their growth since a common moment can be compared.
type baseline struct {
	at     time.Time
	tables []catalog.Activity
	usage  []forecast.RoleUsage
}

// readBaseline must directly follow the reading of the statements.
func (s *Sampler) readBaseline(ctx context.Context, b *batch) error {
	tables, err := catalog.ReadActivity(ctx, s.conn)
	if err != nil {
		return fmt.Errorf("read the counters of tables: %w", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	now := baseline{b.at, tables, s.usage}
	if s.baselines[1].at.IsZero() {
		s.baselines[1] = now
	}
	s.baselines = [2]baseline{s.baselines[1], now}
	return nil
}

// Baseline returns the counters of one to two days ago, or else those of the first reading. at is zero without any.
func (s *Sampler) Baseline() (at time.Time, tables []catalog.Activity, usage []forecast.RoleUsage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	older := s.baselines[0]
	return older.at, older.tables, older.usage
}
