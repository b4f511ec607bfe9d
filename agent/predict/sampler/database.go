package sampler

import (
	"context"
	"fmt"
	"time"

	"foreshadow/forecast/series"
)

// rates lists the counters of database.sql in order.
var rates = []series.Measure{
	series.DBCommits, series.DBRollbacks, series.DBRowsReturned, series.DBRowsFetched,
	series.DBRowsInserted, series.DBRowsUpdated, series.DBRowsDeleted, series.DBBlocksRead, series.DBBlocksHit,
	series.DBTempBytes, series.DBDeadlocks, series.DBWALBytes, series.DBCheckpoints,
}

// gauges are the columns of database.sql after the counters.
var gauges = []series.Measure{series.DBConnections, series.DBMaxConnections, series.LimitXIDAge}

// database holds the previous counter values.
type database struct {
	before []float64
	at     time.Time
}

// readDatabase reads pg_stat_database, the WAL position, connections and the age of the oldest transaction.
func (s *Sampler) readDatabase(ctx context.Context, b *batch) error {
	values := make([]float64, len(rates)+len(gauges))
	into := make([]any, len(values))
	for i := range values {
		into[i] = &values[i]
	}
	checkpoints := "checkpoints_timed + checkpoints_req FROM pg_stat_bgwriter"
	if s.major() >= 17 {
		checkpoints = "num_timed + num_requested FROM pg_stat_checkpointer"
	}
	if err := s.db.QueryRow(ctx, fmt.Sprintf(sqlFile("database"), checkpoints)).Scan(into...); err != nil {
		return fmt.Errorf("read pg_stat_database: %w", err)
	}
	s.database.emit(b, values[:len(rates)])
	for i, m := range gauges {
		b.add(m, "", values[len(rates)+i])
	}
	return nil
}

func (s *Sampler) major() int {
	var major int
	_, _ = fmt.Sscan(s.db.PgConn().ParameterStatus("server_version"), &major) // 17.2, 15.14 (Debian ...), 18beta1
	return major
}

// emit converts counters to rates. A counter that decreased was reset, so its value is the increase.
func (d *database) emit(b *batch, now []float64) {
	before, seconds := d.before, b.at.Sub(d.at).Seconds()
	d.before, d.at = now, b.at
	if before == nil || seconds <= 0 {
		return
	}
	growths := map[series.Measure]float64{}
	for i, m := range rates {
		growth := now[i] - before[i]
		if growth < 0 {
			growth = now[i]
			if m == series.DBWALBytes {
				continue // an LSN from another server or timeline is not comparable
			}
		}
		growths[m] = growth
		b.add(m, "", growth/seconds)
	}
	if requested := growths[series.DBBlocksHit] + growths[series.DBBlocksRead]; requested > 0 {
		b.add(series.DBCacheHits, "", growths[series.DBBlocksHit]/requested)
	}
}
