package table

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Compaction brings a large table and what is merged beside it together in steps, while changes are merged and the table
// is read. Each step is one transaction, and whoever reads sees the same rows before and after it. So a compaction can
// also end after any step, and another one goes on.
//
// Find and Step need no lock: they take long, since DuckDB looks at all of a table to find a row by its number. Whoever
// calls Commit holds the lock over the tables, with no transaction open. Merges only append to what a step changes;
// all else calls EndCompaction first.
type Compaction struct {
	OID     uint32
	stored  Stored
	columns string      // of a row b, up to lo
	victims [2]victims  // of the first two stages
	upTo    int64       // the last merge that it deals with
	most    int64       // rows of the first merges, where it deals with these only; otherwise 0
	expired history.LSN // Table.Expired, as the steps know it

	rows               int64 // of the table when it began
	committed, stepped progress

	ctx    context.Context // ends with the compaction
	cancel context.CancelFunc
	busy   sync.Mutex // held while c runs statements
	c      *duckdb.Conn
}

// The stages of a compaction. They deal with the merges up to one; the first two may take later ends along.
const (
	endBase  = iota // the table's rows that had ended go to the history
	endNewer        // so do the newer ones
	forget          // the keys that ended them are forgotten
	renew           // the other newer rows go to the table
	finished
)

// progress is how far a compaction is.
type progress struct {
	stage int
	moved int64 // of the stage's victims
}

// victims are the rows of a table that have ended.
type victims struct {
	of    string
	find  string // the SELECT of their numbers r, of what tells them from all others, and of hi
	same  string // joins a row b with its victim v
	found int64
}

// list is the temporary table that has them, numbered by n.
func (v *victims) list() string { return "victims_" + v.of }

// ErrRenumbered says that the rest is left for another compaction, since a checkpoint gave rows other numbers.
var ErrRenumbered = errors.New("rows have other numbers")

// Compaction begins one, on a connection of its own, which ends with it. It deals with the first merges, of which about so many
// rows wait, since it needs memory for each.
func (t *Table) Compaction(ctx context.Context, c *duckdb.Conn, most int64) *Compaction {
	s, keys := t.Stored(), Keys(t.Shape())
	m := &Compaction{OID: t.OID, stored: s, columns: list("b.c%d, ", t.Current().places()) + "b.lo", upTo: t.Merges,
		expired: t.Expired, c: c}
	newer, ended := s.Newer, s.Ended
	if t.Delta > most {
		m.most, newer, ended = most, "first_newer", "first_ended"
	}
	rows, same := "SELECT b.rowid AS r, "+list("b.c%d, ", keys), "b.rowid = v.r AND "+t.match("b", "v", keys)
	m.victims[endBase] = victims{of: s.Base, same: same + " AND b.lo = v.lo", find: fmt.Sprintf("%sb.lo, min(e.hi) AS hi FROM "+
		"%s b JOIN %s e ON %s GROUP BY ALL", rows, s.Base, ended, t.sameKey())}
	m.victims[endNewer] = victims{of: s.Newer, same: same + " AND b.m = v.m", find: fmt.Sprintf("%sb.m, e.hi FROM %s b JOIN %s",
		rows, s.Newer, t.newerEnds(newer, ended))}
	m.ctx, m.cancel = context.WithCancel(ctx)
	t.compaction = m
	return m
}

// Compacting gives the compaction that is under way, or nil.
func (t *Table) Compacting() *Compaction {
	if t == nil || t.compaction == nil || t.compaction.ctx.Err() != nil {
		return nil
	}
	return t.compaction
}

// EndCompaction closes the compaction that is under way, if any, whose open step would be in the way of other changes.
func (t *Table) EndCompaction() {
	if t.compaction != nil {
		t.compaction.Close()
	}
}

// Close ends the compaction. A step that is not committed has no effect. It may be called by another goroutine, and twice.
func (m *Compaction) Close() {
	m.cancel()
	m.busy.Lock()
	defer m.busy.Unlock()
	m.c.Close()
}

// run runs statements until the compaction ends.
func (m *Compaction) run(statements func() error) error {
	m.busy.Lock()
	defer m.busy.Unlock()
	if err := m.ctx.Err(); err != nil {
		return err
	}
	defer m.c.Within(m.ctx)()
	return statements()
}

// Find looks for the rows that have ended. The last ones go first: a checkpoint gives other numbers to all rows behind those
// that it clears away.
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

// limit leaves later merges to another compaction, as if they had come during this one.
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

// Step does a part of the work, about as many rows as are wanted, in a transaction that Commit ends.
func (m *Compaction) Step(rows int64) error {
	return m.run(func() (err error) {
		if err := m.c.Begin(); err != nil {
			return err
		}
		// An UPDATE keeps checkpoints off until the commit. They give rows other numbers, and can block a DELETE for good.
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
		if m.stepped = (progress{at.stage, at.moved + rows}); !more {
			m.stepped = progress{stage: at.stage + 1}
		}
		return err
	})
}

// Commit ends a step of the table's compaction, and says whether that was the last one of its stage.
func (m *Compaction) Commit(t *Table) (staged bool, err error) {
	if t.Expired != m.expired { // the step is taken again, without the versions that have expired meanwhile
		m.expired = t.Expired
		return false, m.c.Rollback()
	}
	staged, m.committed = m.stepped.stage > m.committed.stage, m.stepped
	return staged, m.c.Commit()
}

// Finished says that no step is left: Writer.Finish is next.
func (m *Compaction) Finished() bool { return m.committed.stage == finished }

// end moves rows that have ended to the history. Their keys tell whether they still have the numbers of before.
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

// drain takes the first rows out of a table that the compaction deals with, into another one if that is named.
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

// Finish notes, in the open transaction, what is left beside the table, which came while it was compacted.
func (t Writer) Finish() error {
	s := t.Stored()
	left, _, err := duckdb.One[int64](t.w, fmt.Sprintf("SELECT (SELECT count(*) FROM %s) + (SELECT count(*) FROM %s)",
		s.Newer, s.Ended))
	if err != nil {
		return err
	}
	t.Delta, t.rows, t.Changed = left, t.compaction.rows, true
	if left > 0 {
		return rewriteSmall(t.w, s.Newer, s.Ended) // deleted rows cost memory until the next checkpoint
	}
	return t.w.ExecAll(append(t.Current().createBeside(t.OID, Keys(t.Shape())),
		t.show("FROM "+s.Base))...)
}
