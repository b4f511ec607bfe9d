package predict

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/database/cache"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/csvfile"
	"foreshadow/forecast/series"
	"foreshadow/sql/history"
)

// inputs holds the data and parameters from which one run is computed.
type inputs struct {
	samples samples
	p       Params
	lsn     history.LSN
	volumes volumes
	loads   loads
	schema  []forecast.SchemaEvent
	watched time.Time         // schema events are complete from this time
	learned []forecast.Sample // samples to store: today's counts and the derived history
}

// reader reads the inputs of runs and caches what changes rarely. Runner.turn guards the cache.
type reader struct {
	o             *Options
	rows          Rows
	tables        map[uint32]*tableCache // by OID
	uses          *cache.Cache           // a []columnUse for each OID; their extremes are values of rows
	lastStatement time.Time              // time of the last DDL statement read
}

func newReader(o *Options, rows Rows) *reader {
	return &reader{o: o, rows: rows, tables: map[uint32]*tableCache{}, uses: o.Caches.New()}
}

func (r *reader) gather(ctx context.Context, p Params) (*inputs, error) {
	in := &inputs{samples: samples{at: r.o.Clock().UTC()}, p: p}
	var err error
	if in.lsn, _, err = r.o.Store.Position(ctx); err != nil {
		return nil, fmt.Errorf("read position: %w", err)
	}
	if in.samples.series, err = storedSeries(ctx, r.o.Store); err != nil {
		return nil, err
	}
	in.samples.cut()
	if err := in.samples.readReadings(ctx, r.o.Store); err != nil {
		return nil, err
	}

	in.learned = in.samples.newPeaks()
	if in.schema, in.watched, err = r.schemaEvents(ctx); err != nil {
		return nil, err
	}
	in.samples.rename(in.schema)
	in.loads = loads{samples: in.samples, p: p}
	if in.loads.events, err = ReadEvents(r.o.Events, csvfile.Format{}); err != nil {
		r.o.Log.Warn("could not read known events; forecasting without them", "error", err)
	}
	return in, r.gatherVolumes(ctx, in)
}

func (r *reader) gatherVolumes(ctx context.Context, in *inputs) error {
	relations, err := r.rows.Relations(ctx)
	if err != nil {
		return fmt.Errorf("read relations: %w", err)
	}
	v := &in.volumes
	v.samples, v.p, v.ranges = in.samples, in.p, in.samples.withUnixTimes(r.o.Ranges())
	partitions, ancestors := r.o.Partitions(), map[string][]string{}
	for _, p := range partitions {
		ancestors[p.Child] = append(ancestors[p.Child], p.Parent)
	}

	for _, rel := range relations {
		t, err := r.gatherTable(ctx, in, rel, ancestors[rel.Schema+"."+rel.Name])
		if err == nil {
			err = ctx.Err() // the scans of thousands of tables must not delay a shutdown
		}
		if err != nil {
			return fmt.Errorf("read history of %s.%s: %w", rel.Schema, rel.Name, err)
		}
		v.tables = append(v.tables, t)
	}

	in.addExcludedTables(r.o.excludedTables())
	slices.SortFunc(v.tables, func(a, b table) int { return strings.Compare(a.relation, b.relation) })
	v.chooseParents(r.o.References())
	v.addGroups(partitions)
	in.learned = append(in.learned, v.groupSamples()...)
	return nil
}

func storedSeries(ctx context.Context, store Store) (map[string]forecast.Series, error) {
	stored, err := store.Series(ctx, forecast.SeriesFilter{})
	if err != nil {
		return nil, fmt.Errorf("read series: %w", err)
	}
	byID := map[string]forecast.Series{}
	for _, s := range stored {
		byID[s.ID] = s
	}
	return byID, nil
}

// ReadEvents reads a CSV file of known load events. It returns none if no file is named.
func ReadEvents(file string, format csvfile.Format) ([]forecast.Event, error) {
	if file == "" {
		return nil, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("open events: %w", err)
	}
	defer f.Close()
	events, err := csvfile.Events(f, format)
	if err != nil {
		return nil, fmt.Errorf("read events in %s: %w", file, err)
	}
	return events, nil
}

func (r *reader) gatherTable(ctx context.Context, in *inputs, rel change.Relation, ancestors []string) (table, error) {
	t := table{relation: rel.Schema + "." + rel.Name, toastable: countToastable(rel.Columns)}
	m, err := r.count(ctx, rel, len(ancestors) > 0, in.samples.at)
	if err != nil {
		return t, err
	}
	t.rows = float64(m.rows)
	in.samples.measureSizes(&t)
	t.history = series.VolumeRows.Series(t.relation)
	if t.columns, err = r.columnUses(ctx, in.samples, rel, ancestors); err != nil {
		return t, err
	}

	if len(m.counts) > 0 {
		t.created = creation{rel, m.created, m.start, m.counts}
		in.samples.deriveHistory(&t)
		in.learned = append(in.learned, in.samples.unstored(t)...)
	}
	t.history = overlay(t.history, in.samples.series[t.history.ID], t.rows, in.samples.at)
	deleted, counted := in.samples.last(series.VolumeRowsDeleted.Of(t.relation))
	t.insertOnly = counted && deleted == 0 && slices.IsSorted(known(t.history.Values))
	rowsNow := forecast.Sample{Series: series.VolumeRows.Series(t.relation), At: in.samples.at, Value: t.rows}
	in.learned = append(append(in.learned, rowsNow), t.columnSamples(in.samples.at)...)
	return t, nil
}
