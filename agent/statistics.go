package agent

import (
	"context"
	"encoding/json"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/sqlerr"
)

// statisticsSession configures the session that reads planner statistics. It is separate from the sampler's session, whose
// queries are shorter.
var statisticsSession = conninfo.Settings{"application_name": "foreshadow statistics", "default_transaction_read_only": "on",
	"statement_timeout": "30s", "lock_timeout": "100"}

// statistics reads a database's planner statistics, or returns the last ones if the primary is unreachable. They are
// never written to disk, because they contain row values, including those of masked columns.
func (ds *Set) statistics(ctx context.Context, name string) (planonly.Statistics, error) {
	s, why := readStatistics(ctx, ds.settings, name)
	if why == nil {
		text, err := json.Marshal(s) // a copy, since the caller may modify s
		ds.statisticsRead.Store(name, text)
		return s, err
	}
	last, ok := ds.statisticsRead.Load(name)
	ds.log.Warn("could not read the planner's statistics", "database", name, "older_ones", ok, "error", why)
	if !ok {
		return s, sqlerr.New(sqlerr.ObjectNotInState, "the planner's statistics of database %q are not known yet", name).
			WithHint("Try again when the primary can be reached.")
	}
	return s, json.Unmarshal(last.([]byte), &s)
}

func readStatistics(ctx context.Context, s *config.Settings, name string) (out planonly.Statistics, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := Connect(ctx, s, name, statisticsSession)
	if err != nil {
		return out, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return planonly.Read(ctx, conn, nil)
}
