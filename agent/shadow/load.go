package shadow

import (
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

// ErrOutdated means that the change log cannot bring a copy up to date, so the table must be loaded again.
var ErrOutdated = errors.New("the table's definition, labels or publication changed during the copy")

// Load is a table copy in progress. It blocks neither readers nor the stream: Commit applies the changes that were
// logged meanwhile. It is valid while it has a row in the table copies, which keeps these changes from expiring.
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
	Since    history.LSN     // the copy includes all commits up to this one
	Stood    *StreamPosition `json:",omitempty"` // replaces Since before format 8

	loads      *loads
	awaited    []table.Xact  // Table.Await as of Since
	file       *archive.File // see Export
	exportedBy *duckdb.DB
}

// StreamPosition is a stream position: the last commit, and the LSN up to which no other commit follows.
type StreamPosition struct{ Commit, End history.LSN }

// Load combines Reserve and Begin, for a snapshot since which nothing was appended.
func (ld *loads) Load(ctx context.Context, rel *change.Relation, lsn history.LSN, at time.Time,
	filter *table.Filter) (*Load, error) {
	l, err := ld.Reserve(ctx, rel.OID)
	if err != nil {
		return nil, err
	}
	return l, l.Begin(ctx, rel, lsn, at, filter)
}

// Reserve prepares a table's copy before its snapshot is taken, and discards any copy in progress.
func (ld *loads) Reserve(ctx context.Context, oid uint32) (*Load, error) {
	if err := ld.tx.lockBetweenTransactions(ctx); err != nil {
		return nil, err
	}
	defer ld.mu.Unlock()

	t := ld.tables.tableOf(oid)
	l := &Load{Relation: change.Relation{OID: oid}, Since: ld.journal.pos.Last(), Member: ld.tables.members[oid],
		loads: ld, awaited: slices.Clone(t.Await)}
	return l, ld.tx.run(func() error {
		ld.tables.register(t)
		if err := forgetCopies(ld.file.w, oid); err != nil {
			return err
		}
		return l.saveProgress(ld.file.w)
	})
}

// Begin starts the copy as of an LSN. filter identifies the transactions that the copy includes; nil means exactly the
// commits up to lsn. distinct names columns with few repeated values.
func (l *Load) Begin(ctx context.Context, rel *change.Relation, lsn history.LSN, at time.Time, filter *table.Filter,
	distinct ...string) error {
	ld := l.loads
	if err := ld.tx.lockBetweenTransactions(ctx); err != nil {
		return err
	}
	defer ld.mu.Unlock()
	if err := ld.file.admit(rel); err != nil {
		return err
	}

	l.Relation = *rel
	l.LSN = lsn
	l.At = at
	l.Filter = filter
	l.Gen = ld.tables.tableOf(rel.OID).NextGen(rel)
	if l.missesCommit(l.awaited) {
		return ErrUnseen
	}
	return l.wrapError(ld.tx.run(func() error {
		if err := l.replaceProgress(ld.file.w); err != nil {
			return err
		}
		return ld.file.w.ExecAll(append(l.Gen.Create(rel.OID), l.Gen.CreateBase(rel, distinct))...)
	}))
}

// InterruptedCopies lists the tables that have an interrupted copy.
func (ld *loads) InterruptedCopies() (oids []uint32, err error) {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	return duckdb.Collect[uint32](ld.file.w.Rows("SELECT oid FROM copies"))
}

