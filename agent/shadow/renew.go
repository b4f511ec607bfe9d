package shadow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/result"
)

// Renewal is what the rows of a table are now, read from the primary again because the log does not tell all of their
// changes. Only what differs is stored, as versions that begin and end with the renewal: when the rows changed before
// it is not known.
type Renewal struct {
	p              *Part
	begins, filled bool
	relabels       int
}

// renewed is some of a renewal's differences: rows as text, and how often each was added (above zero) or is there no
// more (below).
type renewed struct {
	OID uint32
	At  table.Mark
	// of a relation that the log does not know: a new generation begins, with this shape
	Version  int32 `json:",omitempty"`
	Unfilled bool  `json:",omitempty"`
	Rows     [][]*string
	Times    []int64
	bytes    int // of Rows
}

// How many differing rows are stored at once, what share of DuckDB's memory they may have, and how many bytes an event holds:
// DuckDB takes 2,048 records of the journal into memory together.
const (
	renewBatch = 100_000
	renewShare = 64
	eventBytes = 16 << 10
)

// textBytes is about how large a row is in an event.
func textBytes(row []*string) (n int) {
	for _, s := range row {
		if n += 4; s != nil {
			n += len(*s)
		}
	}
	return n
}

// add takes another row, and says whether there are enough to store them.
func (e *renewed) add(row []*string, times int64, memory float64) (full bool) {
	e.Rows, e.Times, e.bytes = append(e.Rows, row), append(e.Times, times), e.bytes+textBytes(row)
	return len(e.Rows) >= renewBatch || e.bytes >= int(memory/renewShare)
}

// happenRenewed notes differences in the journal, as several events.
func (d loads) happenRenewed(e renewed) error {
	for rows, times := e.Rows, e.Times; ; e.Version = 0 {
		n := 0
		for bytes := 0; n < len(rows) && bytes < eventBytes; n++ {
			bytes += textBytes(rows[n])
		}
		e.Rows, e.Times, rows, times = rows[:n], times[:n], rows[n:], times[n:]
		if err := d.happen(event{Renew: &e}); err != nil {
			return err
		}
		if len(rows) == 0 {
			return d.writeEvents()
		}
	}
}

// Renew begins to read a table again. One of whose inserts the log tells must have the columns that it has in the
// shadow; otherwise the error is ErrMoved. Of others, materialized views and unlogged tables, nothing need be known
// before; filled is false of a view that has no data yet.
func (d loads) Renew(rel *change.Relation, logged, filled bool) (*Renewal, error) {
	d.mu.Lock()
	l, begins, err := d.renewal(rel, logged)
	relabels := d.relabels
	d.mu.Unlock()
	if err != nil {
		return nil, err
	}
	c, err := d.connect()
	if err != nil {
		return nil, err
	}
	p := &Part{l: l, risky: table.Risky(&l.Gen), c: c, values: d.archive.Values().Writer()}
	r := &Renewal{p: p, begins: begins, filled: filled, relabels: relabels}
	if err = c.Exec("CREATE TEMP TABLE again (" + l.Gen.Define(nil) + "lo UBIGINT)"); err == nil {
		r.p.w, err = c.TempAppender("again", append(slices.Clone(l.Gen.Types), "UBIGINT"))
	}
	if err != nil {
		r.Close()
		return nil, l.failed(err)
	}
	return r, nil
}

// renewal says what a table's rows are compared with: its current generation, or a new one that begins. mu is held.
func (d loads) renewal(rel *change.Relation, logged bool) (l *Load, begins bool, err error) {
	t := d.tables[rel.OID]
	if t == nil && !logged {
		t = d.newTable(rel.OID)
		t.Unlogged, t.Changed = true, true
		d.tables[rel.OID] = t
	}
	if t == nil || t.Dropped == 0 && t.Unlogged == logged { // the shadow has yet to be told of a SET LOGGED or UNLOGGED
		return nil, false, table.ErrMoved
	}
	same := t.Synced && t.Dropped == 0 && table.SameShape(t.Shape(), rel)
	next := t.NextGen(rel)
	if !logged && (!same || !slices.Equal(next.Types, t.Current().Types)) {
		return &Load{Relation: *rel, Gen: next, d: d}, true, nil
	}
	if !same {
		return nil, false, table.ErrMoved
	}
	l = &Load{Relation: *t.Shape(), Gen: *t.Current(), d: d}
	l.Relation.Generated = rel.Generated
	return l, false, nil
}

// Row adds one row, all of whose values are PostgreSQL's text. After ErrAsText a table whose inserts the log tells is
// among the Unsynced; of others another renewal will do.
func (r *Renewal) Row(row []change.Value) error {
	err := r.p.Row(row)
	if !errors.Is(err, ErrAsText) {
		return err
	}
	d, oid := r.p.l.d, r.p.l.Relation.OID
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		return table.ErrMoved
	}
	if r.begins || d.tables[oid].Unlogged {
		return err
	}
	return errors.Join(err, d.transact(func() error { return d.happenLost(d.tables[oid]) }))
}

// Close ends a renewal, which has no effect unless it was committed.
func (r *Renewal) Close() { r.p.Abort() }

