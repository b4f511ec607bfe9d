package successor

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"foreshadow/sql/history"

	"github.com/jackc/pgx/v5"
)

// Bounds of the checked list.
const (
	mostLag     = 16 << 20
	longestHold = 15 * time.Second
)

// configureEvery is how often the primary's settings and logins are read.
const configureEvery = time.Minute

//go:embed standby.sql
var standbySQL string

// list collects the items of a check.
type list struct {
	at    time.Time
	items []Status
}

func (l *list) add(item string, ok bool, found, needed string) {
	l.items = append(l.items, Status{Item: item, OK: ok, Found: found, Needed: needed, CheckedAt: l.at})
}

// check bounds what a successor costs the primary, keeps it running and like the primary, and renews its list. conn leads
// to the primary, nil where that is away.
func (k *Keeper) check(ctx context.Context, conn *pgx.Conn, s *successor) error {
	l := &list{at: k.opts.Now().UTC()}
	v, err := k.view(ctx, conn, s.record.Config.Burden.Slot)
	if err == nil {
		why := ""
		if !v.slot {
			why = fmt.Sprintf("The primary has not kept all log for it: that was more than successor.wal-keep (%s) or its own "+
				"max_slot_wal_keep_size.", pretty(s.record.Config.Burden.WALKeep))
		} else if free, e := freeDisk(s.control.Dir()); e == nil && free < k.reserve {
			why = fmt.Sprintf("Only %s were free on its disk.", pretty(free))
		} else if err = k.inspect(ctx, conn, s, v, l); errors.As(err, new(lost)) {
			why = err.Error()
		}
		if why != "" {
			err = k.giveUp(ctx, s, why)
			if err == nil && s.record.Follower == nil {
				return nil
			}
			l.add("streaming", false, why, "a standby made anew")
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) { // the agent stops
		return nil
	}
	if err != nil {
		l.add("checks", false, err.Error(), "that both servers answer")
	}
	return errors.Join(err, k.publish(s, l))
}

// lost is why a standby cannot go on.
type lost string

func (l lost) Error() string { return string(l) }

// view is how the primary sees a successor.
type view struct {
	line  int         // the primary's timeline
	end   history.LSN // of its log
	slot  bool        // it is there and has all log that the successor needs
	kept  int64       // bytes of log for it
	state string      // of the connection
}

func (k *Keeper) view(ctx context.Context, conn *pgx.Conn, slot string) (v view, err error) {
	if conn == nil {
		return v, errors.New("the primary cannot be reached")
	}
	var end string
	if err = conn.QueryRow(ctx, watchSQL, slot).Scan(&v.line, &end, &v.slot, &v.kept, &v.state); err == nil {
		v.end, err = history.ParseLSN(end)
	}
	if err != nil {
		return v, fmt.Errorf("ask the primary about its successor: %w", err)
	}
	return v, nil
}

// inspect checks item by item. An error means that one could not be checked.
func (k *Keeper) inspect(ctx context.Context, conn *pgx.Conn, s *successor, v view, l *list) error {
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
	restart, err := k.follows(ctx, conn, own, s.record.Config.Burden.WALKeep, v, l)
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
	if managed && (restart || cold && time.Since(s.warmed) > rewarm) {
		k.opts.Log.Info("restarting a successor", "successor", s.record.Config.Name, "new_settings", restart, "cold_cache", cold)
		return k.startWarm(ctx, s, s.twins.hot)
	}
	return nil
}

// settled is how long a successor has to be unready before people are told: a burst of writes passes.
const settled = 5 * time.Minute

// publish shows a list, and tells people when its verdict is another one.
func (k *Keeper) publish(s *successor, l *list) error {
	state := Ready
	var lacks []string
	for _, i := range l.items {
		if !i.OK {
			state = NotReady
			lacks = append(lacks, fmt.Sprintf("%s: %s, but needed is %s.", i.Item, i.Found, i.Needed))
		}
	}
	k.mu.Lock()
	before, name := s.record.State, s.record.Config.Name
	s.items = l.items
	k.mu.Unlock()
	if before != state {
		s.changed = l.at
		if err := k.update(s, func(r *record) { r.State = state }); err != nil {
			return err
		}
	}
	switch {
	case state == s.told:
	case state == Ready:
		s.told = state
		k.opts.Tell(name, "Successor "+name+" is ready", "Every check is met. SWITCH OVER TO "+name+" leads over to it.")
	case s.told == Ready && l.at.Sub(s.changed) >= settled:
		s.told = state
		k.opts.Tell(name, "Successor "+name+" is not ready any more", strings.Join(lacks, "\n"))
	}
	return nil
}

// maintain gives a successor the primary's settings, and starts it if it does not run.
func (k *Keeper) maintain(ctx context.Context, conn *pgx.Conn, s *successor) (err error) {
	if k.opts.Now().Sub(s.configured) >= configureEvery {
		var changed bool
		if changed, err = k.configure(ctx, conn, s); err == nil {
			s.configured = k.opts.Now()
		}
		if changed {
			err = errors.Join(err, s.control.Reload())
		}
	}
	if !s.control.Running() {
		err = errors.Join(err, k.start(ctx, s))
	}
	return err
}

// keepFollowing gives an old primary the agent's present password, by which it follows.
func (k *Keeper) keepFollowing(ctx context.Context, s *successor) error {
	if file := s.record.Follower.Pass; file != "" {
		if _, err := renew(s.control, file, k.password()); err != nil {
			return err
		}
	}
	if k.owns(s) && s.ended() { // it was the primary for a while, and nobody else starts it
		return k.start(ctx, s)
	}
	return nil
}

// follows compares both servers: what each says alone would also look well while the connection is broken. It says
// whether the successor waits for a restart. While its replay is paused, it may receive as much log as keep.
func (k *Keeper) follows(ctx context.Context, conn, own *pgx.Conn, keep int64, v view, l *list) (restart bool, err error) {
	var standby, paused bool
	var line int
	var received string
	var oldest float64
	if err := own.QueryRow(ctx, standbySQL).Scan(&standby, &line, &received, &paused, &oldest, &restart); err != nil {
		return false, fmt.Errorf("ask the successor for its state: %w", err)
	}
	l.add("streaming", standby && received == "streaming" && v.state == "streaming",
		fmt.Sprintf("primary: %s, successor: %s", v.state, received), "streaming on both")
	at, err := replayed(ctx, own)
	if err == nil && at > v.end { // the primary has gone on since, or the two have parted
		v, err = k.view(ctx, conn, "")
	}
	if err != nil {
		return false, err
	}
	if at > v.end || line > v.line {
		return false, lost("It has parted from the primary.")
	}
	if paused && int64(v.end-at) > keep {
		return false, lost(fmt.Sprintf("Its replay is paused, and it would have to keep more log than successor.wal-keep (%s).", pretty(keep)))
	}
	l.add("lag", v.end-at <= mostLag, pretty(int64(v.end-at)), "at most "+pretty(mostLag))
	held := time.Duration(oldest * float64(time.Second)).Round(time.Second)
	found := "nothing holds it"
	if paused {
		found = "it is paused"
	} else if held > 0 {
		found = "a transaction of " + held.String()
	}
	l.add("replay", !paused && held <= longestHold, found,
		"no transaction on the successor older than "+longestHold.String())
	return restart, nil
}

// compareSettings compares what a standby must not have lower.
func compareSettings(ctx context.Context, conn, own *pgx.Conn, s *successor, l *list) error {
	theirs, err := atLeast(ctx, conn)
	if err != nil {
		return err
	}
	ours, err := atLeast(ctx, own)
	if err != nil {
		return err
	}
	var low, want []string
	for _, name := range needed {
		if larger(ours[name], theirs[name]) != ours[name] {
			low, want = append(low, name+" = "+ours[name]), append(want, name+" = "+theirs[name])
		}
	}
	if len(low) > 0 {
		s.configured = time.Time{} // the next check gives it the new ones
		l.add("settings", false, strings.Join(low, ", "), "at least "+strings.Join(want, ", "))
		return nil
	}
	l.add("settings", true, "at least the primary's", "max_connections and four others at least the primary's")
	return nil
}

// readiness checks what does not depend on the primary at this moment: the cache, the disk, and a rehearsal. It says
// whether the cache is cold.
func (k *Keeper) readiness(s *successor, l *list) (cold bool) {
	c := s.record.Config
	share, known, err := s.warmth(s.twins.hot)
	want := fmt.Sprintf("%.0f %% of the primary's hot pages in memory", 100*warmShare)
	switch {
	case s.record.Follower != nil: // it was the primary until lately
	case !c.Machine.Prewarm:
		l.add("cache", false, "this host lacks the library pg_prewarm", want)
	case err != nil || !known:
		l.add("cache", false, "not known yet", want)
	default:
		cold = share < warmShare
		l.add("cache", share >= warmShare, fmt.Sprintf("%.0f %%", 100*share), want)
	}
	free, err := freeDisk(k.opts.Dir)
	left := max(0, c.Size.Needed-s.twins.size)
	if err != nil {
		l.add("disk", false, err.Error(), pretty(left)+" free until the horizon")
	} else {
		l.add("disk", free >= left, pretty(free)+" free", pretty(left)+" free until the horizon")
	}
	last, within := k.opts.Rehearsed(), k.opts.RehearsedWithin
	found := "never"
	if !last.IsZero() {
		found = last.UTC().Format(time.DateTime + " UTC")
	}
	l.add("rehearsed", !last.IsZero() && l.at.Sub(last) <= within, found,
		fmt.Sprintf("within %.0f days one that passes, by RUN DRILL, RUN LOAD or TEST RELEASE", within.Hours()/24))
	return cold
}
