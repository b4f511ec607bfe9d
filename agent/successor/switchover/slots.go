package switchover

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"foreshadow/agent/postgres"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/successor"
	"foreshadow/sql/history"
)

// handOver creates the slots on the new primary while clients cannot yet write: the capture slot of each database, and
// one for each standby that will follow. A failure does not delay clients. It forces capture to copy all tables again
// and record a gap.
func (w *attempt) handOver(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	found := map[string]capture.Handover{}
	err := w.makeStandbySlots(ctx, conn)
	if err == nil {
		found, err = w.makeCaptureSlots(ctx, conn)
	}
	if err != nil {
		w.s.o.Log.Error("could not hand capture over to the new primary; the history will have a gap", "error", err)
	}
	if err := w.s.write(w.j, func(j *journal) { j.Handovers, j.Handed = found, true }); err != nil {
		w.s.o.Log.Error("could not record the handover; stopping the agent now would leave a gap in the history", "error", err)
	}
}

// makeStandbySlots creates a slot for the old primary. If the new primary takes over the address, it also creates the
// slots of the other standbys.
func (w *attempt) makeStandbySlots(ctx context.Context, conn *pgx.Conn) error {
	names := []string{successor.FollowerSlot}
	if w.j.Plan.TakeAddress {
		names = append(names, w.j.Standbys...)
	}
	_, err := conn.Exec(ctx, `SELECT pg_create_physical_replication_slot(name, true) FROM unnest($1::text[]) name
		WHERE name NOT IN (SELECT slot_name FROM pg_replication_slots)`, names)
	if err != nil {
		return fmt.Errorf("create slots for standbys: %w", err)
	}
	return nil
}

// makeCaptureSlots creates a slot in each database and verifies that capture misses no commit.
func (w *attempt) makeCaptureSlots(ctx context.Context, conn *pgx.Conn) (map[string]capture.Handover, error) {
	slots := w.j.Slots
	if slots == nil {
		slots = w.s.o.Slots()
	}

	at := make([]history.LSN, len(slots))
	group, making := errgroup.WithContext(ctx)
	group.SetLimit(4)
	for i, slot := range slots {
		group.Go(func() (err error) {
			at[i], err = w.makeCaptureSlot(making, slot)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	// If the next transaction ID still equals that of the old primary's last checkpoint, no transaction has written
	// since.
	var next uint64
	var timeline int32
	if err := conn.QueryRow(ctx, `SELECT pg_snapshot_xmax(pg_current_snapshot())::text::int8,
		('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int`).Scan(&next, &timeline); err != nil {
		return nil, err
	}
	if next != w.j.Last.NextXID {
		return nil, fmt.Errorf("transactions %d to %d ran on the new primary before its slots existed", w.j.Last.NextXID, next-1)
	}

	found := map[string]capture.Handover{}
	for i, slot := range slots {
		if at[i] != 0 && w.j.LastCommit != 0 {
			found[slot.Name] = capture.Handover{SystemID: w.j.Last.SystemID, Timeline: timeline, From: w.j.LastCommit, To: at[i]}
		}
	}
	return found, nil
}

// makeCaptureSlot returns the slot's start LSN. It returns 0 for a slot that the standby synchronized, which needs no
// verification.
func (w *attempt) makeCaptureSlot(ctx context.Context, slot Slot) (history.LSN, error) {
	conn, err := w.connectNew(ctx, slot.Database)
	if err != nil {
		return 0, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	var synced bool
	err = conn.QueryRow(ctx, "SELECT coalesce((to_jsonb(s) ->> 'synced')::bool, false) FROM pg_replication_slots s "+
		"WHERE slot_name = $1", slot.Name).Scan(&synced)
	switch {
	case synced:
		return 0, nil
	case err == nil: // left by an attempt before a crash, or older
		_, err = conn.Exec(ctx, "SELECT pg_drop_replication_slot($1)", slot.Name)
	case errors.Is(err, pgx.ErrNoRows):
		err = nil
	}
	if err != nil {
		return 0, err
	}

	var at history.LSN
	const create = "SELECT (lsn - '0/0')::int8 FROM pg_create_logical_replication_slot($1, 'pgoutput')"
	if err := conn.QueryRow(ctx, create, slot.Name).Scan(&at); err != nil {
		return 0, fmt.Errorf("create slot %q: %w", slot.Name, err)
	}
	return at, nil
}

// commit extracts the LSN of a commit record from a line of pg_waldump.
var commit = regexp.MustCompile(`lsn: ([0-9A-F]+/[0-9A-F]+), .*desc: COMMIT`)

// lastValidRecord extracts the LSN of the last valid record from the error with which pg_waldump ends.
var lastValidRecord = regexp.MustCompile(`error in WAL record at ([0-9A-F]+/[0-9A-F]+):`)

// stoppedAt reports whether the messages of pg_waldump show that it read all records up to the given one.
func stoppedAt(messages string, record history.LSN) bool {
	match := lastValidRecord.FindStringSubmatch(messages)
	if match == nil {
		return false
	}
	lsn, err := history.ParseLSN(match[1])
	return err == nil && lsn == record
}

// lastCommit returns the start LSN of the old primary's last commit. It scans the WAL from shortly before the stop,
// because a subscriber that seemed up to date may lack commits that were not yet flushed then.
func (p oldPrimary) lastCommit(ctx context.Context, end postgres.ControlFile) (history.LSN, error) {
	last := p.j.Mark - 1 // if no commit follows, having everything up to the mark suffices
	if p.j.Mark >= end.Checkpoint {
		return last, nil
	}

	// pg_waldump reads until the WAL ends, which it reports as an error. Its option --end would need the end of the
	// checkpoint record, which is unknown, because that record can be the only complete one after the mark.
	cmd := p.Command(ctx, "pg_waldump", "--path="+p.Dir()+"/pg_wal", fmt.Sprintf("--timeline=%d", end.Timeline),
		"--start="+p.j.Mark.String(), "--rmgr=Transaction")
	cmd.Env = append(cmd.Env, "LC_ALL=C")
	var out, messages strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &messages
	if err := cmd.Run(); err != nil && !stoppedAt(messages.String(), end.Checkpoint) {
		return 0, fmt.Errorf("read the end of the old primary's WAL: %w: %s", err, oneLine(messages.String()))
	}

	for line := range strings.Lines(out.String()) {
		if m := commit.FindStringSubmatch(line); m != nil {
			var err error
			if last, err = history.ParseLSN(m[1]); err != nil {
				return 0, err
			}
		}
	}
	return last, nil
}
