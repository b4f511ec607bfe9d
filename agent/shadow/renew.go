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
	"foreshadow/sql/history"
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
		n += 4
		if s != nil {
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
		return nil, l.wrapError(err)
	}
	return r, nil
}

// renewal returns the generation to compare with: the current one, or a new one if begins is set. The caller holds mu.
func (ld *loads) renewal(rel *change.Relation, logged bool) (l *Load, begins bool, err error) {
	t := ld.tables.all[rel.OID]
	if t == nil && !logged {
		t = ld.tables.newTable(rel.OID)
		t.Unlogged = true
		ld.tables.register(t)
	}
	if t == nil || t.Dropped == 0 && t.Unlogged == logged { // the shadow has not yet seen SET LOGGED or UNLOGGED
		return nil, false, table.ErrMoved
	}
	same := t.Status() == table.Loaded && table.SameShape(t.Shape(), rel)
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
	ld, oid := r.p.l.loads, r.p.l.Relation.OID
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
	if t == nil || r.isOutdated(t, f.LSN) {
		return 0, table.ErrMoved
	}
	if n, err = r.findDifferences(t, table.Snapshot{UpTo: f.LSN, Hidden: hidden}); err != nil {
		return 0, err
	}

	readAt := table.Mark{LSN: f.LSN, Time: at}
	if n == 0 && !r.begins && t.Unfilled != r.filled {
		t.Used = readAt
		return 0, ld.tx.compute(t, r.p.l.Relation.Generated, readAt)
	}
	return n, ld.tx.run(func() error { return r.storeDifferences(ctx, t, readAt) })
}

// isOutdated reports whether the shadow has changed so that the rows, which were read at an LSN, cannot be stored.
func (r *Renewal) isOutdated(t *table.Table, readAt history.LSN) bool {
	ld, generation := r.p.l.loads, r.p.l.Gen.N
	switch {
	case ld.journal.open, r.relabels != ld.tables.relabels:
		return true
	case t.Renewed.LSN > readAt, t.Renewed.LSN == readAt && t.Synced:
		return true
	case r.begins:
		return len(t.Gens) != generation-1 || !t.Unlogged && t.Dropped == 0
	}
	return len(t.Gens) != generation || t.Status() != table.Loaded
}

// findDifferences compares the rows with the table in a snapshot. It fills the temporary table differing, and returns
// the number of rows that differ.
func (r *Renewal) findDifferences(t *table.Table, snapshot table.Snapshot) (int64, error) {
	ld, rows := r.p.l.loads, "SELECT *, 1 AS n FROM again"
	if !r.begins {
		if err := ld.merger.mergeFor(t.OID); err != nil {
			return 0, err
		}
		const sql = "SELECT count(*) > 0 FROM log WHERE oid = $1 AND op = $2 AND lsn > $3"
		truncated, _, err := duckdb.One[bool](ld.file.w, sql, t.OID, int32(change.Truncate), uint64(snapshot.UpTo))
		if err != nil || truncated {
			return 0, errors.Join(err, table.ErrMoved)
		}
		rows += fmt.Sprintf(" UNION ALL SELECT *, -1 AS n FROM %s WHERE %s = 1", t.Layout().Referring(),
			snapshot.Contains("lo"))
	}

	if err := r.p.c.Exec("CREATE TEMP TABLE differing AS " + r.p.l.Gen.Differing(rows)); err != nil {
		return 0, err
	}
	n, _, err := duckdb.One[int64](r.p.c, "SELECT coalesce(sum(abs(n)), 0)::BIGINT FROM differing")
	return n, err
}

// storeDifferences applies and journals the table differing in batches, in the open transaction.
func (r *Renewal) storeDifferences(ctx context.Context, t *table.Table, readAt table.Mark) (err error) {
	if err := r.p.keep(); err != nil {
		return err
	}
	ld := r.p.l.loads
	empty := renewed{OID: t.OID, At: readAt, Unfilled: !r.filled}
	batch := empty
	if r.begins {
		if batch.Version, err = ld.tables.version(&r.p.l.Relation); err != nil {
			return err
		}
	}

	flush := func() error {
		full := batch
		batch = empty
		if err := ld.renew(&full); err != nil {
			return err
		}
		return ld.journalRenewed(full)
	}
	addRow := func(cols []result.Column, i int) error {
		row := textRow(cols[:len(cols)-1], i)
		if !batch.add(row, cols[len(row)].Ints[i], ld.file.memory) {
			return nil
		}
		return flush()
	}

	for _, sign := range []string{"<", ">"} { // deletions first: each batch with any scans the table
		if err := r.p.c.Each(ctx, "FROM differing WHERE n "+sign+" 0", nil, addRow); err != nil {
			return err
		}
	}
	if err := flush(); err != nil {
		return err
	}
	t.Compute(r.p.l.Relation.Generated, readAt)
	return nil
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
		ld.tables.register(t)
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
