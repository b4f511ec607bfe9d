package findings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const auroraReadersSQL = "SELECT count(*) FROM aurora_replica_status() WHERE session_id <> 'MASTER_SESSION_ID'"

// CountReplicas returns the number of physical replicas that a primary has, connected or not.
func CountReplicas(ctx context.Context, dsn string) (int, error) {
	db, err := Connect(ctx, dsn)
	if err != nil {
		return 0, err
	}
	defer db.Close()

	var replicas, readers int
	var isAurora bool
	err = errors.Join(db.QueryRow(ctx, script("replica_count")).Scan(&replicas),
		db.QueryRow(ctx, "SELECT to_regproc('aurora_replica_status') IS NOT NULL").Scan(&isAurora))
	if isAurora {
		err = errors.Join(err, db.QueryRow(ctx, auroraReadersSQL).Scan(&readers))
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
	u := replicaUsage{used: []uint32{}}
	u.counted = f.list.Record("the number of replicas", f.db.QueryRow(ctx, script("replica_count")).Scan(&u.Known))
	if f.server.Aurora {
		var readers int
		u.counted = f.list.Record("the number of readers", f.db.QueryRow(ctx, auroraReadersSQL).Scan(&readers)) && u.counted
		u.Known += readers
	}
	u.Known = max(u.Known, len(f.Standbys))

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
