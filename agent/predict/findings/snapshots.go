package findings

import (
	"cmp"
	"context"
	"slices"
	"time"

	"foreshadow/cluster/pace"
)

// oldSnapshot is a holder and the tables in which it keeps dead rows.
type oldSnapshot struct {
	subject
	Holder holder
	Others []holder // further sessions of the same client
	Tables []*deadRows

	Waiting int // sessions that wait for the locks of these sessions
}

// deadRows is a table that consists largely of dead rows.
type deadRows struct {
	Object, Name string
	Live, Dead   float64
	SinceVacuum  float64 // seconds
}

// checkSnapshots finds forgotten transactions, and holders whose dead rows have survived a vacuum.
func checkSnapshots(ctx context.Context, f *finder) error {
	tables, err := query[deadRows](ctx, f.db, script("dead_rows"))
	if err != nil {
		return err
	}

	var found []*oldSnapshot
	holders := slices.DeleteFunc(readHolders(ctx, f), func(h holder) bool {
		return h.CatalogOnly || h.Age <= 0 || h.Elsewhere && !h.Writes
	})
	for _, h := range holders {
		s := &oldSnapshot{Holder: h}
		for _, t := range tables {
			if t.SinceVacuum < cmp.Or(h.Seconds, 3600) {
				s.Tables = append(s.Tables, t)
			}
		}
		if h.Age >= holders[0].Age/2 && s.isHarmful() {
			found = append(found, s)
		}
	}

	// The snapshot of a healthy standby or of a short transaction moves on.
	if slices.ContainsFunc(found, func(s *oldSnapshot) bool { return s.Holder.Seconds < 60 }) {
		if !pace.Sleep(ctx, f.Observation) {
			return ctx.Err()
		}
		holders = readHolders(ctx, f)
	}
	found = slices.DeleteFunc(found, func(s *oldSnapshot) bool {
		return !slices.ContainsFunc(holders, func(h holder) bool { return h.Name == s.Holder.Name && h.XID == s.Holder.XID })
	})

	forgotten := cmp.Or(f.IdleTransaction, time.Hour)
	for _, s := range f.groupByClient(appendIdle(ctx, f, found, forgotten)) {
		s.countWaiting(ctx, f)
		if s.Holder.XID != "" {
			s.report(f, "old_snapshot")
		} else {
			s.report(f, "idle_transaction")
		}
	}
	return nil
}

// appendIdle adds the other transactions that have been idle for a time. They need not have a snapshot.
func appendIdle(ctx context.Context, f *finder, found []*oldSnapshot, least time.Duration) []*oldSnapshot {
	idle, err := queryOne[struct{ Holders []holder }](ctx, f.db, script("idle_transactions"), least.Seconds())
	if !f.list.Record("idle transactions", err) {
		return found
	}
	for _, h := range idle.Holders {
		if !slices.ContainsFunc(found, func(s *oldSnapshot) bool { return s.Holder.Name == h.Name }) {
			found = append(found, &oldSnapshot{Holder: h})
		}
	}
	return found
}

// groupByClient merges the sessions of one role and application into the first of them. An acknowledged session stays
// separate, so that it does not hide the others, and their fix does not end it.
func (f *finder) groupByClient(all []*oldSnapshot) (groups []*oldSnapshot) {
	first := map[[3]string]*oldSnapshot{}
	for _, s := range all {
		h := s.Holder
		client := [3]string{h.Database, h.Role, h.Application}
		switch {
		case h.Role == "" || h.Database == "" || f.isAcknowledged(h.Name):
			groups = append(groups, s)
		case first[client] == nil:
			first[client] = s
			groups = append(groups, s)
		default:
			first[client].Others = append(first[client].Others, h)
		}
	}
	return groups
}

// Sessions returns the holder and the others.
func (s *oldSnapshot) Sessions() []holder { return append([]holder{s.Holder}, s.Others...) }

// countWaiting examines at most 20 sessions, because pg_blocking_pids briefly locks the lock manager.
func (s *oldSnapshot) countWaiting(ctx context.Context, f *finder) {
	const sql = `SELECT count(*) FROM (SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock'
		ORDER BY query_start LIMIT 20) waiting WHERE pg_blocking_pids(pid)::text[] && $1::text[]`
	if s.Holder.IsSession() {
		f.list.Record("blocked sessions", f.db.QueryRow(ctx, sql, s.processNames()).Scan(&s.Waiting))
	}
}

func (s *oldSnapshot) processNames() (names []string) {
	for _, h := range s.Sessions() {
		names = append(names, h.Name)
	}
	return names
}

func (s *oldSnapshot) report(f *finder, kind string) {
	for _, t := range s.Tables {
		f.held[t.Object] = true
	}
	about := privateSubject(kind, s.Holder.Name, Warning, 0)
	if len(s.Others) > 0 {
		about.processes = s.processNames()
	}
	if s.Waiting > 0 && !s.Holder.Active {
		about.severity = Critical
	}
	f.add(kind, s, about)
}

func (s *oldSnapshot) isHarmful() bool {
	h := s.Holder
	if h.Application == "pg_dump" && h.Seconds < 12*3600 {
		return false
	}
	return len(s.Tables) > 0 || h.Age >= 1000 && (h.Seconds > day.Seconds() || !h.Active && h.Seconds > 3600)
}