// Commit makes the rows the table's current ones. f is the snapshot in which they were read; all that the log tells
// up to its position must be stored. It says how many rows were different.
func (r *Renewal) Commit(ctx context.Context, f table.Filter, at time.Time) (n int64, err error) {
	c, d, g, oid := r.p.c, r.p.l.d, &r.p.l.Gen, r.p.l.Relation.OID
	if err := errors.Join(r.p.w.Flush(), r.p.values.Sync()); err != nil {
		return 0, err
	}
	hidden, err := d.invisible(oid, f)
	if err != nil {
		return 0, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.tables[oid]
	if t == nil {
		return 0, table.ErrMoved
	}
	last := len(t.Gens)
	if d.open || r.relabels != d.relabels || !r.begins && (!t.Synced || t.Dropped != 0 || last != g.N) || r.begins &&
		(last != g.N-1 || !t.Unlogged && t.Dropped == 0) || t.Renewed.LSN > f.LSN || t.Renewed.LSN == f.LSN && t.Synced {
		return 0, table.ErrMoved
	}
	rows := "SELECT *, 1 AS n FROM again"
	if !r.begins {
		if err := d.mergeFor(oid); err != nil {
			return 0, err
		}
		emptied, _, err := duckdb.One[bool](d.w, "SELECT count(*) > 0 FROM log WHERE oid = $1 AND op = $2 AND lsn > "+
			"$3", oid, int32(change.Truncate), uint64(f.LSN))
		if err != nil || emptied {
			return 0, errors.Join(err, table.ErrMoved)
		}
		rows += fmt.Sprintf(" UNION ALL SELECT *, -1 AS n FROM %s WHERE %s = 1", t.Referring(),
			table.Snapshot{UpTo: f.LSN, Hidden: hidden}.Contains("lo"))
	}
	if err := c.Exec("CREATE TEMP TABLE differing AS " + g.Differing(rows)); err != nil {
		return 0, err
	}
	if n, _, err = duckdb.One[int64](c, "SELECT coalesce(sum(abs(n)), 0)::BIGINT FROM differing"); err != nil {
		return 0, err
	}
	if n == 0 && !r.begins && t.Unfilled != r.filled {
		t.Used = table.Mark{LSN: f.LSN, Time: at}
		return 0, d.compute(t, r.p.l.Relation.Generated, t.Used)
	}
	return n, d.transact(func() error {
		if err := r.p.keep(); err != nil {
			return err
		}
		e := renewed{OID: oid, At: table.Mark{LSN: f.LSN, Time: at}, Unfilled: !r.filled}
		if r.begins {
			if e.Version, err = d.version(&r.p.l.Relation); err != nil {
				return err
			}
		}
		flush := func() error {
			if err := d.renew(&e); err != nil {
				return err
			}
			defer func() { e.Rows, e.Times, e.Version, e.bytes = nil, nil, 0, 0 }()
			return d.happenRenewed(e)
		}
		take := func(cols []result.Column, i int) error {
			row := make([]*string, len(cols)-1)
			for k := range row {
				if !cols[k].Null(i) {
					s := string(cols[k].Bytes[i])
					row[k] = &s
				}
			}
			if !e.add(row, cols[len(row)].Ints[i], d.memory) {
				return nil
			}
			return flush()
		}
		for _, sign := range []string{"<", ">"} { // ending rows takes a pass over the table for each batch
			if err := c.Each(ctx, "FROM differing WHERE n "+sign+" 0", nil, take); err != nil {
				return err
			}
		}
		err := flush()
		t.Compute(r.p.l.Relation.Generated, e.At)
		return err
	})
}

// Unlogged lists the materialized views and unlogged tables that the primary had when they were last read.
func (d loads) Unlogged() []uint32 { return d.unlogged(func(*table.Table) bool { return true }) }

// Unread lists those of them whose rows are not known until they are read again.
func (d loads) Unread() []uint32 { return d.unlogged(func(t *table.Table) bool { return !t.Synced }) }

func (d loads) unlogged(wanted func(*table.Table) bool) (oids []uint32) {
	d.mu.Read()
	defer d.mu.Unlock()
	for oid, t := range d.tables {
		if t.Unlogged && t.Dropped == 0 && wanted(t) {
			oids = append(oids, oid)
		}
	}
	return oids
}

// renew stores differences, in the open transaction.
func (d loads) renew(e *renewed) error {
	t := d.tables[e.OID]
	if e.Version > 0 {
		if t == nil {
			t = d.newTable(e.OID)
			d.tables[e.OID] = t
		}
		g, err := t.Writer(d.w).BeginUnlogged(e.Version, d.looked, e.At)
		if err == nil && g != nil {
			err = d.addGap(&Gap{Relation: table.QualifiedName(t.Shape()), From: g.From.LSN, To: e.At.LSN, At: e.At.Time,
				Reason: "the table became unlogged, or a label in its values was renamed; it was read again"})
		}
		if err != nil {
			return err
		}
	}
	if t.Renewed.LSN != e.At.LSN {
		if err := d.w.Exec("INSERT INTO renewals VALUES ($1, $2, $3)", e.OID, uint64(e.At.LSN), e.At.Time); err != nil {
			return err
		}
	}
	t.Renewed, t.Unfilled, t.Changed = e.At, e.Unfilled, true
	return t.Writer(d.w).Correct(e.At.LSN, e.Rows, e.Times)
}
