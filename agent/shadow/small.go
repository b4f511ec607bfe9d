package shadow

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// Small buffers the rows of a small table in memory, to be loaded together with other small tables.
type Small struct {
	Relation change.Relation
	Note     string // see DB.Note
	Rows     int64
	rows     []byte // packed
	large    int    // see Options.Large
	asText   []string
	octal    bool
}

const maxSmall = 256 << 10

// ErrNotSmall means that a table must be loaded separately, because it or one of its values is too large.
var ErrNotSmall = errors.New("the table is not small")

// Small returns an empty buffer for a table's rows.
func (ld *loads) Small(rel *change.Relation) *Small {
	return &Small{Relation: *rel, large: ld.options.Large}
}

// Row adds a row in text format.
func (s *Small) Row(row []change.Value) error {
	for i := range row {
		if v := row[i].Text; len(v) >= s.large || table.Marked(v, false) || table.Marked(v, true) {
			return ErrNotSmall
		}
	}
	s.Rows++
	if s.rows = table.PackRow(s.rows, row); len(s.rows) > maxSmall {
		return ErrNotSmall
	}
	return nil
}

// LoadSmall atomically replaces the current rows of several small tables. lsn, at and filter are as for Load.
func (ld *loads) LoadSmall(all []*Small, lsn history.LSN, at time.Time, filter *table.Filter) error {
	copies := make([]*Load, len(all))
	for i, s := range all {
		copies[i] = &Load{Relation: s.Relation, LSN: lsn, At: at, Filter: filter, loads: ld}
	}
	if err := ld.shapeSmall(all, copies); err != nil {
		return err
	}
	if err := ld.storeSmall(all, copies); err != nil {
		return fmt.Errorf("load small tables: %w", err)
	}

	ld.mu.Lock()
	defer ld.mu.Unlock()
	return ld.merger.transactMerged(func() error {
		for i, l := range copies {
			t := ld.tables.tableOf(l.Relation.OID)
			if l.missesCommit(t.Await) {
				return ErrUnseen
			}
			t.NoteOctal(all[i].octal)
			t.AsText = all[i].asText
			ld.tables.register(t)
			if err := l.install(t, loaded{Rows: all[i].rows}); err != nil {
				return l.wrapError(err)
			}
			t.Note = all[i].Note
		}
		return nil
	})
}

// shapeSmall chooses the types in which small tables are stored.
func (ld *loads) shapeSmall(all []*Small, copies []*Load) error {
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if ld.journal.open {
		return errors.New("load small tables: a transaction is open")
	}
	for i, l := range copies {
		if err := ld.file.admit(&l.Relation); err != nil {
			return err
		}
		t := *ld.tables.tableOf(l.Relation.OID)
		if err := l.fit(&t, all[i].rows); err != nil {
			return err
		}
		all[i].asText = t.AsText
	}
	return nil
}

// fit chooses the storage types of a table, using text for any column with a value that does not fit.
func (l *Load) fit(t *table.Table, rows []byte) error {
	l.Gen = t.NextGen(&l.Relation)
	risky := table.Risky(&l.Gen)
	if risky == nil {
		return nil
	}
	values, err := table.Unpack(nil, rows)
	if err != nil {
		return err
	}
	for row := range slices.Chunk(values, len(l.Gen.Types)) {
		for _, i := range risky {
			if row[i].State == change.Set && !duckdb.Fits(l.Gen.Types[i], row[i].Text) {
				t.AsText = append(slices.Clone(t.AsText), l.Relation.Columns[i].Name)
				l.Gen = t.NextGen(&l.Relation)
			}
		}
	}
	return nil
}

// storeSmall stores the rows, which stay invisible until they are installed.
func (ld *loads) storeSmall(all []*Small, copies []*Load) error {
	ld.file.loading.RLock()
	defer ld.file.loading.RUnlock()
	c, err := duckdb.Begun(ld.file.connect())
	if err != nil {
		return err
	}
	defer c.Close()
	oids := make([]uint32, len(copies))
	for i, l := range copies {
		if all[i].octal, err = l.fill(c, all[i].rows); err != nil {
			return l.wrapError(err)
		}
		oids[i] = l.Relation.OID
	}
	if err := forgetCopies(c, oids...); err != nil { // fill overwrote any interrupted copies
		return err
	}
	return c.Commit()
}

// fill creates the copy's tables from packed rows. octal is true if they contain invalid UTF-8.
func (l *Load) fill(c *duckdb.Conn, rows []byte) (octal bool, err error) {
	values, err := table.Unpack(nil, rows)
	if err != nil {
		return false, err
	}
	if err := c.ExecAll(l.Gen.Create(l.Relation.OID)...); err != nil || len(values) == 0 {
		return false, err
	}

	w, err := c.Appender(l.base(), len(l.Gen.Types)+1)
	if err != nil {
		return false, err
	}
	defer w.Close()

	for row := range slices.Chunk(values, len(l.Gen.Types)) {
		if err := table.SetRow(w, row); err != nil {
			return false, err
		}
		duckdb.Set(w, len(row), uint64(l.LSN))
		if err := w.Next(); err != nil {
			return false, err
		}
	}
	err = w.Flush()
	return w.Octal(), err
}
