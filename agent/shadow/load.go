package shadow

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// loads stores rows read from the primary's tables: initial copies, and renewals of tables that are not fully streamed.
type loads struct {
	options *Options
	mu      *writerLock
	file    *dbFile
	journal *journal
	tables  *registry
	gaps    *gapLog
	tx      *transactor
	merger  *merger
}

// ErrUnseen means that a copy's snapshot misses an already stored transaction. Retry with a new snapshot.
var ErrUnseen = errors.New("the snapshot does not yet see a transaction that was captured")

// ErrAsText means that a column must be stored as text. Loading the table again does so.
var ErrAsText = errors.New("a value does not fit its column's type")

// Load is a table copy in progress. It blocks neither readers nor the stream. It is valid only while nothing is
// appended to the change log, because it would miss changes of the table.
type Load struct {
	Relation change.Relation
	LSN      history.LSN
	At       time.Time
	Filter   *table.Filter
	Done     []change.Extent `json:"-"` // the parts that were durable when the copy was resumed
	Rows     int64           `json:"-"` // rows in Done
	Lapsed   bool            `json:"-"` // the table was not continuously published since the copy began
	Member   string          // its publication membership
	Gen      table.Generation
	Stood    StreamPosition // the stream's position when the copy began
	loads    *loads
}

// StreamPosition is a stream position: the last commit, and the LSN up to which no other commit follows.
type StreamPosition struct{ Commit, End history.LSN }

// Load starts copying a table as of an LSN, and discards any copy in progress. filter identifies the transactions that
// the copy includes; nil means exactly the commits up to lsn. distinct names columns with few repeated values.
func (ld *loads) Load(_ context.Context, rel *change.Relation, lsn history.LSN, at time.Time,
	filter *table.Filter, distinct ...string) (*Load, error) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if ld.journal.open {
		return nil, errors.New("load a table: a transaction is open")
	}
	if err := ld.file.admit(rel); err != nil {
		return nil, err
	}

	t := ld.tables.tableOf(rel.OID)
	l := &Load{Relation: *rel, LSN: lsn, At: at, Filter: filter, Gen: t.NextGen(rel),
		Stood: StreamPosition{ld.journal.pos.Commit, ld.journal.pos.End}, Member: ld.tables.members[rel.OID], loads: ld}
	if l.missesCommit(t) {
		return nil, ErrUnseen
	}

	err := ld.tx.run(func() error {
		ld.tables.register(t)
		if err := forgetCopies(ld.file.w, rel.OID); err != nil {
			return err
		}
		if err := ld.file.w.ExecAll(append(l.Gen.Create(rel.OID), l.Gen.CreateBase(rel, distinct))...); err != nil {
			return err
		}
		return l.saveProgress(ld.file.w)
	})
	if err != nil {
		return nil, l.wrapError(err)
	}
	return l, nil
}

// InterruptedCopies lists the tables that have an interrupted copy.
func (ld *loads) InterruptedCopies() (oids []uint32, err error) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	return duckdb.Collect[uint32](ld.file.w.Rows("SELECT oid FROM copies"))
}

// Unfinished returns a table's interrupted copy, or nil if there is none or the stream has advanced since it began.
func (ld *loads) Unfinished(oid uint32) (*Load, error) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	state, ok, err := duckdb.One[string](ld.file.w, "SELECT state FROM copies WHERE oid = $1", oid)
	if err != nil || !ok {
		return nil, err
	}
	l := &Load{loads: ld}
	if err := json.Unmarshal([]byte(state), l); err != nil {
		return nil, fmt.Errorf("read the state of a copy: %w", err)
	}
	if l.Stood != (StreamPosition{ld.journal.pos.Commit, ld.journal.pos.End}) {
		return nil, nil
	}
	l.Lapsed = !stayedPublished(l.Member, ld.tables.members[oid])
	l.Done, err = duckdb.Collect[change.Extent](ld.file.w.Rows("SELECT file, first, past FROM copied WHERE oid = $1 "+
		"ORDER BY first", oid))
	if err != nil {
		return nil, err
	}
	l.Rows, _, err = duckdb.One[int64](ld.file.w, "SELECT count(*) FROM "+l.base())
	return l, err
}

// forgetCopies deletes the saved progress of the tables' copies, in c's transaction.
func forgetCopies(c *duckdb.Conn, oids ...uint32) error {
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(oids), "[]"), " ", ", ")
	return c.Exec(fmt.Sprintf("DELETE FROM copies WHERE oid IN (%s); DELETE FROM copied WHERE oid IN (%[1]s)", list))
}

func (l *Load) saveProgress(c *duckdb.Conn) error {
	b, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return c.Exec("INSERT INTO copies VALUES ($1, $2)", l.Relation.OID, string(b))
}

func (l *Load) base() string { return l.Gen.Stored(l.Relation.OID).Base }

// missesCommit reports whether the copy's snapshot misses a transaction that was logged but not applied to the table.
func (l *Load) missesCommit(t *table.Table) bool {
	return slices.ContainsFunc(t.Await, func(x table.Xact) bool { return !l.Shows(x.LSN, x.XID) })
}

