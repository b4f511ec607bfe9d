package shadow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/measurements"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// retention expires history, except what is pinned or being read.
type retention struct {
	log      *slog.Logger
	options  *Options
	mu       *writerLock
	file     *dbFile
	measured *measurements.Journal
	journal  *journal
	tables   *registry
	tx       *transactor
	merger   *merger
	readings *readings
}

// expireEvery is the interval between expiry runs. Changes newer than minRetention never expire, because a snapshot of the
// primary may not show them yet and VERIFY then needs them from the change log.
const (
	expireEvery  = time.Minute
	minRetention = 10 * time.Second
)

// Expire removes the history that exceeds its age or size limit at now, except for pinned history.
func (rt *retention) Expire(ctx context.Context, now time.Time) error {
	return rt.expireAll(ctx, now, table.Mark{})
}

// expireAll is like Expire, but also removes the history up to the commit overBudget, unless that is zero.
func (rt *retention) expireAll(ctx context.Context, now time.Time, overBudget table.Mark) error {
	limits := rt.limitsByTable(overBudget)
	if len(limits) == 0 {
		return nil
	}
	all := newCutoffs(rt.file, now)
	logged, err := all.logged(limits)
	if err != nil {
		return err
	}
	pinned, err := readPins(rt.file.read)
	if err != nil {
		return err
	}
	unpinned, err := pinned.lastUnpinned(rt.file.read)
	if err != nil {
		return err
	}

	for oid, l := range limits {
		if err := ctx.Err(); err != nil {
			return err
		}
		upTo, err := all.beyond(oid, l.Limit, logged[oid].bytes)
		if l.overBudget.LSN > upTo.LSN {
			upTo = l.overBudget
		}
		if unpinned.LSN < upTo.LSN {
			upTo = unpinned
		}

		due := logged[oid].rows > 0 && logged[oid].first <= upTo.LSN
		if err == nil && !due {
			due, err = rt.hasExpirable(oid, upTo.LSN, pinned)
		}
		if err == nil && due {
			err = rt.expireUpTo(oid, upTo)
		}
		if err != nil {
			return fmt.Errorf("expire the history of table %d: %w", oid, err)
		}
	}
	return rt.expireExpectations(now)
}

// tableLimit is a table's own limit, and the commit up to which the budget expires its history.
type tableLimit struct {
	Limit
	overBudget table.Mark
}

// limitsByTable returns the limits of the tables in which something may expire.
func (rt *retention) limitsByTable(overBudget table.Mark) map[uint32]tableLimit {
	rt.mu.Lock()
	defer rt.mu.Unlock()

	limits, kept := map[uint32]tableLimit{}, rt.tables.retentionLimits(rt.options)
	for oid, t := range rt.tables.all {
		l := tableLimit{Limit: kept.of(t)}
		if !kept.keepsAll(t) {
			l.overBudget = overBudget
		}
		if (l != tableLimit{} || len(t.Held) > 0) && !t.Forgotten() {
			limits[oid] = l
		}
	}
	if l := (tableLimit{rt.options.Keep, overBudget}); l != (tableLimit{}) {
		limits[noTable] = l
	}
	return limits
}

// logged summarizes a table's rows in the change log.
type logged struct {
	first       history.LSN
	rows, bytes int64
}

// logged scans as much of the change log as the limits require: all of it for a size limit, else only the old part.
func (c cutoffs) logged(limits map[uint32]tableLimit) (map[uint32]logged, error) {
	upTo := history.LSN(0)
	for _, l := range limits {
		if l.Bytes > 0 {
			upTo = maxLSN
			break
		}
		m, err := c.beyond(noTable, l.Limit, 0)
		if err != nil {
			return nil, err
		}
		upTo = max(upTo, m.LSN, l.overBudget.LSN)
	}
	rows, err := c.file.read("SELECT oid, min(lsn), count(*), coalesce(sum(bytes), 0)::BIGINT FROM log WHERE lsn <= $1 GROUP BY oid",
		uint64(upTo))
	all := make(map[uint32]logged, len(rows))
	for _, r := range rows {
		all[uint32(r[0].(int64))] = logged{lsn(r[1]), r[2].(int64), r[3].(int64)}
	}
	return all, err
}

