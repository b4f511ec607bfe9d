package findings

import (
	"context"
	"slices"
	"time"
)

// partitionLocks describes the locks that a statement takes if it cannot exclude any partition of a table.
type partitionLocks struct {
	subject
	Object, Key               string
	Partitions, Filled, Locks float64 // Filled counts the partitions with rows; Locks includes their indexes
	FastPath                  float64 // the locks that a session can take without the shared lock table
	Days                      int     // the time that the bounds span; 0 unless they are dates

	Statement *busyStatement `json:"-"`
}

func checkPartitionLocks(ctx context.Context, f *finder, s *busyStatement, relation int) error {
	const kind = "partition_locks"
	r := s.parsed.Relations[relation]
	if s.Rate < 1 || s.Calls < 50 || r.Written && s.parsed.Command == "INSERT" {
		return nil
	}

	tables, err := query[partitionLocks](ctx, f.db, script("partition_locks"), r.Schema, r.Name)
	for _, t := range tables {
		object, sharedPerSecond := statementObject(t.Object, s.QueryID), s.Rate*(t.Locks-t.FastPath)
		prunes := slices.Contains(s.searchedColumns(relation), t.Key) || s.Blocks < t.Filled/2
		if prunes || t.Locks < 100 || sharedPerSecond < 1000 || f.list.has(kind, object) {
			continue
		}

		about := privateSubject(kind, object, Info, 0)
		if sharedPerSecond >= 10_000 {
			about.severity = Warning
		}
		if t.Days > 0 && t.Days < 3650 {
			about.Limit.P50 = f.At.Add(time.Duration(t.Days) * day)
			about.Limit.P90 = about.Limit.P50
		}
		t.Statement = s
		f.add(kind, t, about)
	}
	return err
}
