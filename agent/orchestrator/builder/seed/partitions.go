package seed

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/forecast"
	"foreshadow/sql/quote"
)

// Maintenance describes what a job does to the time partitions of a table until the horizon. Names and bounds are SQL.
type Maintenance struct {
	Table     string
	Last      string // the partition that new ones are modeled on
	Next      []forecast.NextPartition
	Reason    string        // why a job is assumed
	Retention time.Duration // 0 if no partitions are dropped, or if only pg_partman's configuration says so
}

// addedPartitions describes the partitions that the primary does not have yet.
type addedPartitions struct {
	labels  []string
	entries []restore.Entry // their indexes and keys, as a dump would have them
}

// addPartitions creates the future partitions in the instance, without indexes, and in the temporary database, whose
// schema is complete.
func addPartitions(ctx context.Context, o Options, shape *dataset.Session) (added addedPartitions, err error) {
	if len(o.Maintained) == 0 {
		return added, nil
	}
	instance, err := dataset.Connect(ctx, o.Server, o.Database)
	if err != nil {
		return added, err
	}
	defer instance.Close(ctx)
	for _, db := range []*dataset.Session{shape, instance} {
		if err := restore.SetSearchPath(ctx, db.PgConn(), o.SearchPath); err != nil {
			return added, err
		}
	}

	for _, m := range o.Maintained {
		before := len(added.labels)
		for _, next := range m.Next {
			err := added.add(ctx, shape, instance, m, next)
			if dataset.HasState(err, "42") { // the schema has changed meanwhile, or another table has the name
				shape.Report.Omit(next.Name, "not created: "+dataset.Reason(err))
				break
			}
			if err != nil {
				return added, fmt.Errorf("add partition %s: %w", next.Name, err)
			}
		}
		shape.Report.Note(m.Table, fmt.Sprintf("%d partitions were added, because %s", len(added.labels)-before, m.Reason))
	}
	return added, nil
}

// add creates a partition without superuser rights, because creating an index can call the application's functions.
func (a *addedPartitions) add(ctx context.Context, shape, instance *dataset.Session, m Maintenance,
	next forecast.NextPartition) error {
	var label, create, setOwner string
	bounds := fmt.Sprintf("FROM (%s) TO (%s)", next.From, next.To)
	err := shape.Admin.QueryRow(ctx, sqlFile("add_partition"), m.Table, m.Last, next.Name, bounds).Scan(&label, &create, &setOwner)
	if err != nil {
		return err
	}
	for _, db := range []*dataset.Session{shape, instance} {
		if err := db.Run(ctx, create); err != nil {
			return err
		}
		if _, err := db.Admin.Exec(ctx, setOwner); err != nil {
			return err
		}
	}

	entries, err := catalog.Rows[restore.Entry](ctx, shape.Admin, sqlFile("partition_entries"), next.Name)
	a.labels = append(a.labels, label)
	a.entries = append(a.entries, entries...)
	return err
}

// insertInto adds the entries before the foreign keys of a dump. A foreign key needs a valid index, and the index of a
// partitioned table is valid once all partitions have it.
func (a *addedPartitions) insertInto(post []restore.Entry) []restore.Entry {
	position := slices.IndexFunc(post, func(e restore.Entry) bool { return e.Kind == "FK CONSTRAINT" })
	if position < 0 {
		position = len(post)
	}
	return slices.Insert(post, position, a.entries...)
}

// retention drops the partitions that will have expired at the horizon, even if pg_partman would only detach them.
type retention struct {
	db     *dataset.Session
	schema *dataset.Schema
	opts   Options

	expired map[*dataset.Table][]expiredPartition
}

type expiredPartition struct {
	Root, Label, Name string
	Labels            []string // of the partition and its subpartitions
	IsDueSoon         bool     // it has rows, and expires within its own width from today
}

// plan finds the expired partitions. A table that has reached its retention keeps its size, and replaces its rows.
func (r *retention) plan(ctx context.Context) error {
	r.expired = map[*dataset.Table][]expiredPartition{}
	for _, m := range r.opts.Maintained {
		period, err := r.readPeriod(ctx, m)
		if err != nil {
			return fmt.Errorf("read the retention of %s: %w", m.Table, err)
		}
		if period == "" || r.schema.Secured { // under row security, a row can hide others
			continue
		}

		expired, err := catalog.Rows[expiredPartition](ctx, r.db.Admin, sqlFile("expired_partitions"), m.Table, period,
			r.opts.From, r.opts.To)
		if err != nil {
			return fmt.Errorf("find the expired partitions of %s: %w", m.Table, err)
		}
		for _, p := range expired {
			t := r.schema.Relations[p.Root].Root
			r.expired[t] = append(r.expired[t], p)
			t.HasSteadySize = t.HasSteadySize || p.IsDueSoon
		}
	}
	return nil
}

// readPeriod returns a table's retention as an interval, or "".
func (r *retention) readPeriod(ctx context.Context, m Maintenance) (string, error) {
	schemas, err := catalog.On(r.db.Admin)(ctx,
		"SELECT extnamespace::regnamespace::text FROM pg_catalog.pg_extension WHERE extname = 'pg_partman'")
	if err != nil {
		return "", err
	}
	for _, schema := range schemas {
		periods, err := catalog.On(r.db.Conn)(ctx, fmt.Sprintf("SELECT coalesce(retention, '') FROM %s.part_config "+
			"WHERE parent_table = array_to_string(parse_ident(%s), '.')",
			schema, quote.Literal(m.Table)))
		if err != nil || len(periods) > 0 {
			return strings.Join(periods, ""), err
		}
	}
	if m.Retention == 0 {
		return "", nil
	}
	return fmt.Sprintf("%.0f seconds", m.Retention.Seconds()), nil
}

// drop runs after the constraints exist, so that a partition stays if other rows refer to it, as on the primary.
func (r *retention) drop(ctx context.Context) error {
	for _, t := range r.schema.Tables {
		dropped := 0
		lostRows := false
		for _, p := range r.expired[t] {
			var rows int64
			var parent string
			query := fmt.Sprintf("SELECT (SELECT count(*) FROM %s), inhparent::regclass::text FROM pg_inherits "+
				"WHERE inhrelid = %s::regclass", p.Name, quote.Literal(p.Name))
			if err := r.db.Scan(ctx, query, &rows, &parent); err != nil {
				return fmt.Errorf("count the rows of %s: %w", p.Label, err)
			}

			err := r.db.Runf(ctx, "ALTER TABLE %s DETACH PARTITION %s; DROP TABLE %s", parent, p.Name, p.Name)
			if dataset.ServerError(err) != nil {
				r.db.Notef(t, "the expired partition %s was kept: %s", p.Label, dataset.Reason(err))
				continue
			}
			if err != nil {
				return err
			}
			dropped++
			maps.DeleteFunc(r.schema.Relations, func(label string, _ dataset.Relation) bool { return slices.Contains(p.Labels, label) })
			t.Target = max(t.Target-rows, min(t.Target, 0))
			t.Shrunk = true
			lostRows = lostRows || rows > 0
		}
		if dropped > 0 {
			r.db.Notef(t, "%d partitions were dropped, because they expire before the horizon", dropped)
		}
		if lostRows {
			r.reportOutdatedSummaries(t)
		}
	}
	return nil
}

func (r *retention) reportOutdatedSummaries(child *dataset.Table) {
	for _, t := range r.schema.Tables {
		for _, d := range t.Derived {
			if d.Child == child && d.Column.IsQuantity() {
				r.db.Report.BreakRule(t.Label(), d.Column.Name, "still includes the expired rows of "+child.Label())
			}
		}
	}
}
