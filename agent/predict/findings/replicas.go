package findings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/postgres/conninfo"
)

// CountReplicas returns the number of physical replicas that a primary has, connected or not.
func CountReplicas(ctx context.Context, dsn string) (int, error) {
	db, err := Connect(ctx, dsn)
	if err != nil {
		return 0, err
	}
	defer db.Close()

	var isAurora bool
	if err := db.QueryRow(ctx, isAuroraSQL).Scan(&isAurora); err != nil {
		return 0, err
	}
	return countReplicas(ctx, db, isAurora)
}

// countReplicas also returns those that it could count despite an error.
func countReplicas(ctx context.Context, db *conninfo.Reader, isAurora bool) (int, error) {
	var replicas, readers int
	err := db.QueryRow(ctx, script("replica_count")).Scan(&replicas)
	if isAurora {
		const sql = "SELECT count(*) FROM aurora_replica_status() WHERE session_id <> 'MASTER_SESSION_ID'"
		err = errors.Join(err, db.QueryRow(ctx, sql).Scan(&readers))
	}
	return replicas + readers, err
}

// replicaUsage is what is known about the use of indexes on replicas.
type replicaUsage struct {
	Known, Read int      // the number of replicas, and of those with enough statistics
	counted     bool     // Known is reliable
	used        []uint32 // the indexes that were scanned
}

// Unread returns the number of replicas whose statistics are missing or too recent.
func (u replicaUsage) Unread() int { return max(0, u.Known-u.Read) }

func readReplicaUsage(ctx context.Context, f *finder) replicaUsage {
	count, err := countReplicas(ctx, f.db, f.server.Aurora)
	u := replicaUsage{Known: max(count, len(f.Standbys)), counted: f.list.Record("the number of replicas", err), used: []uint32{}}

	standbys := slices.Clone(f.Standbys)
	for i, replica := range f.Replicas {
		var s Standby
		if f.list.Record(fmt.Sprint("replica ", i+1), replica.QueryRow(ctx, script("replica")).Scan(&s.Used, &s.Since)) {
			standbys = append(standbys, s)
		}
	}
	for _, s := range standbys {
		u.used = append(u.used, s.Used...)
		if !s.Since.IsZero() && time.Since(s.Since) >= f.MinStatistics {
			u.Read++
		}
	}
	return u
}
