package findings

import (
	"context"
	"math"

	"foreshadow/agent/postgres/conninfo"
)

const isAuroraSQL = "SELECT to_regproc('aurora_version') IS NOT NULL"

// Server holds facts that several checks need. Each has its own query, because a managed service may withhold any
// function or view.
type Server struct {
	Major             int
	Standby           bool
	Aurora            bool    // it has no WAL files or replay functions, and its readers are not in pg_stat_replication
	StatisticsSeconds float64 // the time that the cumulative statistics cover; 0 if unknown
}

// ReadServer describes a server, and records in list what it could not read.
func ReadServer(ctx context.Context, db *conninfo.Reader, list *List) Server {
	s := Server{Standby: db.PgConn().ParameterStatus("in_hot_standby") == "on"}
	list.Record("the version", db.QueryRow(ctx, "SELECT current_setting('server_version_num')::int / 10000").Scan(&s.Major))
	list.Record("recovery", db.QueryRow(ctx, "SELECT pg_is_in_recovery()").Scan(&s.Standby))
	list.Record("the kind of server", db.QueryRow(ctx, isAuroraSQL).Scan(&s.Aurora))
	list.Record("the age of the statistics", db.QueryRow(ctx, script("statistics_age")).Scan(&s.StatisticsSeconds))

	// A promoted standby has seen the primary's load only since the end of its recovery.
	if !s.Aurora {
		const sql = "SELECT least($1, extract(epoch FROM now() - pg_last_xact_replay_timestamp())::float8)"
		list.Record("the last promotion", db.QueryRow(ctx, sql, s.StatisticsSeconds).Scan(&s.StatisticsSeconds))
	}
	return s
}

// StatisticsDays returns the whole days that the cumulative statistics cover.
func (s Server) StatisticsDays() float64 { return math.Floor(s.StatisticsSeconds / day.Seconds()) }

// LockedTables returns an array literal with the OIDs of the tables whose size or definition cannot be read without
// waiting. If they are unknown, it records that in list, and the lock timeout ends any such wait.
func LockedTables(ctx context.Context, db *conninfo.Reader, list *List) string {
	oids := "{}"
	list.Record("locks", db.QueryRow(ctx, script("locked")).Scan(&oids))
	return oids
}
