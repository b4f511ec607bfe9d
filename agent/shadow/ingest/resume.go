package ingest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// maxChangedKeys limits the changed rows that a resumed copy rereads by key. With more, the copy starts over.
const maxChangedKeys = 100_000

// interrupted is an interrupted table copy. Its durable parts show one snapshot, and the job's reader a later one. An
// unchanged row keeps its page, so the copied pages differ only in rows whose keys were streamed in between.
type interrupted struct {
	job
	keys     map[string][]change.Value
	unusable string // why the durable parts cannot be used
}

// resumeInterrupted resumes interrupted copies and adds all other tables to c.todo.
func (c *copier) resumeInterrupted(ctx context.Context, todo []*capture.Table) (err error) {
	cut := map[uint32]*interrupted{}
	defer func() {
		for _, x := range cut {
			x.r.Close()
		}
	}()

	begun, err := c.o.Store.InterruptedCopies()
	if err != nil {
		return err
	}
	for _, t := range todo {
		if !slices.Contains(begun, t.Relation.OID) {
			c.todo = append(c.todo, t)
			continue
		}
		switch x, err := c.openInterrupted(ctx, t); {
		case err != nil:
			if err := c.handleError(t, err); err != nil {
				return err
			}
		case x == nil:
			c.todo = append(c.todo, t)
		default:
			cut[t.Relation.OID] = x
		}
	}

	if len(cut) == 0 {
		return nil
	}
	if err := c.readChangedKeys(ctx, cut); err != nil {
		return err
	}

	for oid, x := range cut {
		delete(cut, oid)
		if err := c.resumeTable(ctx, x); err != nil {
			return err
		}
	}
	return nil
}

// openInterrupted returns nil if the copy has to start over.
func (c *copier) openInterrupted(ctx context.Context, t *capture.Table) (*interrupted, error) {
	load, err := c.o.Store.Unfinished(t.Relation.OID)
	if err != nil || load == nil || len(load.Done) == 0 {
		return nil, err
	}
	r, err := c.o.Source.Open(ctx, t.Relation.OID, nil, c.maxWait)
	if errors.Is(err, capture.ErrDropped) {
		return nil, nil // openTable handles it
	}
	if err != nil {
		return nil, err
	}

	x := &interrupted{job: job{t: t, r: r, load: load}, keys: map[string][]change.Value{}}
	switch {
	case load.Lapsed:
		x.unusable = "it was not published continuously"
	case load.Relation.Identity == change.IdentityNothing || !t.HasIdentity():
		x.unusable = "it has no replica identity"
	case r.Unplannable:
		x.unusable = "the primary can read it only as a whole"
	case r.Whole.File != load.Done[0].File:
		x.unusable = "it has been rewritten or truncated"
	case !isUnaltered(&load.Relation, &r.Relation):
		x.unusable = "its columns have changed"
	default:
		return x, nil
	}
	c.discard(x)
	return nil, nil
}

func isUnaltered(was, now *change.Relation) bool {
	return table.SameShape(was, now) && reflect.DeepEqual(was.Trace, now.Trace)
}

func (c *copier) discard(x *interrupted) {
	c.discarded = true
	x.r.Close()
	c.o.Log.Info("the copy of a table starts over", "table", fullName(&x.r.Relation), "reason", x.unusable)
	c.progress.updateCopy(x.t, func(o *Operation) { o.Message = "started over: " + x.unusable })
}

var errReached = errors.New("reached the snapshots")

// readChangedKeys collects the keys that have changed up to the new snapshots.
func (c *copier) readChangedKeys(ctx context.Context, cut map[uint32]*interrupted) (err error) {
	until := history.LSN(0)
	for _, x := range cut {
		until = max(until, x.r.Reach())
	}
	if c.background != nil {
		defer c.o.flushSoon(ctx).Stop()
		err = c.progress.waitForStream(ctx, until)
	} else {
		err = c.readAhead(ctx, cut, until)
	}
	if err != nil {
		return err
	}

	for _, x := range cut {
		err := x.load.Backlog(ctx, func(ch *change.Change) {
			if x.unusable == "" {
				x.addChange(ch)
			}
		})
		if errors.Is(err, shadow.ErrOutdated) {
			x.unusable = "its columns have changed"
		} else if err != nil {
			return err
		}
	}
	return nil
}

