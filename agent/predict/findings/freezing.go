package findings

import (
	"context"
	"time"
)

// freezing is a large table that approaches its anti-wraparound vacuum.
type freezing struct {
	subject
	Object, Name       string
	Bytes, Age, MaxAge float64
	Partition          bool
}

func checkFreezing(ctx context.Context, f *finder) error {
	tables, err := query[freezing](ctx, f.db, script("freezing"), f.LargeTable/10, LockedTables(ctx, f.db, &f.list))
	if err != nil || len(tables) == 0 {
		return err
	}
	pace := f.TransactionRate
	if pace == 0 {
		pace, err = measureRate(ctx, f, "SELECT max(age(datfrozenxid)) FROM pg_database")
	}

	for _, t := range tables {
		s := publicSubject("freeze_vacuum", t.Object, Info)
		s.project(f.At, t.MaxAge-t.Age, pace)

		// The vacuum itself is routine, so it has no early date. Partitions are the likeliest to meet unattended DDL.
		s.Limit.P10, s.severity = time.Time{}, Info
		if t.Bytes >= 10*f.LargeTable || t.Partition && t.Bytes >= f.LargeTable {
			s.severity = Warning
		}
		f.add("freeze_vacuum", t, s)
	}
	return err
}
