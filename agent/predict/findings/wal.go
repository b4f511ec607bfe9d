package findings

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/pace"
	"foreshadow/forecast/series"
	"foreshadow/sql/units"
)

// backlog is WAL that an archiver, a slot or a standby has not yet processed.
type backlog struct {
	subject
	Kind, Object string
	Bytes        float64
	Seconds      float64 // the age of the oldest WAL; 0 if unknown
	Working      bool    // the consumer runs without errors, so it may be catching up
	Details      struct {
		Type         string  // of a slot
		Unconfirmed  float64 // the part of Bytes that a slot's consumer has not confirmed
		Room         float64 // bytes until the slot is invalidated; 0 without a limit
		Paused       bool
		Disconnected bool
		MayBeDelayed bool // the primary cannot see recovery_min_apply_delay
	}

	Hourly    float64 `json:"-"` // bytes; 0 if unknown
	LosesSlot bool    `json:"-"` // that happens before the disk is full
}

// catchUpTime is the time within which a consumer must be able to clear its backlog.
const catchUpTime = 6 * time.Hour

// checkWAL finds backlogs that are large and do not shrink.
func checkWAL(ctx context.Context, f *finder) error {
	var usual float64
	if err := f.db.QueryRow(ctx, "SELECT pg_size_bytes(current_setting('max_wal_size'))").Scan(&usual); err != nil {
		return err
	}
	if free, known := walSpace(f); known { // on a small disk, less is too much
		usual = min(usual, max(free/2, 32<<20))
	}

	first := readLargeBacklogs(ctx, f, usual)
	last := first
	if slices.ContainsFunc(first, func(b *backlog) bool { return b.Working }) {
		if !pace.Sleep(ctx, f.Observation) {
			return ctx.Err()
		}
		last = readLargeBacklogs(ctx, f, usual)
	}

	for _, b := range last {
		i := slices.IndexFunc(first, func(a *backlog) bool { return a.Kind == b.Kind && a.Object == b.Object })
		if i >= 0 && b.isCatchingUp(first[i], f.Observation) {
			f.list.Note("%s is %s of WAL behind, and is catching up.", b.Object, units.Size(b.Bytes))
		} else {
			addBacklog(ctx, f, b)
		}
	}
	return nil
}

// readLargeBacklogs returns the backlogs from every source that can be read. usual is the normal size of the WAL.
func readLargeBacklogs(ctx context.Context, f *finder, usual float64) (all []*backlog) {
	read := func(db *conninfo.Reader, what, name string, args ...any) {
		found, err := query[backlog](ctx, db, script(name), args...)
		f.list.Record(what, err)
		all = append(all, found...)
	}

	read(f.db, "replication slots", "wal_slots", f.server.Standby)
	if !f.server.Aurora {
		var mode string
		f.list.Record("WAL archiving", f.db.QueryRow(ctx, "SELECT current_setting('archive_mode')").Scan(&mode))
		if mode == "always" || mode == "on" && !f.server.Standby {
			read(f.db, "WAL archiving, which needs the role pg_monitor", "wal_archiver")
		}

		if f.server.Standby {
			read(f.db, "replay", "wal_replay", "server", nil)
		} else {
			read(f.db, "standbys", "wal_standbys", len(f.Replicas))
		}
		for i, replica := range f.Replicas {
			var position *string
			const sql = "SELECT pg_current_wal_lsn()::text"
			if !f.server.Standby {
				f.list.Record("the WAL position", f.db.QueryRow(ctx, sql).Scan(&position))
			}
			read(replica, "replay", "wal_replay", fmt.Sprint("replica ", i+1), position)
		}
	}
	return slices.DeleteFunc(all, func(b *backlog) bool { return !b.isLarge(usual) })
}

func (b *backlog) isLarge(usual float64) bool {
	switch b.Kind {
	case "lost_slot":
		return true
	case "wal_archive":
		return b.Bytes > usual || b.Seconds > 3600 || !b.Working && b.Seconds > 900
	}
	return b.Bytes > 2*usual || b.Details.Room > 0 && b.Bytes > b.Details.Room
}

func (b *backlog) isCatchingUp(before *backlog, elapsed time.Duration) bool {
	cleared := max(before.Bytes-b.Bytes, before.Details.Unconfirmed-b.Details.Unconfirmed)
	return b.Working && cleared > 0 && b.Bytes/cleared*elapsed.Seconds() < catchUpTime.Seconds()
}

// IsConfirmed reports whether a slot's consumer is nearly current, so that an open transaction must hold the WAL.
func (b *backlog) IsConfirmed() bool {
	return b.Kind == "stalled_slot" && b.Details.Unconfirmed < b.Bytes/10
}

// walSpace returns the free bytes on the disk of the WAL.
func walSpace(f *finder) (free float64, known bool) {
	disk := f.disk(series.WALDisk)
	if disk.Max == 0 {
		disk = f.disk("host")
	}
	return disk.Max - disk.Current, disk.Max > 0
}

func addBacklog(ctx context.Context, f *finder, b *backlog) {
	s := privateSubject(b.Kind, b.Object, Warning, 0)
	s.public = b.Kind != "standby_lag" // every role can read pg_replication_slots and pg_stat_archiver
	if b.Details.MayBeDelayed && b.Seconds < 2*day.Seconds() {
		s.severity = Info
	}
	if b.Kind == "lost_slot" || b.Kind == "standby_lag" { // they use no space on this server
		f.add(b.Kind, b, s)
		return
	}

	var rates []float64
	if !f.server.Aurora {
		var err error
		rates, err = catalog.Values[float64](ctx, f.db, script("wal_rates"), b.Bytes)
		f.list.Record("the pace of WAL, which needs the role pg_monitor", err)
	}
	if len(rates) > 0 {
		b.Hourly = 3600 * rates[len(rates)/2]
	}

	room, known := walSpace(f)
	b.LosesSlot = b.Details.Room > 0 && (!known || b.Details.Room < room)
	if b.LosesSlot {
		room = b.Details.Room
	}
	if known || b.LosesSlot {
		s.project(f.At, room, rates...)
	} else if b.Kind == "wal_archive" && (!b.Working || b.Seconds > 3600) { // the disk may be full at any time
		s.severity = Critical
	}

	isBatchJob := b.IsConfirmed() && b.Bytes < b.Hourly
	if isBatchJob && !f.within(s.Limit.P10, time.Hour) {
		return
	}
	f.add(b.Kind, b, s)
}

// keptWAL is a wal_keep_size that the disk cannot hold.
type keptWAL struct {
	subject
	Keep, Present, Free float64
	Proposed            string
}

func checkKeptWAL(ctx context.Context, f *finder) error {
	free, known := walSpace(f)
	k := &keptWAL{Free: free}
	err := f.db.QueryRow(ctx, "SELECT pg_size_bytes(current_setting('wal_keep_size'))").Scan(&k.Keep)
	if err != nil || !known || k.Keep <= free || f.server.Aurora {
		return err
	}
	if err := f.db.QueryRow(ctx, "SELECT sum(size)::float8 FROM pg_ls_waldir()").Scan(&k.Present); err != nil {
		return err
	}

	if k.Keep > k.Present+free {
		k.Proposed = units.Megabytes(int64(k.Present+free) / 2)
		f.add("wal_keep_size", k, privateSubject("setting", "wal_keep_size", Warning, 0))
	}
	return nil
}