// readAhead collects keys from the stream without storing it. The same changes are streamed again after the copies.
func (c *copier) readAhead(ctx context.Context, cut map[uint32]*interrupted, until history.LSN) error {
	st, err := c.o.Store.State(ctx)
	if err != nil {
		return err
	}

	err = c.o.Source.Stream(ctx, stored(c.o.Store, st), func(e capture.Event) error {
		switch {
		case e.Tx == nil && e.Idle >= until, e.Tx != nil && e.Tx.CommitLSN >= until:
			return errReached
		case e.Tx == nil:
			return nil
		}
		for i := range e.Tx.Changes {
			ch := &e.Tx.Changes[i]
			if ch.Relation != nil {
				if x := cut[ch.Relation.OID]; x != nil && x.unusable == "" && !x.load.Shows(e.Tx.CommitLSN, e.Tx.XID) {
					x.addChange(ch)
				}
			}
			ch.RemoveFiles() // they will be streamed again
		}
		return nil
	})
	if errors.Is(err, errReached) {
		return nil
	}
	return err
}

func (x *interrupted) addChange(ch *change.Change) {
	if ch.Op == change.Truncate {
		x.unusable = "it has been truncated"
		return
	}
	places := x.findKey(ch.Relation)
	if places == nil {
		x.unusable = "rows without a key have changed"
		return
	}
	for _, row := range [][]change.Value{ch.Before, ch.After} {
		if row != nil {
			x.addKey(row, ch.Before, places)
		}
	}
	if len(x.keys) > maxChangedKeys {
		x.unusable = fmt.Sprintf("more than %d of its rows have changed", maxChangedKeys)
	}
}

// findKey returns the indexes of the key columns in a streamed relation, or nil if it has no key or a different one.
func (x *interrupted) findKey(rel *change.Relation) (places []int) {
	if rel.Identity == change.IdentityFull {
		return nil
	}
	for _, k := range table.Keys(&x.load.Relation) {
		i := slices.IndexFunc(rel.Columns, func(o change.Column) bool { return o.Name == x.load.Relation.Columns[k].Name && o.Key })
		if i < 0 {
			return nil
		}
		places = append(places, i)
	}
	return places
}

// addKey stores a row's key as an otherwise empty row. An unchanged TOAST value in the key comes from the old row.
func (x *interrupted) addKey(row, before []change.Value, places []int) {
	key := make([]change.Value, len(x.load.Relation.Columns))
	for n, i := range table.Keys(&x.load.Relation) {
		v := row[places[n]]
		if v.State != change.Set && before != nil {
			v = before[places[n]]
		}
		if v.State != change.Set || table.Marked(v.Text, false) || table.Marked(v.Text, true) {
			x.unusable = "a change lacks its key"
			return
		}
		key[i] = change.Value{State: change.Set, Text: slices.Clone(v.Text)}
	}
	x.keys[string(table.PackRow(nil, key))] = key
}

// resumeTable updates the durable parts to the new snapshot, and queues the remaining pages.
func (c *copier) resumeTable(ctx context.Context, x *interrupted) error {
	n, err := 0, error(nil)
	if x.unusable == "" {
		n, err = c.replaceChanged(ctx, x)
	}
	switch {
	case errors.Is(err, shadow.ErrAsText):
		x.unusable = "a changed key does not fit its column's stored type"
	case errors.Is(err, capture.ErrRetry), errors.As(err, new(*capture.Unreadable)):
		x.unusable = err.Error()
	case err != nil:
		x.r.Close()
		return c.handleError(x.t, err)
	}

	if x.unusable != "" {
		c.discard(x)
		c.todo = append(c.todo, x.t)
		return nil
	}

	message := fmt.Sprintf("resumed: %d rows were kept, of which %d had changed and were read again", x.load.Rows, n)
	c.o.Log.Info("resumed the copy of a table", "table", fullName(&x.r.Relation), "rows_kept", x.load.Rows,
		"keys_changed", len(x.keys), "rows_read_again", n)
	x.left = splitPages(&x.r.Copied, x.load.Done, c.bytes)
	c.add(&x.job)
	c.progress.updateCopy(x.t, func(o *Operation) { o.Message = message })
	if len(x.left) == 0 {
		return c.finish(ctx, &x.job)
	}
	return nil
}

// replaceChanged deletes the changed rows from the durable parts, and rereads those that are now in the same pages.
func (c *copier) replaceChanged(ctx context.Context, x *interrupted) (n int, err error) {
	keys := slices.Collect(maps.Values(x.keys))
	p, err := x.load.Refresh(keys, x.r.LSN, x.r.Time, filter(x.r.Bounds))
	if err != nil {
		return 0, err
	}
	defer p.Abort()
	if len(keys) > 0 {
		err = x.r.ReadKeys(ctx, keys, x.load.Done, capture.Rows{Binary: x.load.Binary(),
			Each: func(row []change.Value) error { n++; return p.Row(row) }})
	}
	if err != nil {
		return n, err
	}
	return n, p.Commit(change.Extent{})
}
