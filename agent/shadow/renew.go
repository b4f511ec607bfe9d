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

// Renewal rereads a table whose changes are not all in the WAL. Only the differences are stored, as versions that begin
// and end at the renewal, because the real time of the changes is unknown.
type Renewal struct {
	p              *Part
	begins, filled bool
	relabels       int
}

// renewed is a batch of a renewal's differences: rows as text, and how often each was added (> 0) or removed (< 0).
type renewed struct {
	OID uint32
	At  table.Mark
	// Version, if set, starts a new generation of an unlogged relation with this definition.
	Version  int32 `json:",omitempty"`
	Unfilled bool  `json:",omitempty"`
	Rows     [][]*string
	Times    []int64
	bytes    int // size of Rows
}

// A batch of differences is limited to renewBatch rows and 1/renewShare of DuckDB's memory. An event is limited to
// eventBytes, because DuckDB loads 2,048 journal records at a time.
const (
	renewBatch = 100_000
	renewShare = 64
	eventBytes = 16 << 10
)

func textBytes(row []*string) (n int) {
	for _, s := range row {
		if n += 4; s != nil {
			n += len(*s)
		}
	}
	return n
}

// add appends a row and reports whether the batch is full.
func (e *renewed) add(row []*string, times int64, memory float64) (full bool) {
	e.Rows, e.Times, e.bytes = append(e.Rows, row), append(e.Times, times), e.bytes+textBytes(row)
	return len(e.Rows) >= renewBatch || e.bytes >= int(memory/renewShare)
}

// journalRenewed journals differences, split into several events.
func (ld *loads) journalRenewed(e renewed) error {
	for rows, times := e.Rows, e.Times; ; e.Version = 0 {
		n := 0
		for bytes := 0; n < len(rows) && bytes < eventBytes; n++ {
			bytes += textBytes(rows[n])
		}
		e.Rows, e.Times, rows, times = rows[:n], times[:n], rows[n:], times[n:]
		if err := ld.journal.addEvent(event{Renew: &e}); err != nil {
			return err
		}
		if len(rows) == 0 {
			return ld.journal.writeEvents()
		}
	}
}

// Renew begins to reread a table. If logged is set, the table's inserts are streamed, and it must have the same columns
// as in the shadow or Renew returns ErrMoved. Materialized views and unlogged tables may be new to the shadow. filled
// is false for an unpopulated materialized view.
func (ld *loads) Renew(rel *change.Relation, logged, filled bool) (*Renewal, error) {
	ld.mu.Lock()
	l, begins, err := ld.renewal(rel, logged)
	relabels := ld.tables.relabels
	ld.mu.Unlock()
	if err != nil {
		return nil, err
	}
	c, err := ld.file.connect()
	if err != nil {
		return nil, err
	}
	p := &Part{l: l, risky: table.Risky(&l.Gen), c: c, values: ld.file.archive.Values().Writer()}
	r := &Renewal{p: p, begins: begins, filled: filled, relabels: relabels}
	if err = c.Exec("CREATE TEMP TABLE again (" + l.Gen.Define(nil) + "lo UBIGINT)"); err == nil {
		r.p.w, err = c.Appender("again", len(l.Gen.Types)+1)
	}
	if err != nil {
		r.Close()
		return nil, l.failed(err)
	}
	return r, nil
}

// renewal returns the generation to compare with: the current one, or a new one if begins is set. The caller holds mu.
func (ld *loads) renewal(rel *change.Relation, logged bool) (l *Load, begins bool, err error) {
	t := ld.tables.all[rel.OID]
	if t == nil && !logged {
		t = ld.tables.newTable(rel.OID)
		t.Unlogged, t.Changed = true, true
		ld.tables.all[rel.OID] = t
	}
	if t == nil || t.Dropped == 0 && t.Unlogged == logged { // the shadow has not yet seen SET LOGGED or UNLOGGED
		return nil, false, table.ErrMoved
	}
	same := t.Synced && t.Dropped == 0 && table.SameShape(t.Shape(), rel)
	next := t.NextGen(rel)
	if !logged && (!same || !slices.Equal(next.Types, t.Current().Types)) {
		return &Load{Relation: *rel, Gen: next, loads: ld}, true, nil
	}
	if !same {
		return nil, false, table.ErrMoved
	}
	l = &Load{Relation: *t.Shape(), Gen: *t.Current(), loads: ld}
	l.Relation.Generated = rel.Generated
	return l, false, nil
}

// Row adds a row in text format. After ErrAsText, a logged table is listed by Unsynced; others need another renewal.
func (r *Renewal) Row(row []change.Value) error {
	err := r.p.Row(row)
	if !errors.Is(err, ErrAsText) {
		return err
	}
	ld, oid := r.p.l.loads, r.p.l.Relation.OID
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if ld.journal.open {
		return table.ErrMoved
	}
	if r.begins || ld.tables.all[oid].Unlogged {
		return err
	}
	return errors.Join(err, ld.tx.run(func() error { return ld.tables.journalLost(ld.tables.all[oid]) }))
}

// Close ends a renewal, which has no effect unless it was committed.
func (r *Renewal) Close() { r.p.Abort() }

