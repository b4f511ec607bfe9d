package release

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/inventory"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast/risk"
)

const (
	// secondRunsTime is the time after which no further stop is tried, unless the parameter second_runs asks for all.
	secondRunsTime = 20 * time.Second
	// runMargin is how much longer than on the candidate the migration may take on the small copy. A second run can loop forever.
	runMargin = time.Minute
)

// secondRuns interrupts a script on a small copy, and runs it again as its tool would.
type secondRuns struct {
	t      *measurement
	parts  []risk.Part
	points []stopPoint
	server *smallCopy
}

// beginSecondRuns must precede the migration. It returns nil if there is nothing to try.
func beginSecondRuns(ctx context.Context, t *measurement) *secondRuns {
	if t.Kind != judge.Script || t.options.secondRuns == "off" || t.options.singleTransaction(t.Parsed.Parts()) {
		return nil
	}
	s := &secondRuns{t: t, parts: t.Parsed.Parts()}
	s.points = stopPoints(s.parts, partsAtLines(t.Script, s.parts, t.options.resumeLines), t.options.sessionSetup)
	if t.SecondRuns.Possible = len(s.points); len(s.points) == 0 {
		return nil
	}

	if s.server, t.SecondRuns.Obstacle = beginSmallCopy(ctx, t); t.SecondRuns.Obstacle != nil {
		return nil
	}
	return s
}

func (s *secondRuns) release() {
	if s != nil {
		s.server.release()
	}
}

// measure fills in t.SecondRuns. The verdict does not depend on them, so an error is only recorded. s may be nil.
func (s *secondRuns) measure(ctx context.Context) {
	if s != nil && !s.t.stopped && !s.t.Uncommitted {
		s.t.SecondRuns.Obstacle = s.tryStops(ctx)
	}
}

func (s *secondRuns) tryStops(ctx context.Context) error {
	t := s.t
	began := time.Now()
	t.step("second runs", 0, int64(len(s.points)), "stops")
	if err := s.server.open(ctx, t); err != nil {
		return err
	}
	wanted, err := s.runUninterrupted(ctx)
	if _, isRefused := errors.AsType[*pgconn.PgError](err); isRefused && len(s.server.samples) > 0 {
		s.server.samples = nil // they can violate a new foreign key
		t.SecondRuns.LacksRows = true
		wanted, err = s.runUninterrupted(ctx)
	}
	if err != nil {
		return fmt.Errorf("run the migration on a copy with few rows: %w", err)
	}

	for i, point := range s.points {
		if t.options.secondRuns != "all" && i > 0 && time.Since(began) > secondRunsTime {
			break
		}
		t.step("second runs", int64(i), int64(len(s.points)), "stops")
		run, err := s.tryStop(ctx, point, wanted)
		if err != nil {
			return err
		}
		t.SecondRuns.Tried = append(t.SecondRuns.Tried, run)
	}
	return nil
}

func (s *secondRuns) runUninterrupted(ctx context.Context) (map[string]report.Digests, error) {
	if err := s.server.reset(ctx); err != nil {
		return nil, err
	}
	if _, err := s.runSession(ctx, s.parts, nil); err != nil {
		return nil, err
	}
	return s.readState(ctx)
}

// tryStop deploys the migration until a stop, and then again to its end.
func (s *secondRuns) tryStop(ctx context.Context, point stopPoint, wanted map[string]report.Digests) (run judge.SecondRun, err error) {
	run = judge.SecondRun{Next: firstChange(s.parts[point.next:]), IsInside: point.isInside()}
	if err := s.server.reset(ctx); err != nil {
		return run, err
	}
	_, err = s.runSession(ctx, s.parts[:point.next], func(conn *pgx.Conn) (err error) {
		run.Repairs, err = s.interrupt(ctx, conn, point)
		return err
	})
	if err != nil {
		return run, fmt.Errorf("interrupt the migration: %w", err)
	}

	rest := s.parts[point.resume:]
	if s.t.options.sessionSetup != "" {
		rest = slices.Concat([]risk.Part{{Text: s.t.options.sessionSetup}}, rest)
	}
	failed, err := s.runSession(ctx, rest, nil)
	if err != nil && failed != "" && ctx.Err() == nil {
		run.Failed = failed
		run.Err = err
		return run, nil
	} else if err != nil {
		return run, err
	}

	state, err := s.readState(ctx)
	run.Differences, _ = report.CompareStates(wanted, state)
	return run, err
}