// hasExpirable reports whether a table has history outside the change log that ended by upTo or is no longer pinned.
func (rt *retention) hasExpirable(oid uint32, upTo history.LSN, pinned pins) (bool, error) {
	rt.mu.Read()
	defer rt.mu.Unlock()
	t := rt.tables.all[oid]
	if t != nil && pinned.released(t) {
		return true, nil
	}
	if t == nil || upTo <= t.Expired {
		return false, nil
	}
	return t.Expires(rt.file.w, upTo)
}

// expireExpectations removes forecast expectations from before the change log begins, since they only serve to score
// changes. For history that is only in object storage, the age limit applies.
func (rt *retention) expireExpectations(now time.Time) error {
	keep := rt.options.Keep
	if keep == (Limit{}) && rt.options.Budget == 0 || keep.Age == 0 && rt.options.Local > 0 {
		return nil
	}
	var first time.Time
	err := duckdb.First(rt.file.read("SELECT commit_time FROM log WHERE commit_time IS NOT NULL ORDER BY 1 LIMIT 1")).Scan(&first)
	if err != nil || first.IsZero() {
		return err
	}
	if oldest := now.Add(-keep.Age); keep.Age > 0 && oldest.Before(first) {
		first = oldest
	}
	return rt.measured.ForgetExpectations(first)
}

// cutoffs computes and caches the commits up to which history exceeds its limits.
type cutoffs struct {
	file *dbFile
	now  time.Time
	ages map[time.Duration]table.Mark
}

func newCutoffs(file *dbFile, now time.Time) cutoffs {
	return cutoffs{file, now, map[time.Duration]table.Mark{}}
}

// aged returns the last commit that is at least age old, or zero.
func (c cutoffs) aged(age time.Duration) (table.Mark, error) {
	age = max(age, minRetention)
	if m, ok := c.ages[age]; ok {
		return m, nil
	}
	conn, err := duckdb.Begun(c.file.connect())
	if err != nil {
		return table.Mark{}, err
	}
	defer conn.Close()
	m, err := table.SurelyCommitted(conn.Rows, c.now.Add(-age))
	if err == nil {
		c.ages[age] = m
	}
	return m, err
}

// beyond returns the last commit at which a table's history exceeds a limit, or zero. bytes is its change log size.
func (c cutoffs) beyond(oid uint32, l Limit, bytes int64) (m table.Mark, err error) {
	if l.Age > 0 {
		if m, err = c.aged(l.Age); err != nil {
			return m, err
		}
	}
	if l.Bytes == 0 || bytes <= l.Bytes {
		return m, nil
	}
	rows, err := c.file.read("SELECT lsn, moment FROM (SELECT lsn, any_value(commit_time) AS moment, sum(sum(bytes)) OVER "+
		"(ORDER BY lsn DESC) AS size FROM log WHERE oid = $1 GROUP BY lsn) "+
		"WHERE size > $2 AND moment <= $3 ORDER BY lsn DESC LIMIT 1", oid, l.Bytes, c.now.Add(-minRetention))
	if err == nil && len(rows) > 0 && lsn(rows[0][0]) > m.LSN {
		m = table.Mark{LSN: lsn(rows[0][0]), Time: duckdb.Time(rows[0][1])}
	}
	return m, err
}

