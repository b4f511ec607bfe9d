package rehearse

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/local"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

type phaseTimer struct {
	mu    sync.Mutex
	all   []Step
	last  int
	since time.Time
}

// enter ends a phase and begins the next. An empty name ends the last one.
func (l *phaseTimer) enter(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.all) > 0 {
		l.all[l.last].Duration += float64(now.Sub(l.since)) / float64(time.Millisecond)
	}
	l.since = now
	if name == "" {
		return
	}
	if l.last = slices.IndexFunc(l.all, func(s Step) bool { return s.Phase == name }); l.last < 0 {
		l.all, l.last = append(l.all, phase(name, 0)), len(l.all)
	}
}

// restoreShadow restores the database from the agent's history instead of a backup.
func (d *drill) restoreShadow(ctx context.Context) error {
	if d.opts.Rebuild == nil {
		return sqlerr.New(sqlerr.FeatureNotSupported, "this agent cannot restore a database from its history")
	}
	times, began := &phaseTimer{}, time.Now()
	var last history.LSN
	server, err := d.server(ctx, func(ctx context.Context) (l *local.Lease, err error) {
		l, last, err = d.opts.Rebuild(ctx, d.report.Instance, func(phase string) {
			if times.enter(phase); ctx.Err() == nil {
				d.step(phase)
			}
		})
		return l, err
	})
	if err != nil {
		return err
	}
	defer server.Release()
	times.enter("")
	d.add(times.all...)
	d.restored(server, time.Since(began))
	return d.judgeRestored(ctx, server, last)
}

// renumber replaces the table OIDs in the inventory with the primary's, by which the history identifies tables. A
// server built from a schema dump has different OIDs.
func renumber(ctx context.Context, conn *pgx.Conn, past History, after *inventory) error {
	named, ok := past.(interface{ Readable() []change.Relation })
	if !ok {
		return nil
	}
	oids := map[uint32]uint32{}
	for _, r := range named.Readable() {
		var oid *uint32
		name := quote.Qualified(r.Schema, r.Name)
		if err := conn.QueryRow(ctx, "SELECT to_regclass($1)::oid", name).Scan(&oid); err != nil {
			return fmt.Errorf("find table %s: %w", name, err)
		}
		if oid != nil {
			oids[*oid] = r.OID
		}
	}
	for i := range after.tables {
		after.tables[i].OID = oids[after.tables[i].OID]
	}
	return nil
}
