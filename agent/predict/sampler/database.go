package sampler

import (
	"context"
	"fmt"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// rates lists the counters of database.sql in order.
var rates = []series.Measure{
	series.DBCommits, series.DBRollbacks, series.DBRowsReturned, series.DBRowsFetched,
	series.DBRowsInserted, series.DBRowsUpdated, series.DBRowsDeleted, series.DBBlocksRead, series.DBBlocksHit,
	series.DBTempBytes, series.DBDeadlocks,
}

const (
	xidAgeSQL  = "SELECT ARRAY[max(age(datfrozenxid))::float8] FROM pg_database WHERE datallowconn"
	mxidAgeSQL = "SELECT ARRAY[max(mxid_age(datminmxid))::float8] FROM pg_database WHERE datallowconn"
)

// gauges returns a reading whose query yields an array with one value for each measure.
func (s *Sampler) gauges(query string, measures ...series.Measure) reading {
	return func(ctx context.Context, b *batch) error {
		var values []float64
		if err := s.db.QueryRow(ctx, query).Scan(&values); err != nil {
			return err
		}
		for i, m := range measures {
			b.add(m, "", values[i])
		}
		return nil
	}
}

func (s *Sampler) readDatabase(ctx context.Context, b *batch) error {
	var values []float64
	if err := s.db.QueryRow(ctx, sqlFile("database")).Scan(&values); err != nil {
		return err
	}

	growth := map[series.Measure]float64{}
	for i, m := range rates {
		growth[m] = s.addRate(b, m, values[i])
	}
	if requested := growth[series.DBBlocksHit] + growth[series.DBBlocksRead]; requested > 0 {
		b.add(series.DBCacheHits, "", growth[series.DBBlocksHit]/requested)
	}
	return nil
}

// readWAL names only the function that applies, because privileges are checked even in an unused branch of CASE.
func (s *Sampler) readWAL(ctx context.Context, b *batch) error {
	if s.db.PgConn().ParameterStatus("in_hot_standby") == "on" {
		return s.readCounter(ctx, b, series.DBWALBytes, "SELECT pg_last_wal_replay_lsn() - '0/0'")
	}
	return s.readCounter(ctx, b, series.DBWALBytes, "SELECT pg_current_wal_lsn() - '0/0'")
}

func (s *Sampler) readCheckpoints(ctx context.Context, b *batch) error {
	query := "SELECT checkpoints_timed + checkpoints_req FROM pg_stat_bgwriter"
	if s.major() >= 17 {
		query = "SELECT num_timed + num_requested FROM pg_stat_checkpointer"
	}
	return s.readCounter(ctx, b, series.DBCheckpoints, query)
}

// readRecovery runs once for each connection, because a crash ends all sessions.
func (s *Sampler) readRecovery(ctx context.Context, b *batch) error {
	if s.recoveryOn == s.db {
		return nil
	}
	var at float64
	if err := s.db.QueryRow(ctx, sqlFile("recovery")).Scan(&at); err != nil {
		return err
	}

	s.recoveryOn = s.db
	if at > 0 {
		b.add(series.LimitRecovery, "", at)
	}
	return nil
}

func (s *Sampler) readCounter(ctx context.Context, b *batch, m series.Measure, query string) error {
	var value float64
	if err := s.db.QueryRow(ctx, query).Scan(&value); err != nil {
		return err
	}
	s.addRate(b, m, value)
	return nil
}

func (s *Sampler) major() int {
	var major int
	_, _ = fmt.Sscan(s.db.PgConn().ParameterStatus("server_version"), &major) // 17.2, 15.14 (Debian ...), 18beta1
	return major
}

// addRate samples a counter's rate and returns its increase. A counter that decreased was reset, so its value is the
// increase.
func (s *Sampler) addRate(b *batch, m series.Measure, value float64) float64 {
	before, known := s.counters[m]
	s.counters[m] = forecast.Sample{At: b.at, Value: value}
	if !known || !b.at.After(before.At) {
		return 0
	}

	growth := value - before.Value
	if growth < 0 {
		if m == series.DBWALBytes {
			return 0 // an LSN from another server or timeline is not comparable
		}
		growth = value
	}
	b.add(m, "", growth/b.at.Sub(before.At).Seconds())
	return growth
}