// expireUpTo expires the history of a table, or of messages, up to a commit. It does nothing while a large transaction
// is open or the table is being copied, or while that history is being read or is not sealed.
func (rt *retention) expireUpTo(oid uint32, upTo table.Mark) error {
	if upTo.LSN > rt.file.archive.Manifest().Place.Commit { // changes must be sealed before they expire
		if err := rt.file.archive.Seal(); err != nil {
			return err
		}
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	t := rt.tables.all[oid]
	if rt.journal.open || oid != noTable && t == nil {
		return nil
	}
	if t != nil && (t.Status() == table.AwaitingCopy || t.Dropped != 0) { // a dropped table can return
		if copying, err := hasCopy(rt.file.w, oid); err != nil || copying {
			return err
		}
	}

	pinned, err := readPins(rt.file.w.Rows) // they may have changed since the cutoff was computed
	if err != nil {
		return err
	}
	if t != nil && upTo.LSN <= t.Expired {
		if !pinned.released(t) {
			return nil
		}
		upTo = table.Mark{LSN: t.Expired, Time: t.SinceTime}
	}
	if rt.readings.held(upTo.LSN) || pinned.horizon().LSN < upTo.LSN {
		return nil
	}

	last, _, err := duckdb.One[int64](rt.file.w, "SELECT max(n) FROM changes WHERE oid = $1 AND lsn <= $2", oid, uint64(upTo.LSN))
	if err != nil || last > rt.file.archive.Manifest().Place.N {
		return err
	}
	gone := false
	if t != nil && t.Dropped != 0 && t.Dropped <= upTo.LSN { // later changes belong to a table that reused the OID
		later, _, err := duckdb.One[bool](rt.file.w, "SELECT count(*) > 0 FROM log WHERE oid = $1 AND lsn > $2", oid, uint64(upTo.LSN))
		if err != nil {
			return err
		}
		gone = !later
	}
	if oid == noTable || len(t.Gens) == 0 && !gone { // not journaled: these rows expire again after a rebuild
		return rt.tx.run(func() error { return errors.Join(rt.expireLog(oid, upTo.LSN), rt.noteExpired()) })
	}

	e := expired{OID: oid, UpTo: upTo}
	if e.Held, err = t.StatesToHold(rt.file.w.Rows, pinned.positions(t), upTo); err != nil {
		return err
	}
	if len(e.Held) == 0 {
		e.Gone, e.Lost = gone, t.LostBefore(upTo.LSN)
	}
	return rt.expire(t, e)
}

func (rt *retention) expire(t *table.Table, e expired) error {
	return rt.merger.transactMerged(func() error {
		err := rt.expireLog(t.OID, e.UpTo.LSN)
		if err == nil && e.Gone {
			err = rt.tables.forget(t, e.UpTo.LSN)
		} else if err == nil {
			err = t.Writer(rt.file.w).Expire(e.UpTo, e.Lost, e.Held)
		}
		if err != nil {
			return err
		}
		return errors.Join(rt.journal.addEvent(event{Expire: &e}), rt.noteExpired())
	})
}

// noteExpired records that archive files from before this transaction contain expired data.
func (rt *retention) noteExpired() error {
	if rt.file.replaying { // the journal has a separate record
		return nil
	}
	return rt.journal.setMeta(map[string]string{"expired": fmt.Sprint(rt.journal.pos.N + 1)})
}

func (rt *retention) expireLog(oid uint32, upTo history.LSN) error {
	for _, log := range append([]string{"renewals"}, logTables...) {
		if err := rt.file.w.Exec("DELETE FROM "+log+" WHERE oid = $1 AND lsn <= $2", oid, uint64(upTo)); err != nil {
			return err
		}
	}
	return nil
}

// boundedNow returns the current time, bounded by the primary's clock, so that a fast local clock cannot expire
// everything. The bound is the last catalog poll, or the last commit plus the time elapsed since it arrived.
func (rt *retention) boundedNow() time.Time {
	rt.mu.Read()
	defer rt.mu.Unlock()
	now := time.Now()
	at := rt.journal.stored.Time.Add(now.Sub(rt.journal.lastCommitAt))
	if rt.journal.polled.Time.After(at) {
		at = rt.journal.polled.Time
	}
	if at.Before(now) {
		return at
	}
	return now
}

// logUnknownKeepTables logs the names in KeepTables that match no table. It returns false while some tables are still unknown.
func (rt *retention) logUnknownKeepTables() bool {
	rt.mu.Read()
	defer rt.mu.Unlock()
	if rt.tables.placed == (table.Mark{}) {
		return false
	}
	kept := rt.tables.retentionLimits(rt.options)
	for _, name := range kept.unknown() {
		rt.log.Info("shadow.keep-table names a table that does not exist in this database", "table", name, "directory", rt.options.Dir)
	}
	return true
}