// Unfinished returns a table's interrupted copy, or nil if there is none that can be resumed.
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
	if l.Stood != nil && *l.Stood == (StreamPosition{ld.journal.pos.Commit, ld.journal.pos.End}) {
		l.Since, l.Stood = ld.journal.pos.Last(), nil
	}
	if l.Stood != nil || l.Gen.N == 0 {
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

func (l *Load) replaceProgress(c *duckdb.Conn) error {
	if err := l.checkValid(c); err != nil {
		return err
	}
	if err := c.Exec("DELETE FROM copies WHERE oid = $1", l.Relation.OID); err != nil {
		return err
	}
	return l.saveProgress(c)
}

func hasCopy(c *duckdb.Conn, oid uint32) (bool, error) {
	found, _, err := duckdb.One[bool](c, "SELECT count(*) > 0 FROM copies WHERE oid = $1", oid)
	return found, err
}

func (l *Load) checkValid(c *duckdb.Conn) error {
	if valid, err := hasCopy(c, l.Relation.OID); err != nil || valid {
		return err
	}
	return ErrOutdated
}

func (l *Load) base() string { return l.Gen.Stored(l.Relation.OID).Base }

// missesCommit reports whether the copy's snapshot misses a transaction that was logged but not applied to the table.
func (l *Load) missesCommit(awaited []table.Xact) bool {
	return slices.ContainsFunc(awaited, func(x table.Xact) bool { return !l.Shows(x.LSN, x.XID) })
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

// wrapError adds the table's name to an error, if there is one.
func (l *Load) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("load %s: %w", table.QualifiedName(&l.Relation), err)
}

// Export writes the finished copy to a file ahead of Commit, whose time then does not depend on the table's size. Call
// Commit or Discard next.
func (l *Load) Export(ctx context.Context) error {
	c, err := l.loads.file.connect()
	if err != nil {
		return l.wrapError(err)
	}
	defer c.Close()
	defer c.Within(ctx)()

	l.Gen.Replaced = l.LSN
	return l.wrapError(l.export(c))
}

// Discard removes the exported file. The copy can still be resumed.
func (l *Load) Discard() { l.loads.file.archive.Discard(l.file) }

// Commit makes the copied rows the table's current rows, and ends the previous ones. No transaction may be open. If the
// stream has advanced, a catalog that was read after it stopped must still have the copy's definition.
func (l *Load) Commit() error {
	ld, oid := l.loads, l.Relation.OID
	c, err := ld.file.connect()
	if err != nil {
		return l.wrapError(err)
	}
	defer c.Close() // until then the file is not reopened, which would remove the export as unreferenced

	if l.exportedBy != ld.file.db.Load() {
		if err := l.export(c); err != nil {
			return l.wrapError(err)
		}
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()

	err = l.checkValid(ld.file.w)
	if !stayedPublished(l.Member, ld.tables.members[oid]) {
		err = ErrOutdated
	}
	if err == nil {
		err = l.adopt(ld.tables.all[oid], l.file)
	}
	if !errors.Is(err, ErrOutdated) {
		return err // even after an error the file may be needed; if not, the next startup removes it
	}
	l.Discard()
	return errors.Join(err, ld.tx.run(func() error { return forgetCopies(ld.file.w, oid) }))
}

// adopt replaces the table's rows with the copy. file is the export of the copy in the segment directory.
func (l *Load) adopt(t *table.Table, file *archive.File) error {
	ld := l.loads
	return ld.merger.transactMerged(func() error {
		ld.tables.register(t)
		if err := l.install(t, loaded{File: *file, Since: l.Since}); err != nil {
			return err
		}
		if err := l.applyBacklog(t); err != nil {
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
	rows.OID = t.OID
	rows.Version = t.Version
	rows.Gen = l.Gen
	rows.LSN = l.LSN
	rows.At = l.At
	rows.Filter = l.Filter
	rows.AsText = t.AsText
	rows.Large = t.Large
	return ld.journal.addEvent(event{Load: &rows})
}

// export writes the rows of a finished copy to a file before any change is applied to them.
func (l *Load) export(c *duckdb.Conn) (err error) {
	if err := l.checkValid(c); err != nil {
		return err
	}
	l.file, err = l.loads.file.archive.Export(c, fmt.Sprintf("copy-%d-%s.parquet", l.Relation.OID, rand.Text()[:12]),
		"SELECT "+l.Gen.ExportColumns("lo")+" FROM "+l.base())
	if err == nil {
		l.exportedBy = l.loads.file.db.Load()
	}
	return err
}
