package table

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Compaction folds a large table's deltas into it in steps, concurrently with merges and reads. Each step is one
// transaction that does not change the visible rows, so a compaction can stop after any step.
//
// Find and Step need no lock. They are slow, because DuckDB scans a table to find a row ID. The caller of Commit holds
// the lock on the tables and has no transaction open. Merges only append to the delta tables; any other change must
// call EndCompaction first.
type Compaction struct {
	OID     uint32
	base    string   // a FROM item for the compacted rows
	deltas  []string // the delta tables; the first is Ended
	sources []string // the FROM items that read them
	stages  []stage
	upTo    int64       // the last merge to compact
	most    int64       // row limit if only the first merges are compacted, else 0
	expired history.LSN // Table.Expired as the steps last saw it

	rows               int64 // the table's row count at the start
	committed, stepped progress

	ctx    context.Context // ends with the compaction
	cancel context.CancelFunc
	busy   sync.Mutex // held while c runs statements
	c      *duckdb.Conn
}

// stage deletes rows from one table, and may insert them into another. The stages process the merges up to upTo:
//
//  1. They move the ended rows of each Base and Newer to the history. This may include later ends.
//  2. They delete the entries of Ended.
//  3. They move the remaining rows of each Newer to its Base.
type stage struct {
	from, into string
	columns    string   // of a row b, up to lo
	victims    *victims // only for ended rows
}

type progress struct {
	stage int
	moved int64 // victims processed in this stage
}

// victims describes the ended rows of a table.
type victims struct {
	find  string // SELECT of their row ID r, their identifying columns and hi
	same  string // joins a row b with its victim v
	found int64
}

// list returns the name of the temporary table of victims, which are numbered by n.
func (s *stage) list() string { return "victims_" + s.from }

// ErrRenumbered means that a checkpoint changed the row IDs. Another compaction must finish the work.
var ErrRenumbered = errors.New("a checkpoint changed the row IDs")

// Compaction starts a compaction, which takes ownership of c. To bound memory, it covers only the first merges, up to
// about most delta rows.
func (t *Table) Compaction(ctx context.Context, c *duckdb.Conn, most int64) *Compaction {
	l := t.Layout()
	m := &Compaction{OID: t.OID, base: l.base(), deltas: l.deltaTables(), upTo: t.Merges, expired: t.Expired, c: c}
	m.sources = append([]string{l.ended()}, m.deltas[1:]...)
	prefix, ended := "", l.ended()
	if t.Delta > most {
		m.most, prefix, ended = most, firstMerges, firstMerges+l.endedTable()
	}

	last := []stage{{from: l.endedTable()}}
	for _, store := range l.liveStores() {
		s, columns := store.Stored(t.OID), list("b.c%d, ", store.columnIndexes())+"b.lo"
		rows, same := "SELECT b.rowid AS r, "+l.keyColumns(store, "b"), "b.rowid = v.r AND "+l.sameKey(store, "v")
		find := fmt.Sprintf("%s, b.lo, min(e.hi) AS hi FROM %s b JOIN %s e ON %s GROUP BY ALL", rows, s.Base, ended,
			l.sameKey(store, "e"))
		m.stages = append(m.stages, stage{s.Base, s.Past, columns, &victims{find: find, same: same + " AND b.lo = v.lo"}})
		if l.newer(store) == "" {
			continue
		}

		find = fmt.Sprintf("%s, b.m, e.hi FROM %s b JOIN %s", rows, s.Newer,
			l.withDeltasIn("newerEnds", store, s.Base, prefix+s.Newer, ended))
		m.stages = append(m.stages, stage{s.Newer, s.Past, columns, &victims{find: find, same: same + " AND b.m = v.m"}})
		last = append(last, stage{from: s.Newer, into: s.Base, columns: columns})
	}
	m.stages = append(m.stages, last...)

	m.ctx, m.cancel = context.WithCancel(ctx)
	t.compaction = m
	return m
}

// Compacting returns the running compaction, or nil.
func (t *Table) Compacting() *Compaction {
	if t == nil || t.compaction == nil || t.compaction.ctx.Err() != nil {
		return nil
	}
	return t.compaction
}

// EndCompaction closes the running compaction, if any, whose open step would conflict with other changes.
func (t *Table) EndCompaction() {
	if t.compaction != nil {
		t.compaction.Close()
	}
}

// Close ends the compaction and discards an uncommitted step. It is idempotent and may be called concurrently.
func (m *Compaction) Close() {
	m.cancel()
	m.busy.Lock()
	defer m.busy.Unlock()
	m.c.Close()
}

func (m *Compaction) run(statements func() error) error {
	m.busy.Lock()
	defer m.busy.Unlock()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	defer m.c.Within(m.ctx)()
	return statements()
}

// Find lists the ended rows, last first, because a checkpoint renumbers all rows after those that it vacuums.
func (m *Compaction) Find() error {
	return m.run(func() (err error) {
		if m.most > 0 {
			if err := m.limit(); err != nil {
				return err
			}
		}
		for _, s := range m.stages {
			if s.victims == nil {
				break
			}
			if s.victims.found, _, err = duckdb.One[int64](m.c, fmt.Sprintf("CREATE TEMP TABLE %s AS SELECT *, "+
				"row_number() OVER (ORDER BY r DESC) AS n FROM (%s)", s.list(), s.victims.find)); err != nil {
				return err
			}
		}
		m.stages = slices.DeleteFunc(m.stages, func(s stage) bool { return s.victims != nil && s.victims.found == 0 })
		m.rows, _, err = duckdb.One[int64](m.c, "SELECT count(*) FROM "+m.base)
		return err
	})
}