// textRow returns row i of text columns, with nil for NULL.
func textRow(cols []result.Column, i int) []*string {
	row := make([]*string, len(cols))
	for k := range row {
		if !cols[k].Null(i) {
			row[k] = new(string(cols[k].Bytes[i]))
		}
	}
	return row
}

// Commit makes the rows the table's current rows and returns how many differed. f is the snapshot in which they were
// read. All streamed changes up to its LSN must be stored.
func (r *Renewal) Commit(ctx context.Context, f table.Filter, at time.Time) (n int64, err error) {
	c, ld, g, oid := r.p.c, r.p.l.loads, &r.p.l.Gen, r.p.l.Relation.OID
	if err := errors.Join(r.p.w.Flush(), r.p.values.Sync()); err != nil {
		return 0, err
	}
	hidden, err := ld.file.invisible(oid, f)
	if err != nil {
		return 0, err
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()

	t := ld.tables.all[oid]
	if t == nil {
		return 0, table.ErrMoved
	}
	last := len(t.Gens)
	if ld.journal.open || r.relabels != ld.tables.relabels ||
		!r.begins && (!t.Synced || t.Dropped != 0 || last != g.N) ||
		r.begins && (last != g.N-1 || !t.Unlogged && t.Dropped == 0) ||
		t.Renewed.LSN > f.LSN || t.Renewed.LSN == f.LSN && t.Synced {
		return 0, table.ErrMoved
	}

	rows := "SELECT *, 1 AS n FROM again"
	if !r.begins {
		if err := ld.merger.mergeFor(oid); err != nil {
			return 0, err
		}
		emptied, _, err := duckdb.One[bool](ld.file.w, "SELECT count(*) > 0 FROM log WHERE oid = $1 AND op = $2 AND lsn > "+
			"$3", oid, int32(change.Truncate), uint64(f.LSN))
		if err != nil || emptied {
			return 0, errors.Join(err, table.ErrMoved)
		}
		rows += fmt.Sprintf(" UNION ALL SELECT *, -1 AS n FROM %s WHERE %s = 1", t.Layout().Referring(),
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
		return 0, ld.tx.compute(t, r.p.l.Relation.Generated, t.Used)
	}

	return n, ld.tx.run(func() error {
		if err := r.p.keep(); err != nil {
			return err
		}
		e := renewed{OID: oid, At: table.Mark{LSN: f.LSN, Time: at}, Unfilled: !r.filled}
		if r.begins {
			if e.Version, err = ld.tables.version(&r.p.l.Relation); err != nil {
				return err
			}
		}

		flush := func() error {
			if err := ld.renew(&e); err != nil {
				return err
			}
			defer func() { e.Rows, e.Times, e.Version, e.bytes = nil, nil, 0, 0 }()
			return ld.journalRenewed(e)
		}

		take := func(cols []result.Column, i int) error {
			row := textRow(cols[:len(cols)-1], i)
			if !e.add(row, cols[len(row)].Ints[i], ld.file.memory) {
				return nil
			}
			return flush()
		}

		for _, sign := range []string{"<", ">"} { // deletions first: each batch with any scans the table
			if err := c.Each(ctx, "FROM differing WHERE n "+sign+" 0", nil, take); err != nil {
				return err
			}
		}
		err := flush()
		t.Compute(r.p.l.Relation.Generated, e.At)
		return err
	})
}

// Unlogged lists the known materialized views and unlogged tables.
func (ld *loads) Unlogged() []uint32 { return ld.unlogged(func(*table.Table) bool { return true }) }

// Unread lists the materialized views and unlogged tables that must be read again.
func (ld *loads) Unread() []uint32 {
	return ld.unlogged(func(t *table.Table) bool { return !t.Synced })
}

func (ld *loads) unlogged(wanted func(*table.Table) bool) (oids []uint32) {
	ld.mu.Read()
	defer ld.mu.Unlock()
	return ld.tables.all.OIDs(func(t *table.Table) bool { return t.Unlogged && t.Dropped == 0 && wanted(t) })
}

// renew stores differences, in the open transaction.
func (ld *loads) renew(e *renewed) error {
	t := ld.tables.all[e.OID]
	if e.Version > 0 {
		t = ld.tables.tableOf(e.OID)
		ld.tables.all[e.OID] = t
		g, err := t.Writer(ld.file.w).BeginUnlogged(e.Version, ld.journal.polled, e.At)
		if err == nil && g != nil {
			err = ld.gaps.add(&Gap{Relation: table.QualifiedName(t.Shape()), From: g.From.LSN, To: e.At.LSN, At: e.At.Time,
				Reason: "the table became unlogged, or a label in its values was renamed; it was read again"})
		}
		if err != nil {
			return err
		}
	}
	if t.Renewed.LSN != e.At.LSN {
		if err := ld.file.w.Exec("INSERT INTO renewals VALUES ($1, $2, $3)", e.OID, uint64(e.At.LSN), e.At.Time); err != nil {
			return err
		}
	}
	t.Renewed, t.Unfilled, t.Changed = e.At, e.Unfilled, true
	return t.Writer(ld.file.w).Correct(e.At.LSN, e.Rows, e.Times)
}
