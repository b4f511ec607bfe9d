package shadow

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

//go:embed replay.sql
var replaySQL string

// replay applies the records of segments through the same code that first stored them.
type replay struct {
	d         *DB
	from      archive.Place // of the restored checkpoint
	segments  int           // number of replayed segments
	relations map[shapeKey]*change.Relation
	txs       []change.Tx             // the last one may be incomplete
	changes   int                     // number of changes in txs
	bytes     int                     // size of their rows
	renewed   *renewed                // accumulated differences of the last events
	states    map[uint32]*table.Table // table states at the segment's end
}

type shapeKey struct {
	oid     uint32
	version int32
}

// replayBatch and replayBytes limit the changes appended at once. replayBytes also limits the records sorted at once.
const (
	replayBatch = 10_000
	replayBytes = 16 << 20
)

func (r *replay) segment(ctx context.Context, s *archive.Segment, after archive.Place) error {
	c, err := r.d.file.connect()
	if err != nil {
		return err
	}
	defer c.Close()

	records := "FROM (" + fmt.Sprintf(replaySQL, r.d.archive.Parquet(s.File), after.N, after.Aside) + ")"
	parts, err := recordRanges(ctx, c, records)
	if err != nil {
		return err
	}
	for _, x := range parts {
		err := c.Each(ctx, "SELECT n, kind, lsn, seq, commit_time, xid, oid, version, op, row_before, row_after "+
			records+" WHERE class = $1 AND n BETWEEN $2 AND $3 ORDER BY n",
			[]any{x.class, x.from, x.to}, func(cols []result.Column, i int) error { return r.record(ctx, cols, i) })
		if err != nil {
			return err
		}
	}

	if err := errors.Join(r.renew(), r.end(ctx)); err != nil {
		return err
	}
	if err := r.conclude(); err != nil {
		return err
	}
	if s.Place.N <= after.N {
		return nil // the segment has only measurements
	}
	return r.d.setPlace(s.Place)
}

// recordRange is a range of a segment's records. Classes are replayed in order: changes and events, states, measurements.
type recordRange struct{ class, from, to int64 }

// recordRanges splits a segment's records into ranges that can be sorted in memory once they are decompressed.
func recordRanges(ctx context.Context, c *duckdb.Conn, records string) (all []recordRange, err error) {
	bytes := int64(0)
	sizes := "SELECT class, n, coalesce(octet_length(row_before), 0) + coalesce(octet_length(row_after), 0) " +
		records + " ORDER BY class, n"
	err = c.Each(ctx, sizes, nil, func(cols []result.Column, i int) error {
		class, n, size := cols[0].Ints[i], cols[1].Ints[i], cols[2].Ints[i]
		k := len(all) - 1
		if k < 0 || class != all[k].class || bytes+size > replayBytes && n > all[k].to { // states may share a number
			all, bytes = append(all, recordRange{class: class, from: n}), 0
			k++
		}
		all[k].to = n
		bytes += size
		return nil
	})
	return all, err
}

func (r *replay) record(ctx context.Context, cols []result.Column, i int) error {
	switch kind := uint8(cols[1].Ints[i]); kind {
	case journalLogged, journalApplied:
		if err := r.renew(); err != nil {
			return err
		}
		return r.change(ctx, cols, i)
	case journalEvent:
		var e event
		if err := json.Unmarshal(cols[10].Bytes[i], &e); err != nil {
			return err
		}
		return r.event(ctx, &e)
	case journalState:
		t := &table.Table{}
		err := json.Unmarshal(cols[10].Bytes[i], t)
		r.states[t.OID] = t // overwrites older states in a merged segment
		return err
	default:
		return r.d.measured.Restore(kind, cols[10].Bytes[i])
	}
}

