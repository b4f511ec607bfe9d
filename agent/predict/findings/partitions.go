package findings

import (
	"context"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// partitions describes the last partition of a table, and the ones to add.
type partitions struct {
	subject
	Table                                uint32
	Name, Label, Key, Last, Ends         string
	Owner, Options, Excluded, Tablespace string
	Timed, Nested, Full                  bool
	Ranges, ForeignKeys                  []string
	Default                              string
	DefaultBytes                         float64
	Next                                 []forecast.NextPartition
	From, To                             string

	StepDays, NoticeDays float64 // the width of a partition, and how early its end is reported
	Width                float64 // of the last partition, if the key is a number
	Scheduled, Partman   bool
	Count                int     // of the range partitions
	EndSeconds           float64 // of the last partition, since 1970
	RetentionDays        float64 // 0 unless a job appears to drop old partitions

	Identity   string // the definition of the last partition's replica identity index, from USING on
	Grants     []struct{ Privilege, Grantee string }
	Secured    bool        // the last partition has row security
	Unfinished bool        // an interrupted fix has left its constraint on the default partition
	State      fingerprint `json:"-"`
}

// Overflows reports whether the default partition accepts the rows beyond the last range.
func (p *partitions) Overflows() bool { return p.Default != "" && !p.Unfinished }

// Locks returns the tables that are locked exclusively to attach a partition.
func (p *partitions) Locks() []string {
	if p.Default == "" {
		return nil
	}
	return []string{p.Name, p.Default}
}

// PartitionOutlook describes the time partitions that keep a table as far ahead after a period as it is now. key is
// schema.table.column. The result is empty if there is no such table, and has at most 3,000 partitions. pg_partman is
// recognized by the name of its template table, so a table with a custom template counts as any other table.
func PartitionOutlook(ctx context.Context, db *conninfo.Reader, key string, period time.Duration) (forecast.PartitionOutlook, error) {
	found, err := query[partitions](ctx, db, script("excluded", "partitions"), key, true, 1, 0, period.Seconds())
	if err != nil || len(found) == 0 {
		return forecast.PartitionOutlook{}, err
	}

	p := found[0]
	return forecast.PartitionOutlook{
		Table:           p.Name,
		Last:            p.Last,
		Partitions:      p.Count,
		End:             time.Unix(int64(p.EndSeconds), 0),
		Width:           time.Duration(p.StepDays * float64(day)),
		Next:            p.Next,
		Partman:         p.Partman,
		Scheduled:       p.Scheduled,
		HasEmptyDefault: p.Default != "" && p.DefaultBytes == 0,
		Retention:       time.Duration(p.RetentionDays * float64(day)),
	}, nil
}

func explainPartitions(ctx context.Context, f *finder, l forecast.Limit) error {
	days := l.P10.Sub(f.At).Hours() / 24
	isTimestamp := l.Unit != "ids" && l.Unit != forecast.UnitUnixTime
	found, err := query[partitions](ctx, f.db, script("excluded", "partitions"), l.Object, isTimestamp, days, l.Current, 0)

	for _, p := range found {
		if p.State, err = f.readFingerprint(ctx, p.Last); err != nil {
			return err
		}
		if ticks := forecast.Ticks(l.Max, l.Max); !p.Timed && ticks > 0 && l.Basis.Model == limits.ModelPresent { // Unix times
			p.Timed, p.StepDays = true, p.Width/float64(ticks)/day.Seconds()
			p.NoticeDays = min(p.NoticeDays, 60*p.StepDays)
		}

		switch {
		case days > p.NoticeDays && !p.Unfinished:
		case days < -30 && p.DefaultBytes == 0:
			f.list.Note("The last partition of %s ended long ago (%s), so the table is assumed to receive no current rows.",
				p.Label, p.Ends)
		case days > 0 && p.Scheduled && !p.Unfinished:
			f.list.Note("The partitions of %s end at %s. They have been added regularly, so a job is assumed to add the next.",
				p.Label, p.Ends)
		case p.Partman && p.Timed && days > 2*p.StepDays:
			f.list.Note("The partitions of %s end at %s. pg_partman is assumed to add the next.", p.Label, p.Ends)
		case p.Overflows():
			f.add("partitions", p, subject{Limit: l, table: p.Table, severity: Warning})
		default:
			f.add("partitions", p, subject{Limit: l, table: p.Table})
		}
	}
	return err
}
