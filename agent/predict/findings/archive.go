package findings

import (
	"context"
	"time"

	"foreshadow/sql/online"
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

// oldShare is the fraction of a table that must be old for advice to be worthwhile.
const oldShare = 0.3

// oldRows describes how the old rows of a growing table can be archived.
type oldRows struct {
	subject
	Table                                 uint32
	Name, Schema, Column, Owner, Excluded string
	Cutoff, Boundary, Droppable           string // dates
	Archive, First, FirstKey              string // new names
	Stored                                string // the columns that are not generated
	Partitioned                           bool
	Unchanged                             bool // the statistics count no update or deletion
	Replaceable                           bool // a partitioned table can take its place
	Partitions                            []string
	Freed                                 float64
	Months                                []struct{ Name, From, To string }
	Moved, Locks                          []string
	Key                                   *struct {
		Name, Columns string
		Complete      bool
	}

	State               fingerprint `json:"-"`
	Aging               Aging       `json:"-"`
	Watched             bool        `json:"-"` // the change history is long enough
	Days, Monthly       float64     `json:"-"`
	DiskFull, Postponed time.Time   `json:"-"`
}

// ExtendsKey reports whether partitioning must add its column to the primary key.
func (o *oldRows) ExtendsKey() bool { return o.Key != nil && !o.Key.Complete }

// IsReplaced returns an SQL condition that is true once a partitioned table has taken the table's place.
func (o *oldRows) IsReplaced() string {
	return quote.Literal(o.Name) + "::regclass IN (SELECT partrelid FROM pg_partitioned_table)"
}

// ExtendedKey returns the index of the new primary key.
func (o *oldRows) ExtendedKey() online.Build {
	return online.Build{Schema: o.Schema, Table: o.Name, Index: o.FirstKey, Unique: true,
		Method: "(" + o.Key.Columns + ", " + o.Column + ")", Obsolete: o.IsReplaced()}
}

// checkOldRows finds growing tables whose old rows no longer change. The evidence is the agent's change history or,
// without one, statistics that count no update or deletion at all.
func checkOldRows(ctx context.Context, f *finder) error {
	counted := f.server.StatisticsSeconds >= f.MinStatistics.Seconds() && !f.server.Standby
	for _, a := range f.Tables {
		watched := a.WatchedDays > 0 && time.Duration(a.WatchedDays)*day >= f.MinStatistics
		found, err := query[oldRows](ctx, f.db, script("excluded", "archive"), a.Relation, a.Column, a.KeepDays,
			watched, counted, LockedTables(ctx, f.db, &f.list))
		if err != nil {
			return err
		}
		for _, o := range found {
			if o.State, err = f.readFingerprint(ctx, o.Name); err != nil {
				return err
			}
			o.Aging, o.Watched, o.Days, o.Monthly = a, watched, f.server.StatisticsDays(), 30*a.Daily
			adviseOnOldRows(f, o, counted)
		}
	}
	return nil
}

func adviseOnOldRows(f *finder, o *oldRows, counted bool) {
	a, disk := o.Aging, f.disk("host")
	settled := o.Watched || len(o.Partitions) > 0
	if !o.Partitioned {
		settled, o.Freed = o.Watched || counted && o.Unchanged, a.OldBytes
	}
	o.DiskFull, o.Postponed = disk.P50, postponed(disk, f.At, o.Freed)

	switch {
	case !settled && a.OldBytes >= oldShare*a.Bytes:
		f.list.Note("Table %s has %s of rows older than %d days. Only the change history of an agent, or longer "+
			"statistics, can show whether they still change.", a.Relation, units.Size(a.OldBytes), a.KeepDays)
	case o.Freed < oldShare*a.Bytes:
	case !disk.P50.IsZero():
		f.add("archive", o, privateSubject("archive", a.Relation, Warning, o.Table))
	case o.Partitioned:
		f.add("archive", o, privateSubject("archive", a.Relation, Info, o.Table))
	case a.Bytes >= f.LargeTable && o.Replaceable:
		f.add("partitioning", o, privateSubject("partitioning", a.Relation, Info, o.Table))
	}
}