func (r *replay) change(ctx context.Context, cols []result.Column, i int) (err error) {
	at := history.LSN(cols[2].Ints[i])
	switch n := len(r.txs); {
	// In older segments, a message can have the LSN of the next commit.
	case n == 0 || r.txs[n-1].CommitLSN != at || r.txs[n-1].XID != uint32(cols[5].Ints[i]):
		if n > 0 {
			r.txs[n-1].Last = true
		}
		if r.changes >= replayBatch || r.bytes >= replayBytes {
			err = r.flush(ctx)
		}
		r.txs = append(r.txs, change.Tx{XID: uint32(cols[5].Ints[i]), CommitLSN: at, EndLSN: at,
			CommitTime: duckdb.Time(duckdb.Value(&cols[4], i))})
	case len(r.txs[n-1].Changes) >= replayBatch || r.bytes >= 2*replayBytes: // split a large transaction
		err = r.part(ctx)
	}
	if err != nil {
		return err
	}

	c := change.Change{Op: change.Op(cols[8].Ints[i]), Seq: cols[3].Ints[i]}
	if c.Relation, err = r.relation(shapeKey{uint32(cols[6].Ints[i]), int32(cols[7].Ints[i])}); err != nil {
		return err
	}
	if c.Before, err = table.PackedIn(duckdb.Value(&cols[9], i)).Values(); err != nil {
		return err
	}
	if c.After, err = table.PackedIn(duckdb.Value(&cols[10], i)).Values(); err != nil {
		return err
	}

	tx := &r.txs[len(r.txs)-1]
	tx.Changes = append(tx.Changes, c)
	r.changes++
	r.bytes += table.Size(c.Before) + table.Size(c.After)
	return nil
}

// relation returns the same pointer for each use of a table version, as the stream does.
func (r *replay) relation(key shapeKey) (*change.Relation, error) {
	if key.oid == noTable {
		return nil, nil // a message
	}
	if rel := r.relations[key]; rel != nil {
		return rel, nil
	}
	shapes := *r.d.tables.shapesOf(key.oid)
	if key.version < 1 || int(key.version) > len(shapes) {
		return nil, fmt.Errorf("version %d of table %d is not known", key.version, key.oid)
	}
	rel := shapes[key.version-1]
	rel.Version = key.version
	r.relations[key] = &rel
	return &rel, nil
}

func (r *replay) flush(ctx context.Context) error {
	txs := r.txs
	r.txs, r.changes, r.bytes = nil, 0, 0
	return r.d.Append(ctx, txs)
}

// part appends the buffered changes and leaves the last transaction open.
func (r *replay) part(ctx context.Context) error {
	n := len(r.txs)
	if n == 0 {
		return nil
	}
	head := r.txs[n-1]
	head.Changes = nil
	err := r.flush(ctx)
	r.txs = append(r.txs, head)
	return err
}

// end appends the buffered changes and commits the last transaction.
func (r *replay) end(ctx context.Context) error {
	if n := len(r.txs); n > 0 {
		r.txs[n-1].Last = true
	}
	return r.flush(ctx)
}

