package prometheus

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// source is a query that yields one series, or several that differ by labels.
type source struct {
	series.Measure
	query  string   // $db, $pg, $node and $fs are replaced by label matchers
	labels []string // their values, joined by dots, form the object name
}

// sources lists the imported series. Rates and means cover the hour that ends at each point; levels are taken at the
// end of a day. The exporter reports only the busiest statements, so their sum is not the total load. Its table sizes
// include TOAST.
var sources = []source{
	{series.DBCommits, `sum(rate(pg_stat_database_xact_commit{$db}[1h]))`, nil},
	{series.DBRollbacks, `sum(rate(pg_stat_database_xact_rollback{$db}[1h]))`, nil},
	{series.DBRowsReturned, `sum(rate(pg_stat_database_tup_returned{$db}[1h]))`, nil},
	{series.DBRowsFetched, `sum(rate(pg_stat_database_tup_fetched{$db}[1h]))`, nil},
	{series.DBRowsInserted, `sum(rate(pg_stat_database_tup_inserted{$db}[1h]))`, nil},
	{series.DBRowsUpdated, `sum(rate(pg_stat_database_tup_updated{$db}[1h]))`, nil},
	{series.DBRowsDeleted, `sum(rate(pg_stat_database_tup_deleted{$db}[1h]))`, nil},
	{series.DBBlocksRead, `sum(rate(pg_stat_database_blks_read{$db}[1h]))`, nil},
	{series.DBBlocksHit, `sum(rate(pg_stat_database_blks_hit{$db}[1h]))`, nil},
	{series.DBTempBytes, `sum(rate(pg_stat_database_temp_bytes{$db}[1h]))`, nil},
	{series.DBDeadlocks, `sum(rate(pg_stat_database_deadlocks{$db}[1h]))`, nil},
	{series.DBConnections, `sum(avg_over_time(pg_stat_database_numbackends{$pg}[1h]))`, nil}, // of all databases
	{series.LoadTotalTimeMS, `1000 * sum(rate(pg_stat_database_active_time_seconds_total{$db}[1h]))`, nil},
	{series.LoadCalls, `sum by (queryid) (rate(pg_stat_statements_calls_total{$db}[1h]))`, []string{"queryid"}},
	{series.LoadTimeMS, `1000 * sum by (queryid) (rate(pg_stat_statements_seconds_total{$db}[1h]))`,
		[]string{"queryid"}},
	{series.LoadRows, `sum by (queryid) (rate(pg_stat_statements_rows_total{$db}[1h]))`, []string{"queryid"}},
	{series.HostCPU,
		`1 - sum(rate(node_cpu_seconds_total{mode=~"idle|iowait",$node}[1h])) / ` +
			`sum(rate(node_cpu_seconds_total{$node}[1h]))`, nil},
	{series.HostMemoryUsed,
		`sum(avg_over_time(node_memory_MemTotal_bytes{$node}[1h])) - ` +
			`sum(avg_over_time(node_memory_MemAvailable_bytes{$node}[1h]))`, nil},
	{series.HostMemoryTotal, `sum(last_over_time(node_memory_MemTotal_bytes{$node}[1h]))`, nil},
	{series.HostDiskFree, `min(avg_over_time(node_filesystem_avail_bytes{$fs}[1h]))`, nil},
	{series.HostDiskTotal, `min(last_over_time(node_filesystem_size_bytes{$fs}[1h]))`, nil},
	{series.VolumeRows, `max by (schemaname, relname) (last_over_time(pg_stat_user_tables_n_live_tup{$db}[1h]))`,
		[]string{"schemaname", "relname"}}, // an estimate
	{series.VolumeTableBytes,
		`max by (schemaname, relname) (last_over_time(pg_stat_user_tables_table_size_bytes{$db}[1h]))`,
		[]string{"schemaname", "relname"}},
	{series.VolumeIndexBytes,
		`max by (schemaname, relname) (last_over_time(pg_stat_user_tables_index_size_bytes{$db}[1h]))`,
		[]string{"schemaname", "relname"}},
}

// exporter has the query that counts an exporter's servers on each day, and the flag that selects one of them.
type exporter struct {
	name, flag string
	servers    source
}

var exporters = []exporter{
	{"postgres_exporter", "--postgres", source{series.Measure{Step: 24 * time.Hour},
		`count by (instance) (count by (instance, server) (pg_stat_database_numbackends{$pg}))`, []string{"instance"}}},
	{"node_exporter", "--node", source{series.Measure{Step: 24 * time.Hour},
		`count by (instance) (count by (instance) (node_cpu_seconds_total{$node}))`, []string{"instance"}}},
}

// text returns the query with its label matchers filled in.
func (s *source) text(o *Options) string {
	and := func(matchers ...string) string {
		return strings.Join(slices.DeleteFunc(matchers, func(m string) bool { return m == "" }), ",")
	}
	text := strings.NewReplacer("$db", and("datname="+strconv.Quote(o.Database), o.Postgres), "$pg", o.Postgres,
		"$node", o.Node, "$fs", and("mountpoint="+strconv.Quote(o.Mountpoint), o.Node)).Replace(s.query)
	return strings.ReplaceAll(text, ",}", "}")
}

// samples turns a response into samples. A point describes the step that ends there.
func (s *source) samples(found []timeSeries) []forecast.Sample {
	var out []forecast.Sample
	for i := range found {
		var parts []string
		for _, l := range s.labels {
			parts = append(parts, found[i].Metric[l])
		}
		if slices.Contains(parts, "") {
			continue // the exporter omits the identifying label
		}
		described := s.Series(strings.Join(parts, "."))
		described.Source = "import"
		for _, v := range found[i].Values {
			if forecast.Finite(v.v) {
				out = append(out, forecast.Sample{Series: described, At: v.at.Add(-s.Step), Value: v.v})
			}
		}
	}
	return out
}