// Shows reports whether the copy includes a transaction's changes.
func (l *Load) Shows(lsn history.LSN, xid uint32) bool {
	if l.Filter == nil {
		return lsn <= l.LSN
	}
	return l.Filter.Holds(lsn, xid)
}

// Binary reports for each column whether the copy accepts PostgreSQL's binary format.
func (l *Load) Binary() []bool {
	out := make([]bool, len(l.Gen.Types))
	for i, typ := range l.Gen.Types {
		out[i] = duckdb.HasBinary(typ)
	}
	return out
}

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
	if err = errors.Join(p.c.ExecAlone("SET SESSION write_buffer_row_group_count = 1"), p.c.Begin()); err == nil {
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
	next.LSN, next.At, next.Filter = lsn, at, filter
	l.loads.mu.Lock()
	unseen := next.missesCommit(l.loads.tables.all[l.Relation.OID])
	l.loads.mu.Unlock()
	if unseen {
		return nil, ErrUnseen
	}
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
		p.l.loads.mu.Lock()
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
	} else if err = p.c.Exec("DELETE FROM copies WHERE oid = $1", oid); err == nil {
		err = p.next.saveProgress(p.c)
	}
	if err == nil {
		err = p.c.Commit()
	}
	if err != nil || p.next == nil {
		return err
	}
	p.l.LSN, p.l.At, p.l.Filter = p.next.LSN, p.next.At, p.next.Filter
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

// wrapError adds the table's name to an error, if there is one.
func (l *Load) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("load %s: %w", table.QualifiedName(&l.Relation), err)
}

// Commit makes the copied rows the table's current rows, and moves the previous rows to its history.
func (l *Load) Commit() error {
	ld, oid := l.loads, l.Relation.OID
	c, err := ld.file.connect()
	if err != nil {
		return l.wrapError(err)
	}
	defer c.Close() // until then the file is not reopened, which would remove the export as unreferenced

	file, err := l.export(c)
	if err != nil {
		return l.wrapError(err)
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if l.missesCommit(ld.tables.all[oid]) {
		ld.file.archive.Discard(file)
		return ErrUnseen
	}
	// Even after an error the file may be needed. If not, the next startup removes it.
	return l.adopt(ld.tables.all[oid], file)
}

// adopt replaces the table's rows with the copy. file is the export of the copy in the segment directory.
func (l *Load) adopt(t *table.Table, file *archive.File) error {
	ld := l.loads
	return ld.merger.transactMerged(func() error {
		ld.tables.register(t)
		if err := l.install(t, loaded{File: *file}); err != nil {
			return err
		}
		return forgetCopies(ld.file.w, t.OID)
	})
}

// install performs adopt in the open transaction. rows tells the journal where the rows are.
func (l *Load) install(t *table.Table, rows loaded) error {
	ld, at := l.loads, table.Mark{LSN: l.LSN, Time: l.At}
	reason := "the table was copied again; its changes are in the log"
	if t.Lost != nil && t.Lost.Missed {
		reason = "changes may be missing from the change log, because the table was unlogged, the agent could not read it or " +
			"its publication was changed; the table was copied again"
	}

	v, err := ld.tables.version(&l.Relation)
	if err != nil {
		return err
	}
	l.Gen.Version = v
	ld.tables.invalidateRelations()
	g, err := t.Writer(ld.file.w).Adopt(l.Gen, l.Filter, ld.journal.polled, at)
	if err != nil {
		return err
	}
	t.Trace, t.Member = l.Relation.Trace, ld.tables.members[t.OID]
	if l.Relation.Generated != nil { // nil for a resumed copy; the next catalog poll supplies it
		t.Compute(l.Relation.Generated, at)
	}

	if g != nil {
		_, interrupted, err := duckdb.One[bool](ld.file.w, "SELECT true FROM gaps WHERE relation IS NULL AND to_lsn > $1",
			uint64(g.From.LSN))
		if err != nil {
			return err
		}
		if interrupted {
			reason = "the table was copied again after a gap in capture; its changes in that gap are not in the change log"
		}
		if err := ld.gaps.add(&Gap{Relation: table.QualifiedName(&l.Relation), From: g.From.LSN, To: l.LSN, At: l.At,
			Reason: reason}); err != nil {
			return err
		}
	}
	rows.OID, rows.Version, rows.Gen, rows.LSN, rows.At = t.OID, t.Version, l.Gen, l.LSN, l.At
	rows.Filter, rows.AsText, rows.Large = l.Filter, t.AsText, t.Large
	return ld.journal.addEvent(event{Load: &rows})
}

// export writes the rows of a finished copy to a file before any change is applied to them.
func (l *Load) export(c *duckdb.Conn) (*archive.File, error) {
	return l.loads.file.archive.Export(c, fmt.Sprintf("copy-%d-%s.parquet", l.Relation.OID, rand.Text()[:12]),
		"SELECT "+l.Gen.ExportColumns("lo")+" FROM "+l.base())
}
