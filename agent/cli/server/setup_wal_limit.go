package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/capture"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/printable"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

const (
	unlimitedWAL    = "unlimited" // the value of --wal-limit that accepts a primary without a limit
	defaultWALLimit = 20 << 30    // if source.wal-budget is off

	setWALLimitSQL = "ALTER SYSTEM SET max_slot_wal_keep_size = "
	reloadSQL      = "SELECT pg_reload_conf()"
	reloadTimeout  = 10 * time.Second
)

// walRetention is the primary's max_slot_wal_keep_size, and the slots that it applies to.
type walRetention struct {
	isLimited, maySet bool
	slots             []slotRetention
}

type slotRetention struct {
	Name  string
	Bytes int64
}

func (p *adminSession) readRetention(ctx context.Context) (r walRetention, err error) {
	const settingSQL = `SELECT setting <> '-1', current_setting('is_superuser')::bool AND source <> 'command line'
		FROM pg_settings WHERE name = 'max_slot_wal_keep_size'`
	const slotsSQL = `SELECT slot_name::text, coalesce(pg_current_wal_lsn() - restart_lsn, 0)::int8
		FROM pg_replication_slots WHERE wal_status IS DISTINCT FROM 'lost' ORDER BY 1`
	if err := p.conn.QueryRow(ctx, settingSQL).Scan(&r.isLimited, &r.maySet); err != nil || !r.maySet {
		return r, err
	}
	rows, _ := p.conn.Query(ctx, slotsSQL) // CollectRows returns the error
	r.slots, err = pgx.CollectRows(rows, pgx.RowToStructByPos[slotRetention])
	return r, err
}

// planWALLimit plans a limit for the WAL that the primary retains while the agent is stopped. The limit applies to every
// slot, so it has a default only if there is no other.
func (s *setup) planWALLimit(ctx context.Context) error {
	if s.WALLimit == unlimitedWAL {
		return nil
	}
	r, err := s.primary.readRetention(ctx)
	if err != nil && !conninfo.Withheld(err) {
		return fmt.Errorf("read the primary's limit of retained WAL: %w", err)
	}
	if r.isLimited && s.WALLimit == "" {
		return nil
	}
	if err != nil || !r.maySet {
		fmt.Fprintln(s.Err, "warning: this role cannot set max_slot_wal_keep_size, which must be limited unless you give "+
			"--wal-limit unlimited")
		return nil
	}

	if s.WALLimit == "" {
		if s.WALLimit, err = s.chooseWALLimit(ctx, r.slots); err != nil {
			return err
		}
	}
	if s.WALLimit == "" || s.WALLimit == unlimitedWAL {
		return nil
	}
	limit, err := parseWALLimit(s.WALLimit, r.slots)
	if err != nil {
		return err
	}

	value := units.Megabytes(limit)
	if limit%(1<<30) == 0 {
		value = fmt.Sprintf("%dGB", limit>>30)
	}
	set := setWALLimitSQL + quote.Literal(value)
	s.primary.steps = append(s.primary.steps,
		capture.Step{SQL: set, Shown: set + " -- any slot that falls further behind is invalidated"},
		capture.Step{SQL: reloadSQL, Shown: reloadSQL})
	return nil
}

// chooseWALLimit returns a value for --wal-limit, or "" if the user has to choose and cannot be asked.
func (s *setup) chooseWALLimit(ctx context.Context, slots []slotRetention) (string, error) {
	var others []string
	for _, slot := range slots {
		if slot.Name != s.files.settings.Source.Slot {
			others = append(others, fmt.Sprintf("%s (retains %s)", slot.Name, units.Size(slot.Bytes)))
		}
	}
	if len(others) == 0 {
		budget, _ := config.ParseSize(s.files.settings.Source.WALBudget) // the settings were checked
		if budget == 0 {
			return units.Megabytes(defaultWALLimit), nil
		}
		return units.Megabytes(budget + budget/4), nil // a running agent reaches its budget first
	}

	fmt.Fprintf(s.Err, "The primary retains WAL without limit. A limit also invalidates these slots if they fall further behind: %s\n",
		printable.Text(strings.Join(others, ", ")))
	if s.ask.Silent {
		fmt.Fprintln(s.Err, "Choose one with --wal-limit.")
		return "", nil
	}
	return s.ask.Line(ctx, "Limit of the WAL that a slot retains, such as 20GB, or "+unlimitedWAL+" (--wal-limit)", "")
}

// parseWALLimit refuses a limit that would invalidate a slot at the next checkpoint.
func parseWALLimit(text string, slots []slotRetention) (int64, error) {
	const minLimit = 64 << 20 // the primary retains whole segments
	limit, err := config.ParseSize(text)
	if err != nil || limit < minLimit {
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "invalid value for --wal-limit: %q", text).
			WithHint("Give a size of at least %s, such as 20GB, or %s.", units.Megabytes(minLimit), unlimitedWAL)
	}

	for _, slot := range slots {
		if slot.Bytes >= limit {
			return 0, sqlerr.New(sqlerr.ObjectInUse, "a limit of %s would invalidate replication slot %q, which retains %s of WAL",
				text, slot.Name, units.Size(slot.Bytes)).
				WithHint("Give a larger --wal-limit, or first let that slot catch up.")
		}
	}
	return limit, nil
}

// requireWALLimit fails if the primary retains WAL without limit, unless the user has chosen that.
func (s *setup) requireWALLimit(ctx context.Context) error {
	if s.WALLimit == unlimitedWAL {
		return nil
	}

	deadline := time.Now()
	isReload := func(step capture.Step) bool { return step.SQL == reloadSQL }
	if slices.ContainsFunc(s.primary.steps, isReload) { // the session sees the new value a moment later
		deadline = deadline.Add(reloadTimeout)
	}
	for {
		var isLimited bool
		err := s.primary.conn.QueryRow(ctx, "SELECT current_setting('max_slot_wal_keep_size') <> '-1'").Scan(&isLimited)
		if err != nil || isLimited {
			return err
		}
		if time.Now().After(deadline) || !pace.Sleep(ctx, 50*time.Millisecond) {
			return sqlerr.New(sqlerr.ObjectNotInState, "setup does not start the agent, because its slot could fill the primary's "+
				"disk with WAL while it is stopped").
				WithHint("Set max_slot_wal_keep_size as shown above, or as a superuser give --wal-limit SIZE, and run foreshadow " +
					"setup again. To accept the risk, give --wal-limit unlimited.")
		}
	}
}
