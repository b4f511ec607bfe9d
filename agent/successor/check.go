package successor

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/machine"
	"foreshadow/sql/history"
	"foreshadow/sql/units"
)

// Thresholds of the readiness checklist.
const (
	maxLag                = 16 << 20
	maxStandbyTransaction = 15 * time.Second
)

// configureEvery is the interval at which the primary's settings and authentication files are read.
const configureEvery = time.Minute

//go:embed standby.sql
var standbySQL string

type checklist struct {
	at    time.Time
	items []Status
}

func (l *checklist) add(item string, ok bool, found, needed string) {
	l.items = append(l.items, Status{Item: item, OK: ok, Found: found, Needed: needed, CheckedAt: l.at})
}

// check limits a successor's impact on the primary, keeps it running and configured like the primary, and updates its
// checklist. conn is a connection to the primary, or nil if the primary is unreachable.
func (k *Keeper) check(ctx context.Context, conn *pgx.Conn, s *successor) error {
	l := &checklist{at: k.opts.Now().UTC()}
	v, err := readReplicationState(ctx, conn, s.record.Config.Burden.Slot)
	if err == nil {
		why := ""
		if !v.slot {
			why = fmt.Sprintf("The primary did not retain all WAL for the successor: it exceeded successor.wal-keep (%s) or the primary's "+
				"max_slot_wal_keep_size.", units.Size(s.record.Config.Burden.WALKeep))
		} else if free, _, e := machine.Disk(s.control.Dir()); e == nil && free < k.reserve {
			why = fmt.Sprintf("Only %s were free on the successor's disk.", units.Size(free))
		} else if err = k.inspect(ctx, conn, s, v, l); errors.As(err, new(brokenStandbyError)) {
			why = err.Error()
		}
		if why != "" {
			err = k.giveUp(ctx, s, why)
			if err == nil && s.record.Follower == nil {
				return nil
			}
			l.add("streaming", false, why, "a rebuilt standby")
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) { // the agent is stopping
		return nil
	}
	if err != nil {
		l.add("checks", false, err.Error(), "that both servers answer")
	}
	return errors.Join(err, k.publish(s, l))
}

type brokenStandbyError string

func (l brokenStandbyError) Error() string { return string(l) }

type replicationState struct {
	timeline int         // the primary's timeline
	end      history.LSN // the primary's current WAL position
	slot     bool        // the slot exists and retains all WAL that the successor needs
	kept     int64       // bytes of WAL retained by the slot
	state    string      // state of the replication connection
}

func readReplicationState(ctx context.Context, conn *pgx.Conn, slot string) (v replicationState, err error) {
	if conn == nil {
		return v, errors.New("the primary cannot be reached")
	}
	if err := conn.QueryRow(ctx, watchSQL, slot).Scan(&v.timeline, &v.end, &v.slot, &v.kept, &v.state); err != nil {
		return v, fmt.Errorf("read replication state from the primary: %w", err)
	}
	return v, nil
}

// inspect evaluates the checklist. It returns an error if an item could not be checked.
func (k *Keeper) inspect(ctx context.Context, conn *pgx.Conn, s *successor, v replicationState, l *checklist) error {
	managed := s.record.Follower == nil
	var err error
	if managed {
		err = k.maintain(ctx, conn, s)
	} else {
		err = k.keepFollowing(ctx, s)
	}
	if err != nil {
		return err
	}

	own, err := k.open(ctx, s)
	if err != nil {
		return err
	}
	defer own.Close(context.WithoutCancel(ctx))

	restart, err := checkReplication(ctx, conn, own, s.record.Config.Burden.WALKeep, v, l)
	if err == nil {
		err = compareSettings(ctx, conn, own, s, l)
	}
	if err == nil {
		err = k.compare(ctx, s, l)
	}
	if err != nil {
		return err
	}

	cold := k.readiness(s, l)
	if managed && (restart || cold && time.Since(s.warmed) > rewarmInterval) {
		k.opts.Log.Info("restarting a successor", "successor", s.record.Config.Name, "new_settings", restart, "cold_cache", cold)
		return s.startWarm(ctx, s.comparison.hot)
	}
	return nil
}

// notReadyDelay is how long a successor must be unready before a notice is sent, so that a burst of writes causes none.
const notReadyDelay = 5 * time.Minute

// publish makes a checklist visible and sends a notice if the verdict changed.
func (k *Keeper) publish(s *successor, l *checklist) error {
	state := Ready
	var lacks []string
	for _, i := range l.items {
		if !i.OK {
			state = NotReady
			lacks = append(lacks, fmt.Sprintf("%s: %s; needed: %s.", i.Item, i.Found, i.Needed))
		}
	}

	var before, name string
	k.registry.locked(func() { before, name, s.items = s.record.State, s.record.Config.Name, l.items })
	if before != state {
		s.changed = l.at
		if err := k.registry.update(s, func(r *record) { r.State = state }); err != nil {
			return err
		}
	}

	switch {
	case state == s.notifiedState:
	case state == Ready:
		s.notifiedState = state
		k.opts.Notify(name, "Successor "+name+" is ready", "All checks pass. SWITCH OVER TO "+name+" makes it the primary.")
	case s.notifiedState == Ready && l.at.Sub(s.changed) >= notReadyDelay:
		s.notifiedState = state
		k.opts.Notify(name, "Successor "+name+" is no longer ready", strings.Join(lacks, "\n"))
	}
	return nil
}

// maintain copies the primary's settings to a successor, and starts it if it is not running.
func (k *Keeper) maintain(ctx context.Context, conn *pgx.Conn, s *successor) (err error) {
	if k.opts.Now().Sub(s.configured) >= configureEvery {
		var changed bool
		if changed, err = k.config.configure(ctx, conn, s); err == nil {
			s.configured = k.opts.Now()
		}
		if changed {
			err = errors.Join(err, s.control.Reload())
		}
	}
	if !s.control.Running() {
		err = errors.Join(err, s.start(ctx))
	}
	return err
}

// keepFollowing gives a former primary the agent's current password for replication.
func (k *Keeper) keepFollowing(ctx context.Context, s *successor) error {
	if file := s.record.Follower.Pass; file != "" {
		if _, err := writeIfChanged(s.control, file, k.source.password()); err != nil {
			return err
		}
	}
	if s.owned() && s.crashed() { // a former successor, which no service manager starts
		return s.start(ctx)
	}
	return nil
}

// checkReplication checks replication on both servers, because either one alone can look healthy while the connection
// is broken. It reports whether the successor needs a restart. While replay is paused, the successor may accumulate up
// to keep bytes of WAL.
func checkReplication(ctx context.Context, conn, own *pgx.Conn, keep int64, v replicationState, l *checklist) (restart bool, err error) {
	var standby, paused bool
	var line int
	var received string
	var oldest float64
	if err := own.QueryRow(ctx, standbySQL).Scan(&standby, &line, &received, &paused, &oldest, &restart); err != nil {
		return false, fmt.Errorf("read replication state from the successor: %w", err)
	}

	l.add("streaming", standby && received == "streaming" && v.state == "streaming",
		fmt.Sprintf("primary: %s, successor: %s", v.state, received), "streaming on both")
	at, err := replayed(ctx, own)
	if err == nil && at > v.end { // the primary has advanced since, or the servers have diverged
		v, err = readReplicationState(ctx, conn, "")
	}
	if err != nil {
		return false, err
	}

	if at > v.end || line > v.timeline {
		return false, brokenStandbyError("The successor has diverged from the primary.")
	}
	if paused && int64(v.end-at) > keep {
		return false, brokenStandbyError(fmt.Sprintf("The successor's replay is paused, and it would have to keep more WAL than successor.wal-keep (%s).", units.Size(keep)))
	}

	l.add("lag", v.end-at <= maxLag, units.Size(int64(v.end-at)), "at most "+units.Size(maxLag))
	held := time.Duration(oldest * float64(time.Second)).Round(time.Second)
	found := "nothing delays it"
	if paused {
		found = "it is paused"
	} else if held > 0 {
		found = "a transaction of " + held.String()
	}
	l.add("replay", !paused && held <= maxStandbyTransaction, found,
		"no transaction on the successor older than "+maxStandbyTransaction.String())
	return restart, nil
}

// compareSettings checks the settings that a hot standby must not set lower than the primary.
func compareSettings(ctx context.Context, conn, own *pgx.Conn, s *successor, l *checklist) error {
	theirs, err := postgres.ReadStandbyMinimums(ctx, conn)
	if err != nil {
		return err
	}
	ours, err := postgres.ReadStandbyMinimums(ctx, own)
	if err != nil {
		return err
	}

	var low, want []string
	for _, name := range postgres.StandbyMinimums {
		if larger(ours[name], theirs[name]) != ours[name] {
			low, want = append(low, name+" = "+ours[name]), append(want, name+" = "+theirs[name])
		}
	}
	if len(low) > 0 {
		s.configured = time.Time{} // reconfigure at the next check
		l.add("settings", false, strings.Join(low, ", "), "at least "+strings.Join(want, ", "))
		return nil
	}
	l.add("settings", true, "at least the primary's", "max_connections and four others at least the primary's")
	return nil
}

// readiness checks the cache, the disk and the last rehearsal, none of which needs the primary. It reports whether the
// cache is cold.
func (k *Keeper) readiness(s *successor, l *checklist) (cold bool) {
	c := s.record.Config
	share, known, err := s.warmth(s.comparison.hot)
	want := fmt.Sprintf("%.0f %% of the primary's hot pages in memory", 100*warmShare)
	switch {
	case s.record.Follower != nil: // a former primary already has a warm cache
	case !c.Machine.Prewarm:
		l.add("cache", false, "this host lacks the library pg_prewarm", want)
	case err != nil || !known:
		l.add("cache", false, "not known yet", want)
	default:
		cold = share < warmShare
		l.add("cache", share >= warmShare, fmt.Sprintf("%.0f %%", 100*share), want)
	}

	free, _, err := machine.Disk(k.opts.Dir)
	left := max(0, c.Size.Needed-s.comparison.size)
	if err != nil {
		l.add("disk", false, err.Error(), units.Size(left)+" free until the horizon")
	} else {
		l.add("disk", free >= left, units.Size(free)+" free", units.Size(left)+" free until the horizon")
	}

	last, within := k.opts.Rehearsed(), k.opts.RehearsedWithin
	found := "never"
	if !last.IsZero() {
		found = last.UTC().Format(time.DateTime + " UTC")
	}
	l.add("rehearsed", !last.IsZero() && l.at.Sub(last) <= within, found,
		fmt.Sprintf("a passed RUN DRILL, RUN LOAD or TEST RELEASE within %.0f days", within.Hours()/24))
	return cold
}
