package sampler

import (
	"context"
	"fmt"
	"foreshadow/agent/postgres/catalog"

	"foreshadow/forecast"
	"foreshadow/forecast/series"

	"github.com/jackc/pgx/v5"
)

// readTables reads the sizes and row statistics of the largest tables.
func (s *Sampler) readTables(ctx context.Context, b *batch) error {
	rows, _ := s.db.Query(ctx, sqlFile("tables"), s.objects) // ForEachRow returns the error
	var name string
	var table, index, toast, live, dead, inserted, deleted *float64
	_, err := pgx.ForEachRow(rows, []any{&name, &table, &index, &toast, &live, &dead, &inserted, &deleted}, func() error {
		if table == nil || index == nil || toast == nil { // dropped concurrently
			return nil
		}
		b.add(series.VolumeHeapBytes, name, *table-*toast)
		b.add(series.VolumeIndexBytes, name, *index)
		b.add(series.VolumeToastBytes, name, *toast)
		b.add(series.VolumeLiveRows, name, *live)
		b.add(series.VolumeDeadRows, name, *dead)
		b.add(series.VolumeRowsInserted, name, *inserted)
		b.add(series.VolumeRowsDeleted, name, *deleted)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read table sizes: %w", err)
	}
	return nil
}

// readReferences reads foreign keys, which are used to forecast tables without a creation time, and partitions.
func (s *Sampler) readReferences(ctx context.Context, _ *batch) error {
	references, err := catalog.References(ctx, s.db)
	if err != nil {
		return fmt.Errorf("read foreign keys: %w", err)
	}
	partitions, err := catalog.Rows[forecast.Reference](ctx, s.db, sqlFile("partitioned"))
	if err != nil {
		return fmt.Errorf("read partitions: %w", err)
	}
	s.mu.Lock()
	s.references, s.partitions = references, partitions
	s.mu.Unlock()
	return nil
}
