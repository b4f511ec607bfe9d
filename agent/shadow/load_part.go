package shadow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Part loads a part of a table's rows. One goroutine uses a Part, but several parts may be filled concurrently.
type Part struct {
	l     *Load
	next  *Load // the copy after this part refreshes its snapshot
	c     *duckdb.Conn
	w     *duckdb.Appender
	risky []int
	// The large values and their columns.
	values *archive.ValueWriter
	large  []int
	octal  bool // some large values are not valid UTF-8
}

// Part begins a part.
func (l *Load) Part() (p *Part, err error) {
	l.loads.options.throttle()
	p = &Part{l: l, risky: table.Risky(&l.Gen), values: l.loads.file.archive.Values().Writer()}
	if p.c, err = l.loads.file.connect(); err != nil {
		return nil, err
	}
	// By default, DuckDB buffers five row groups and compresses them during the commit, which blocks other
	// transactions.
	err = errors.Join(l.checkValid(p.c), p.c.ExecAlone("SET SESSION write_buffer_row_group_count = 1"), p.c.Begin())
	if err == nil {
		p.w, err = p.c.Appender(l.base(), len(l.Gen.Types)+1)
	}
	if err != nil {
		p.Abort()
		return nil, l.wrapError(err)
	}
	return p, nil
}

// Refresh advances the copy to a later snapshot. It deletes the rows with these keys, and the caller adds their new
// versions to the returned part. Committing the part applies all of this atomically. Only the key columns of keys are
// read.
func (l *Load) Refresh(keys [][]change.Value, lsn history.LSN, at time.Time, filter *table.Filter) (*Part, error) {
	next := *l
	next.LSN = lsn
	next.At = at
	next.Filter = filter
	p, err := l.Part()
	if err != nil {
		return nil, err
	}
	p.next = &next
	if err := p.remove(keys); err != nil {
		p.Abort()
		return nil, err
	}
	return p, nil
}

func (p *Part) remove(rows [][]change.Value) error {
	if len(rows) == 0 {
		return nil // always the case for a table without a key
	}
	key := table.Keys(&p.l.Relation)
	for _, row := range rows {
		if err := p.externalize(row); err != nil {
			return err
		}
		for _, j := range key {
			if !duckdb.Fits(p.l.Gen.Types[j], row[j].Text) {
				return p.asText(j)
			}
		}
	}
	return p.l.wrapError(p.l.Gen.Remove(p.c, p.l.Relation.OID, key, p.large, rows))
}

// asText marks a column to be stored as text in the next copy.
func (p *Part) asText(col int) error {
	ld, oid := p.l.loads, p.l.Relation.OID
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if t, name := ld.tables.all[oid], p.l.Relation.Columns[col].Name; !slices.Contains(t.AsText, name) {
		t.AsText = append(t.AsText, name)
		t.Changed = true
	}
	return ErrAsText
}

func (p *Part) externalize(row []change.Value) error {
	cols, octal, err := p.l.loads.file.externalize(p.values, &p.l.Relation, row, true)
	for _, i := range cols {
		if !slices.Contains(p.large, i) {
			p.large = append(p.large, i)
		}
	}
	p.octal = p.octal || octal
	return err
}

// keep makes the large values durable, in the open transaction.
func (p *Part) keep() error {
	ld := p.l.loads
	t := ld.tables.all[p.l.Relation.OID]
	t.NoteOctal(p.octal || p.w != nil && p.w.Octal())
	if p.large == nil {
		return nil
	}
	if err := t.Writer(ld.file.w).Refer(&p.l.Relation, p.large); err != nil {
		return err
	}
	return ld.journal.keepValues(p.values)
}

// Row adds one row.
func (p *Part) Row(row []change.Value) error {
	if err := p.externalize(row); err != nil {
		return err
	}
	for _, i := range p.risky {
		v := &row[i]
		if v.State == change.Set && !duckdb.Fits(p.l.Gen.Types[i], v.Text) || v.State == change.Binary &&
			!duckdb.FitsBinary(p.l.Gen.Types[i], v.Text) {
			return p.asText(i)
		}
	}
	if err := table.SetRow(p.w, row); err != nil {
		return p.l.wrapError(err)
	}
	duckdb.Set(p.w, len(row), uint64(cmp.Or(p.next, p.l).LSN))
	return p.w.Next()
}

// Commit makes the part durable, together with its page range or, for a refresh, the new snapshot.
func (p *Part) Commit(at change.Extent) error {
	defer p.Abort()
	err := errors.Join(p.w.Flush(), p.values.Sync())
	if err != nil {
		return err
	}

	oid := p.l.Relation.OID
	if p.large != nil || p.octal || p.w.Octal() {
		if err := p.l.loads.tx.lockBetweenTransactions(context.Background()); err != nil {
			return err
		}
		err = p.l.loads.tx.run(p.keep)
		p.l.loads.mu.Unlock()
	}
	if err != nil {
		return err
	}

	p.w.Close()
	p.w = nil
	if p.next == nil {
		err = p.c.Exec("INSERT INTO copied VALUES ($1, $2, $3, $4)", oid, at.File, at.From, at.To)
	} else {
		err = p.next.replaceProgress(p.c)
	}
	if err == nil {
		err = p.c.Commit()
	}
	if err != nil || p.next == nil {
		return err
	}
	p.l.LSN = p.next.LSN
	p.l.At = p.next.At
	p.l.Filter = p.next.Filter
	return nil
}

// Abort discards the part. After Commit, it does nothing.
func (p *Part) Abort() {
	p.values.Abort()
	p.w.Close()
	p.w = nil
	if p.c != nil {
		_ = p.c.Rollback()
		p.c.Close()
		p.c = nil
	}
}
