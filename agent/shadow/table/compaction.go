package table

import (
	"context"
	"errors"
	"fmt"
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
	stored  Stored
	columns string      // columns of row b, up to lo
	victims [2]victims  // for the first two stages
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

// The stages of a compaction. They process the merges up to upTo; the first two may include later ends.
const (
	endBase  = iota // move ended rows of Base to the history
	endNewer        // move ended rows of Newer to the history
	forget          // delete the entries of Ended
	renew           // move the remaining rows of Newer to Base
	finished
)

type progress struct {
	stage int
	moved int64 // victims processed in this stage
}

// victims describes the ended rows of a table.
type victims struct {
	of    string
	find  string // SELECT of their row ID r, their identifying columns and hi
	same  string // joins a row b with its victim v
	found int64
}

// list returns the name of the temporary table of victims, which are numbered by n.
func (v *victims) list() string { return "victims_" + v.of }

// ErrRenumbered means that a checkpoint changed the row IDs. Another compaction must finish the work.
var ErrRenumbered = errors.New("a checkpoint changed the row IDs")

// Compaction starts a compaction, which takes ownership of c. To bound memory, it covers only the first merges, up to
// about most delta rows.
func (t *Table) Compaction(ctx context.Context, c *duckdb.Conn, most int64) *Compaction {
	s, keys := t.Stored(), Keys(t.Shape())
	m := &Compaction{OID: t.OID, stored: s, columns: list("b.c%d, ", t.Current().columnIndexes()) + "b.lo", upTo: t.Merges,
		expired: t.Expired, c: c}
	newer, ended := s.Newer, s.Ended
	if t.Delta > most {
		m.most, newer, ended = most, "first_newer", "first_ended"
	}
	rows, same := "SELECT b.rowid AS r, "+list("b.c%d, ", keys), "b.rowid = v.r AND "+t.Layout().match("b", "v", keys)
	m.victims[endBase] = victims{of: s.Base, same: same + " AND b.lo = v.lo", find: fmt.Sprintf("%sb.lo, min(e.hi) AS hi FROM "+
		"%s b JOIN %s e ON %s GROUP BY ALL", rows, s.Base, ended, t.Layout().sameKey())}
	m.victims[endNewer] = victims{of: s.Newer, same: same + " AND b.m = v.m", find: fmt.Sprintf("%sb.m, e.hi FROM %s b JOIN %s",
		rows, s.Newer, t.Layout().withDeltasIn("newerEnds", newer, ended))}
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
		for i := range m.victims {
			v := &m.victims[i]
			if v.found, _, err = duckdb.One[int64](m.c, fmt.Sprintf("CREATE TEMP TABLE %s AS SELECT *, row_number() OVER "+
				"(ORDER BY r DESC) AS n FROM (%s)", v.list(), v.find)); err != nil {
				return err
			}
		}
		m.rows, _, err = duckdb.One[int64](m.c, "SELECT count(*) FROM "+m.stored.Base)
		return err
	})
}

// limit leaves later merges to another compaction.
func (m *Compaction) limit() error {
	s := m.stored
	last, found, err := duckdb.One[int64](m.c, fmt.Sprintf("SELECT min(m) FROM (SELECT m, sum(count(*)) OVER (ORDER BY m) AS n "+
		"FROM (SELECT m FROM %s UNION ALL SELECT m FROM %s) GROUP BY m) WHERE n >= %d", s.Newer, s.Ended, m.most))
	if err != nil {
		return err
	}
	if found {
		m.upTo = min(m.upTo, last)
	}
	const view = "CREATE TEMP VIEW %s AS FROM %s WHERE m <= %d"
	return m.c.ExecAll(fmt.Sprintf(view, "first_newer", s.Newer, m.upTo), fmt.Sprintf(view, "first_ended", s.Ended, m.upTo))
}

// Step processes about the given number of rows, in a transaction that Commit ends.
func (m *Compaction) Step(rows int64) error {
	return m.run(func() (err error) {
		if err := m.c.Begin(); err != nil {
			return err
		}
		// An UPDATE blocks checkpoints until the commit. They would renumber rows, and can deadlock with a DELETE.
		if err := m.c.Exec("UPDATE " + m.stored.Ended + " SET hi = 0 WHERE false"); err != nil {
			return err
		}

		at, more := m.committed, false
		switch at.stage {
		case endBase, endNewer:
			more, err = m.end(&m.victims[at.stage], at.moved, rows)
		case forget:
			more, err = m.drain(m.stored.Ended, "", rows)
		case renew:
			more, err = m.drain(m.stored.Newer, m.stored.Base, rows)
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
func (m *Compaction) Finished() bool { return m.committed.stage == finished }

// end moves ended rows to the history. It compares their keys to detect changed row IDs.
func (m *Compaction) end(v *victims, moved, rows int64) (more bool, err error) {
	if rows = min(rows, v.found-moved); rows == 0 {
		return false, nil
	}
	some := fmt.Sprintf("v.n > %d AND v.n <= %d", moved, moved+rows)
	if err := m.c.Exec(duckdb.InsertSQL(m.stored.Past, fmt.Sprintf("SELECT %s, v.hi FROM %s b JOIN %s v ON %s WHERE %s AND %s",
		m.columns, v.of, v.list(), v.same, some, kept("b.lo", "v.hi", m.expired)), rows)); err != nil {
		return false, err
	}
	n, _, err := duckdb.One[int64](m.c, fmt.Sprintf("DELETE FROM %s b USING %s v WHERE %s AND %s", v.of, v.list(), v.same, some))
	if err == nil && n != rows {
		err = ErrRenumbered
	}
	return moved+rows < v.found, err
}

// drain deletes the first compacted rows from a delta table, and inserts them into the table into, if given.
func (m *Compaction) drain(from, into string, rows int64) (more bool, err error) {
	due := fmt.Sprintf("FROM %s b WHERE m <= %d", from, m.upTo)
	bounds, err := m.c.Rows("SELECT min(rowid), max(rowid) " + due)
	if err != nil || bounds[0][0] == nil {
		return false, err
	}
	first, last := bounds[0][0].(int64), bounds[0][1].(int64)
	due += fmt.Sprintf(" AND rowid < %d", first+rows)
	if into != "" {
		if err := m.c.Exec(duckdb.InsertSQL(into, "SELECT "+m.columns+" "+due, rows)); err != nil {
			return false, err
		}
	}
	return first+rows <= last, m.c.Exec("DELETE " + due)
}

// Finish records, in the open transaction, the delta rows that arrived during the compaction.
func (w Writer) Finish() error {
	s := w.t.Stored()
	left, _, err := duckdb.One[int64](w.conn, fmt.Sprintf("SELECT (SELECT count(*) FROM %s) + (SELECT count(*) FROM %s)",
		s.Newer, s.Ended))
	if err != nil {
		return err
	}
	w.t.Delta, w.t.rows, w.t.Changed = left, w.t.compaction.rows, true
	if left > 0 {
		return rewriteSmall(w.conn, s.Newer, s.Ended) // deleted rows use memory until the next checkpoint
	}
	return w.conn.ExecAll(append(w.t.Current().createDeltas(w.t.OID, Keys(w.t.Shape())),
		w.t.Layout().createViewSQL("FROM "+s.Base))...)
}