// firstChange names a place in the script better than BEGIN or SET would.
func firstChange(parts []risk.Part) string {
	i := slices.IndexFunc(parts, func(p risk.Part) bool {
		kind, _ := classifyStatement(p.Text)
		return kind >= reading
	})
	return parts[max(0, i)].Text
}

// runSession runs some parts in a new session, and then calls last unless it is nil. If a part fails, its text is returned.
func (s *secondRuns) runSession(ctx context.Context, parts []risk.Part, last func(*pgx.Conn) error) (failed string, _ error) {
	conn, err := s.server.ConnectAs(ctx, s.t.MigrationRole, s.server.Name)
	if err != nil {
		return "", err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	limit := runMargin
	for _, step := range s.t.Steps {
		limit += time.Duration(step.Duration * float64(time.Millisecond))
	}
	running, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	for _, p := range parts {
		if _, err := sendPart(running, conn, p); err != nil {
			return p.Text, err
		}
	}
	if last == nil {
		return "", nil
	}
	return "", last(conn)
}

// interrupt begins the statement inside which a deployment stops. It returns the statements that remove what this has left.
func (s *secondRuns) interrupt(ctx context.Context, session *pgx.Conn, point stopPoint) (repairs []string, _ error) {
	if point.cutCode != "" {
		_, _ = session.Exec(ctx, point.cutCode, pgx.QueryExecModeSimpleProtocol) // it fails unless it never reaches the COMMIT
	}
	if !point.isWaiting {
		return nil, nil
	}

	blocker, err := s.server.Connect(ctx, s.server.Name)
	if err != nil {
		return nil, err
	}
	defer blocker.Close(context.WithoutCancel(ctx))
	earlier, err := catalog.Values[string](ctx, blocker, sqlFile("leftovers"))
	if err != nil {
		return nil, err
	}

	// A build waits for older snapshots, and the removal of an index or a partition waits for the users of its table.
	part := s.parts[point.next]
	locks, err := catalog.Values[string](ctx, blocker, sqlFile("hold_tables"), slices.Collect(maps.Keys(difference.NamesIn(part.Text))))
	if err != nil {
		return nil, err
	}
	hold := append([]string{"SET idle_in_transaction_session_timeout = 0; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT"}, locks...)
	if err := errors.Join(restore.Exec(ctx, blocker.PgConn(), hold...), restore.Exec(ctx, session.PgConn(), "SET lock_timeout = 5")); err != nil {
		return nil, err
	}
	_, _ = sendPart(ctx, session, part) // it fails unless it has nothing to do
	if err := restore.Exec(ctx, blocker.PgConn(), "ROLLBACK"); err != nil {
		return nil, err
	}

	repairs, err = catalog.Values[string](ctx, blocker, sqlFile("leftovers"))
	return slices.DeleteFunc(repairs, func(sql string) bool { return slices.Contains(earlier, sql) }), err
}

// readState describes the catalog of the copy, and the rows of the tables that the migration names or changes.
func (s *secondRuns) readState(ctx context.Context) (map[string]report.Digests, error) {
	conn, err := s.server.Connect(ctx, s.server.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	objects, err := inventory.Read(ctx, conn)
	if err != nil {
		return nil, err
	}
	state := s.t.digestChanges(&inventory.Inventory{}, objects)

	tables, err := readTableStates(ctx, s.server.Lease)
	if err != nil {
		return nil, err
	}
	named := difference.NamesIn(s.t.Script)
	for _, table := range tables {
		isChanged := slices.ContainsFunc(s.t.Changed, func(c judge.TableChange) bool { return c.Name == table.Name })
		if !named[table.Name] && !isChanged {
			continue
		}
		if err := addColumnDigests(ctx, s.t, s.server.Lease, table, state); err != nil {
			return nil, fmt.Errorf("read the rows of %s: %w", table.Name, err)
		}
	}
	return state, nil
}
