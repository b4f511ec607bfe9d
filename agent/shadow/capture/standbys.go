package capture

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/history"
	"foreshadow/sql/quote"
)

type standbySlot struct {
	address   string
	exists    bool
	confirmed history.LSN
	stale     bool // it has not advanced since the last promotion
}

// standbyTimeout limits the query of one standby, including the connection.
const standbyTimeout = 5 * time.Second

// standbySlots reads the slot on every reachable standby in the connection string. slot is its state on the primary.
func (s *Source) standbySlots(ctx context.Context, slot SlotState) (found []standbySlot) {
	cfg, err := s.sessions.config(ownName)
	if err != nil {
		return nil
	}

	var addresses []string
	routes := map[string][]*pgconn.FallbackConfig{} // a server has two if TLS is optional
	for _, f := range append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}},
		cfg.Fallbacks...) {
		address := fmt.Sprintf("%s port %d", f.Host, f.Port)
		if routes[address] = append(routes[address], f); len(routes[address]) == 1 {
			addresses = append(addresses, address)
		}
	}

	if len(addresses) == 1 {
		return nil
	}
	for _, address := range addresses {
		one, first := cfg.Copy(), routes[address][0]
		one.Host, one.Port, one.TLSConfig, one.Fallbacks = first.Host, first.Port, first.TLSConfig, routes[address][1:]
		one.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsStandby
		if st, err := s.readStandbySlot(ctx, one); err == nil {
			st.address = address
			found = append(found, st)
		}
	}

	if slices.ContainsFunc(found, func(st standbySlot) bool { return st.exists }) {
		start := s.timelineStart(ctx)
		for i, st := range found {
			found[i].stale = st.exists && start > 0 && st.confirmed <= start && (!slot.Exists || slot.Confirmed > start)
		}
	}
	return found
}

func (s *Source) readStandbySlot(ctx context.Context, cfg *pgx.ConnConfig) (st standbySlot, err error) {
	ctx, cancel := context.WithTimeout(ctx, standbyTimeout)
	defer cancel()
	c, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return st, err
	}
	defer c.Close(ctx)
	var confirmed string
	if err := c.QueryRow(ctx, "SELECT count(*) > 0, coalesce(min(confirmed_flush_lsn), '0/0')::text FROM "+
		"pg_replication_slots WHERE slot_name = $1 AND database = current_database()", pgx.QueryExecModeExec,
		s.o.Slot).Scan(&st.exists, &confirmed); err != nil {
		return st, err
	}
	st.confirmed, err = s.positions.parse(confirmed)
	return st, err
}

// timelineStart returns the LSN of the last promotion, or zero if there was none or it is unknown.
func (s *Source) timelineStart(ctx context.Context) history.LSN {
	var digits string
	if err := s.sessions.with(ctx, func(c *pgx.Conn) error {
		return c.QueryRow(ctx, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)").Scan(&digits)
	}); err != nil {
		return 0
	}
	timeline, _ := strconv.ParseInt(digits, 16, 32)
	for parent := int32(timeline) - 1; parent > 0; parent-- {
		if at, ok, err := s.TimelineFork(ctx, int32(timeline), parent); ok || err != nil {
			return at
		}
	}
	return 0
}

// StaleSlots finds former primaries that are standbys now and still retain WAL for the slot. It cannot tell such a
// slot from a synchronized copy until that copy has advanced once after the promotion.
func (s *Source) StaleSlots(ctx context.Context, slot SlotState) []Finding {
	i := inspection{s: s}
	i.staleSlots(s.standbySlots(ctx, slot))
	return i.found
}

func (i *inspection) staleSlots(standbys []standbySlot) {
	for _, st := range standbys {
		i.add(st.stale, Warning, fmt.Sprintf("the standby at %s has a replication slot %q that has not advanced since the "+
			"last promotion, and retains WAL for it", st.address, i.s.o.Slot),
			"SELECT pg_drop_replication_slot("+quote.Literal(i.s.o.Slot)+"); -- on that standby")
	}
}

// failover finds problems that would interrupt capture at a promotion. synchronized is true if
// synchronized_standby_slots is set.
func (i *inspection) failover(hasStandby, synchronized bool) {
	native := serverVersion(i.c.PgConn()) >= failoverSince
	if i.platform != nil && i.platform.Patroni {
		copied := len(i.standbys) > 0 &&
			!slices.ContainsFunc(i.standbys, func(st standbySlot) bool { return !st.exists || st.stale })
		i.add(!copied, Warning, "Patroni runs this primary, and no copy of the agent's slot was seen on its standbys: "+
			"unless it is a permanent slot, every table is copied again after a restart or a switchover",
			i.platform.permanentSlot(i.s.o.Slot, i.database, native && i.s.o.Failover))
		return
	}
	lost := hasStandby && !synchronized
	i.add(lost && !native, Warning, "this primary has a standby: after a failover every table is copied again, because "+
		"standbys have no failover slots before PostgreSQL 17", "-- upgrade the servers to 17")
	i.add(lost && native && i.s.o.Failover, Warning, "this primary has a standby: capture continues after a failover "+
		"only if the standby synchronizes the slot", i.platform.synchronize())
}