// firstMerges is the prefix of the views that show the first merges in a delta table.
const firstMerges = "first_"

// limit leaves later merges to another compaction.
func (m *Compaction) limit() error {
	last, found, err := duckdb.One[int64](m.c, fmt.Sprintf("SELECT min(m) FROM (SELECT m, sum(count(*)) OVER (ORDER BY m) AS n "+
		"FROM (SELECT m FROM %s) GROUP BY m) WHERE n >= %d", strings.Join(m.deltas, " UNION ALL SELECT m FROM "), m.most))
	if err != nil {
		return err
	}
	if found {
		m.upTo = min(m.upTo, last)
	}

	for i, name := range m.deltas {
		view := fmt.Sprintf("CREATE TEMP VIEW %s AS FROM %s WHERE m <= %d", firstMerges+name, m.sources[i], m.upTo)
		if err := m.c.Exec(view); err != nil {
			return err
		}
	}
	return nil
}

// Step processes about the given number of rows, in a transaction that Commit ends.
func (m *Compaction) Step(rows int64) error {
	return m.run(func() (err error) {
		if err := m.c.Begin(); err != nil {
			return err
		}
		// An UPDATE blocks checkpoints until the commit. They would renumber rows, and can deadlock with a DELETE.
		if err := m.c.Exec("UPDATE " + m.deltas[0] + " SET hi = 0 WHERE false"); err != nil {
			return err
		}

		at := m.committed
		var more bool
		if s := &m.stages[at.stage]; s.victims != nil {
			more, err = m.end(s, at.moved, rows)
		} else {
			more, err = m.drain(s, rows)
		}
		m.stepped = progress{at.stage, at.moved + rows}
		if !more {
			m.stepped = progress{stage: at.stage + 1}
		}
		return err
	})
}

// Commit commits a step, and reports whether it completed its stage.
func (m *Compaction) Commit(t *Table) (staged bool, err error) {
	if t.Expired != m.expired { // redo the step without the newly expired versions
		m.expired = t.Expired
		return false, m.c.Rollback()
	}
	staged, m.committed = m.stepped.stage > m.committed.stage, m.stepped
	return staged, m.c.Commit()
}

// Finished reports whether all steps are done. Call Writer.Finish next.
func (m *Compaction) Finished() bool { return m.committed.stage == len(m.stages) }

// end moves ended rows to the history. It compares their keys to detect changed row IDs.
func (m *Compaction) end(s *stage, moved, rows int64) (more bool, err error) {
	v := s.victims
	rows = min(rows, v.found-moved)
	some := fmt.Sprintf("v.n > %d AND v.n <= %d", moved, moved+rows)
	if err := m.c.Exec(duckdb.InsertSQL(s.into, fmt.Sprintf("SELECT %s, v.hi FROM %s b JOIN %s v ON %s WHERE %s AND %s",
		s.columns, s.from, s.list(), v.same, some, kept("b.lo", "v.hi", m.expired)), rows)); err != nil {
		return false, err
	}
	n, _, err := duckdb.One[int64](m.c,
		fmt.Sprintf("DELETE FROM %s b USING %s v WHERE %s AND %s", s.from, s.list(), v.same, some))
	if err == nil && n != rows {
		err = ErrRenumbered
	}
	return moved+rows < v.found, err
}

// drain deletes the first compacted rows from a delta table, and inserts them into the stage's target, if any.
func (m *Compaction) drain(s *stage, rows int64) (more bool, err error) {
	due := fmt.Sprintf("FROM %s b WHERE m <= %d", s.from, m.upTo)
	bounds, err := m.c.Rows("SELECT min(rowid), max(rowid) " + due)
	if err != nil || bounds[0][0] == nil {
		return false, err
	}
	first, last := bounds[0][0].(int64), bounds[0][1].(int64)
	due += fmt.Sprintf(" AND rowid < %d", first+rows)
	if s.into != "" {
		if err := m.c.Exec(duckdb.InsertSQL(s.into, "SELECT "+s.columns+" "+due, rows)); err != nil {
			return false, err
		}
	}
	return first+rows <= last, m.c.Exec("DELETE " + due)
}

// Finish records, in the open transaction, the delta rows that arrived during the compaction.
func (w Writer) Finish() error {
	l := w.t.Layout()
	left, _, err := duckdb.One[int64](w.conn,
		"SELECT count(*) FROM (SELECT m FROM "+strings.Join(l.deltaTables(), " UNION ALL SELECT m FROM ")+")")
	if err != nil {
		return err
	}
	w.t.Delta, w.t.rows, w.t.Changed = left, w.t.compaction.rows, true
	if left > 0 {
		return rewriteSmall(w.conn, l.deltaTables()...) // deleted rows use memory until the next checkpoint
	}
	return w.conn.ExecAll(l.clearDeltasSQL()...)
}
