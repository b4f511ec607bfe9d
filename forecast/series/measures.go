package series

import "time"

const day = 24 * time.Hour

var measures = map[string]Measure{}

// definer returns a function that registers measures of one kind.
func definer(kind string, step time.Duration) func(name, measure, unit, text string) Measure {
	return func(name, measure, unit, text string) Measure {
		measures[name] = Measure{name, kind, measure, unit, text, step}
		return measures[name]
	}
}

// Load and host measures are rates or gauges, averaged over an hour. Volumes and limits keep the last value of each
// day. Transaction ages keep the last value of each hour.
var (
	load, host    = definer("load", time.Hour), definer("host", time.Hour)
	volume, limit = definer("volume", day), definer("limit", day)
	age           = definer("limit", time.Hour)
)

var (
	VolumeRows        = volume("volume.rows", "rows", "rows", "rows of a table")
	VolumeRowsCreated = volume("volume.rows_created", "rows_created", "rows",
		"rows of a table on past days, by their creation date")
	VolumeHeapBytes  = volume("volume.heap_bytes", "heap_bytes", "bytes", "heap of a table, without TOAST")
	VolumeTableBytes = volume("volume.table_bytes", "table_bytes", "bytes",
		"heap and TOAST of a table, as postgres_exporter measures them")
	VolumeIndexBytes = volume("volume.index_bytes", "index_bytes", "bytes", "all indexes of a table")
	VolumeToastBytes = volume("volume.toast_bytes", "toast_bytes", "bytes", "TOAST table of a table, with its index")
	VolumeLiveRows   = volume("volume.live_rows", "live_rows", "rows",
		"live rows of a table, as the statistics estimate them")
	VolumeRowsInserted = volume("volume.rows_inserted", "rows_inserted", "rows",
		"rows inserted since the statistics were reset")
	VolumeRowsDeleted = volume("volume.rows_deleted", "rows_deleted", "rows",
		"rows deleted since the statistics were reset")
	VolumeDeadRows = volume("volume.dead_rows", "dead_rows", "rows",
		"dead rows of a table, as the statistics estimate them")
	VolumeBloatBytes = volume("volume.bloat_bytes", "bloat_bytes", "bytes",
		"heap pages that a table's live rows do not need, estimated")

	LoadCalls       = load("load.calls", "calls", "1/s", "calls per second of a statement")
	LoadInnerCalls  = load("load.inner_calls", "inner_calls", "1/s", "calls per second of a statement within functions")
	LoadTimeMS      = load("load.time_ms", "time_ms", "ms/s", "execution time per second of a statement")
	LoadRows        = load("load.rows", "rows", "1/s", "rows per second returned or changed by a statement")
	LoadBlocks      = load("load.blocks", "blocks", "1/s", "shared blocks per second touched by a statement")
	LoadTotalCalls  = load("load.total_calls", "calls", "1/s", "calls per second of all statements")
	LoadTotalTimeMS = load("load.total_time_ms", "time_ms", "ms/s", "execution time per second of all statements")
	LoadWALBytes    = load("load.wal_bytes", "wal_bytes", "bytes/s", "write-ahead log per second written by a statement")

	ActivityUser        = load("activity.user", "active_sessions", "s/s", "average active sessions of a user")
	ActivityApplication = load("activity.application", "active_sessions", "s/s",
		"average active sessions of an application")
	ActivityTotal = load("activity.total", "active_sessions", "s/s", "average active sessions")

	DBCommits        = load("db.commits", "commits", "1/s", "transactions committed per second")
	DBRollbacks      = load("db.rollbacks", "rollbacks", "1/s", "transactions rolled back per second")
	DBRowsReturned   = load("db.rows_returned", "rows_returned", "1/s", "rows read by scans per second")
	DBRowsFetched    = load("db.rows_fetched", "rows_fetched", "1/s", "rows fetched by index scans per second")
	DBRowsInserted   = load("db.rows_inserted", "rows_inserted", "1/s", "rows inserted per second")
	DBRowsUpdated    = load("db.rows_updated", "rows_updated", "1/s", "rows updated per second")
	DBRowsDeleted    = load("db.rows_deleted", "rows_deleted", "1/s", "rows deleted per second")
	DBBlocksRead     = load("db.blocks_read", "blocks_read", "1/s", "blocks read from outside shared buffers per second")
	DBBlocksHit      = load("db.blocks_hit", "blocks_hit", "1/s", "blocks found in shared buffers per second")
	DBTempBytes      = load("db.temp_bytes", "temp_bytes", "bytes/s", "temporary files written per second")
	DBDeadlocks      = load("db.deadlocks", "deadlocks", "1/s", "deadlocks per second")
	DBWALBytes       = load("db.wal_bytes", "wal_bytes", "bytes/s", "write-ahead log written per second")
	DBConnections    = load("db.connections", "connections", "connections", "connections of all databases")
	DBMaxConnections = limit("db.max_connections", "max_connections", "connections",
		"connections that ordinary users may open")
	DBCheckpoints = load("db.checkpoints", "checkpoints", "1/s", "checkpoints per second, timed and requested")
	DBCacheHits   = load("db.cache_hits", "cache_hits", "blocks/block",
		"share of requested blocks found in shared buffers")

	LockReaders  = load("lock.readers", "readers", "s", "age of the oldest transaction that holds a table")
	LockSchema   = load("lock.schema", "schema", "s", "age of the oldest transaction that locks a table as schema changes do")
	LockWriters  = load("lock.writers", "writers", "s", "age of the oldest transaction that writes to a table")
	LockSnapshot = load("lock.snapshot", "snapshot", "s", "age of the oldest snapshot of the database")

	HostCPU         = host("host.cpu", "cpu", "share", "share of the host's processors in use")
	HostMemoryUsed  = host("host.memory_used", "memory_used", "bytes", "memory in use on the host")
	HostMemoryTotal = limit("host.memory_total", "memory_total", "bytes", "memory of the host")
	HostDiskFree    = host("host.disk_free", "disk_free", "bytes", "free space on the data disk")
	HostDiskTotal   = limit("host.disk_total", "disk_total", "bytes", "size of the data disk")
	HostDiskRead    = host("host.disk_read", "disk_read", "bytes/s", "read from the host's disks per second")
	HostDiskWritten = host("host.disk_written", "disk_written", "bytes/s", "written to the host's disks per second")
	HostNetworkIn   = host("host.network_in", "network_in", "bytes/s",
		"received by the host per second, without loopback")
	HostNetworkOut = host("host.network_out", "network_out", "bytes/s", "sent by the host per second, without loopback")

	KeyLast        = limit("key.last", "key_last", "ids", "last value of an integer key or sequence")
	KeyFirst       = limit("key.first", "key_first", "ids", "first value of a sequence")
	KeyMax         = limit("key.max", "key_max", "ids", "largest value that a key's type or sequence allows")
	KeyTaken       = limit("key.taken", "key_taken", "ids", "next value of a key's sequence that a row already has")
	KeyCheckUpper  = limit("key.check_upper", "check_upper", "", "upper bound of a column by check constraints")
	KeyCheckLower  = limit("key.check_lower", "check_lower", "", "lower bound of a column by check constraints")
	KeyCheckLength = limit("key.check_length", "check_length", "characters",
		"greatest length of a column by check constraints")
	KeyColumnMax      = limit("key.column_max", "column_max", "", "largest value, or greatest length, in a column")
	KeyColumnMin      = limit("key.column_min", "column_min", "", "smallest value in a column")
	KeyColumnNulls    = limit("key.column_nulls", "column_nulls", "rows", "NULLs in a column")
	KeyPartitionEnd   = limit("key.partition_end", "partition_end", "", "end of the last range partition, a number")
	KeyPartitionUntil = limit("key.partition_until", "partition_until", "s",
		"end of the last range partition, in seconds since 1970")
	KeyPartitionDefault = limit("key.partition_default", "partition_default", "", "1 if there is a default partition")

	LimitPeak       = limit("limit.peak", "peak", "", "value of a series at the highest usage of each day")
	LimitMXIDAge    = age("limit.mxid_age", "mxid_age", "multixacts", "age of the oldest multixact")
	LimitXIDFreeze  = limit("limit.xid_freeze", "xid_freeze", "transactions", "age at which autovacuum always freezes")
	LimitMXIDFreeze = limit("limit.mxid_freeze", "mxid_freeze", "multixacts", "age at which autovacuum always freezes")
	LimitTableBytes = limit("limit.table_bytes", "table_bytes", "bytes", "largest size of a table's heap")
	LimitRecovery   = age("limit.recovery", "recovery", "s", "time of the last crash recovery, in seconds since 1970")
	LimitXIDAge     = age("limit.xid_age", "xid_age", "transactions", "age of the oldest unfrozen transaction ID")
)
