package ingest

import (
	"context"
	"errors"
	"slices"
	"time"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
)

// Small tables are copied together: in one snapshot, and stored in one transaction.
const (
	smallTables = 64               // tables per group
	smallRows   = 10_000           // by the planner's estimate
	smallPart   = 512              // maximum size as a fraction of Options.Part: 128 kB by default
	smallHold   = 10 * time.Second // timeout of one snapshot
)

func countSmall(tables []capture.Table) (n int) {
	for i := range tables {
		if tables[i].Rows <= smallRows {
			n++
		}
	}
	return n
}

// divide groups the small tables, which are copied first, and returns the others.
func (c *copier) divide(todo []*capture.Table) (others []*capture.Table) {
	var small []*capture.Table
	for _, t := range todo {
		if t.Rows > smallRows {
			others = append(others, t)
		} else {
			small = append(small, t)
		}
	}
	c.small = slices.AppendSeq(c.small, slices.Chunk(small, smallTables))
	return others
}

// copySmall copies a group of tables. Tables that turn out to be large or that fail are queued to be copied singly.
func (c *copier) copySmall(ctx context.Context, group []*capture.Table) error {
	var read []*shadow.Small
	var at capture.Bounds
	by, oids := make(map[uint32]*capture.Table, len(group)), make([]uint32, len(group))
	for i, t := range group {
		oids[i] = t.Relation.OID
		by[oids[i]] = t
	}

	err := c.o.Source.InSlotSnapshot(ctx, c.snap, oids, smallHold,
		func(ctx context.Context, l *capture.TableSnapshot) (err error) {
			at = l.Bounds
			read, err = c.readSmall(ctx, l)
			return err
		})
	if err == nil && len(read) > 0 {
		err = c.o.Store.LoadSmall(read, at.LSN, at.Time, filter(at))
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		c.o.Log.Debug("small tables are copied one by one", "tables", len(group), "reason", err)
		read = nil
	} else {
		c.o.Log.Debug("copied small tables", "tables", len(read))
	}

	for _, s := range read {
		t := by[s.Relation.OID]
		delete(by, s.Relation.OID)
		c.progress.updateCopy(t, func(o *Operation) { o.Phase, o.Done, o.Total = PhaseDone, s.Rows, s.Rows })
		c.tables.succeed(t.Relation.OID)
	}

	c.update(func() {
		c.advanced = c.advanced || len(read) > 0
		for _, t := range group {
			if by[t.Relation.OID] != nil {
				c.todo = append(c.todo, t)
			}
		}
	})
	return nil
}

func (c *copier) readSmall(ctx context.Context, l *capture.TableSnapshot) (read []*shadow.Small, err error) {
	small, err := l.Small(ctx, c.o.Part/smallPart)
	if err != nil {
		return nil, err
	}
	for i := range l.Tables {
		t := &l.Tables[i]
		if !small[t.Relation.OID] {
			continue
		}
		s := c.o.Store.Small(&t.Relation)
		if !t.HasIdentity() {
			s.Note = insertsOnly
		}
		switch err := l.ReadTable(ctx, t, s.Row); {
		case errors.Is(err, shadow.ErrNotSmall):
		case err != nil:
			return nil, err
		default:
			read = append(read, s)
		}
	}
	return read, nil
}