func (r *replay) event(ctx context.Context, e *event) (err error) {
	d := r.d
	if e.Values != nil {
		return nil // the manifest lists these files too
	}
	if e.Renew != nil {
		return r.gather(ctx, e.Renew)
	}
	if err := r.renew(); err != nil {
		return err
	}

	switch { // these events can occur inside a transaction
	case e.Shape != nil:
	case e.Reshape != nil, e.Lose != nil:
		err = r.part(ctx)
	default:
		err = r.end(ctx)
	}
	if err != nil {
		return err
	}

	switch {
	case e.Load != nil:
		return d.loads.replayLoad(e.Load)
	case e.Drop != nil:
		// A table dropped before its first copy finished has no state.
		if t := d.tables.all[e.Drop.OID]; t != nil {
			return d.catalog.drop(t, table.Mark{LSN: e.Drop.At}) // conclude restores the time
		}
		return nil
	case e.Expire != nil:
		if e.Expire.Gone {
			clear(r.relations) // a table that reuses the OID restarts at version 1
		}
		return d.retention.expire(d.tables.tableOf(e.Expire.OID), *e.Expire)
	case e.Left != nil:
		return d.offloader.deleteOffloaded(d.tables.all[e.Left.OID], e.Left.Files, e.Left.UpTo)
	case e.Pin != nil:
		return d.retention.setPin(*e.Pin)
	case e.Follow != nil:
		return d.merger.transactMerged(func() error { d.stream.restart(*e.Follow); return nil })
	case e.Relabel != nil:
		return d.merger.transactMerged(func() error { return d.tables.relabel(e.Relabel) })
	}

	return d.tx.run(func() error { // joins the open transaction, if any
		switch {
		case e.Shape != nil:
			_, err := d.tables.version(e.Shape)
			return err
		case e.Meta != nil:
			return d.journal.setMeta(e.Meta)
		case e.Gap != nil:
			return d.gaps.insert(e.Gap)
		case e.Lose != nil:
			d.tables.lose(d.tables.all[*e.Lose])
			return nil
		case e.Reshape != nil:
			return d.catalog.carryOver(*e.Reshape)
		}
		return errors.New("the journal contains an event that this version does not support")
	})
}

// gather accumulates the differences of a renewal, because storing each batch scans the table.
func (r *replay) gather(ctx context.Context, e *renewed) error {
	if last := r.renewed; last == nil || last.OID != e.OID || last.At.LSN != e.At.LSN {
		if err := errors.Join(r.renew(), r.end(ctx)); err != nil {
			return err
		}
		r.renewed = &renewed{OID: e.OID, At: e.At, Version: e.Version, Unfilled: e.Unfilled}
	}
	full := false
	for i, row := range e.Rows {
		full = r.renewed.add(row, e.Times[i], r.d.file.memory)
	}
	if !full {
		return nil
	}
	return r.renew()
}

func (r *replay) renew() error {
	e := r.renewed
	if e == nil {
		return nil
	}
	r.renewed = nil
	return r.d.merger.transactMerged(func() error { return r.d.loads.renew(e) })
}

// replayLoad replays a finished table copy.
func (ld *loads) replayLoad(e *loaded) (err error) {
	t := ld.tables.tableOf(e.OID)
	t.AsText, t.Large = e.AsText, e.Large
	l := &Load{loads: ld, Relation: *t.ShapeVersion(e.Version), LSN: e.LSN, At: e.At, Filter: e.Filter, Gen: e.Gen,
		Since: e.Since}
	if _, err = l.fill(ld.file.w, e.Rows); err == nil && e.File.Name != "" {
		err = ld.file.w.Exec(fmt.Sprintf("INSERT INTO %s BY NAME SELECT %s FROM %s", l.base(), e.Gen.ImportColumns("lo"),
			ld.file.archive.Parquet(e.File)))
	}
	if err != nil {
		return err
	}
	return l.adopt(t, &e.File)
}

// conclude validates the tables against the segment's states, and adopts the state that a replay cannot derive.
func (r *replay) conclude() error {
	d := r.d
	if err := d.merger.mergeAll(); err != nil {
		return err
	}
	for _, t := range r.states {
		now := d.tables.all[t.OID]
		if now == nil {
			now = &table.Table{} // its first copy had only begun
		}
		if len(now.Gens)+len(t.Gens) > 0 && !reflect.DeepEqual(now.Gens, t.Gens) {
			return fmt.Errorf("the replayed storage of table %d differs from the recorded state: the segments are inconsistent", t.OID)
		}
		// Merge and compaction progress is not part of the history.
		t.Delta, t.DeltaGen, t.Merges, t.MergedN = now.Delta, now.DeltaGen, now.Merges, now.MergedN
		t.KeyConstraint = 0
		t.Shapes = d.tables.shapesOf(t.OID)
		d.tables.register(t)
	}
	clear(r.states)
	d.tables.invalidateRelations()
	return nil
}
