package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// DropSlots drops the agent's replication slots, which would otherwise retain WAL forever. The agent must be stopped. Leave
// fails if a successor exists, because its data is in the agent's data directory.
func (a *Agent) DropSlots(ctx context.Context) error {
	if left := a.successors.List(); len(left) > 0 {
		return sqlerr.New(sqlerr.ObjectNotInState, "successor %q still exists", left[0].Name)
	}
	conn, err := Connect(ctx, a.settings, first(a.settings), conninfo.Settings{"application_name": "foreshadow"})
	if err != nil {
		return fmt.Errorf("drop the replication slots: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	for _, slot := range a.databases.captureSlots() {
		const drop = "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1"
		for { // The primary may not have noticed yet that the slot's consumer has disconnected.
			_, err := conn.Exec(ctx, drop, slot.Name)
			if e := (*pgconn.PgError)(nil); !errors.As(err, &e) || e.Code != "55006" {
				if err != nil {
					return fmt.Errorf("drop slot %q: %w", slot.Name, err)
				}
				break
			}
			if !pace.Sleep(ctx, 100*time.Millisecond) {
				return fmt.Errorf("drop slot %q: %w", slot.Name, err)
			}
		}
	}
	return nil
}
