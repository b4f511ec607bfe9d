package release

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/workload"
)

const (
	// No further table is written after ownRowsTime. It is the time of the calls alone, without their waits for a CPU, so
	// that a busy host tries the same tables as an idle one.
	ownRowsTime = 30 * time.Second

	ownRowsRoles = 3
)

// writeOwnRows exercises each table on which the migration can have changed the outcome of a write.
func writeOwnRows(ctx context.Context, t *measurement) (err error) {
	var tables []workload.OwnTable
	after := t.Schema.After()
	for _, relation := range t.Schema.ChangedWrites(t.losses.rekeyed) {
		isStillTable := slices.ContainsFunc(after, func(o catalog.Object) bool { return o.Kind == "table" && o.Relation == relation })
		if !isStillTable {
			continue
		}

		table := workload.OwnTable{Relation: relation, NewColumns: t.Schema.NewColumns(relation), Roles: t.writersOf(relation),
			HasTriggers: slices.ContainsFunc(after, func(o catalog.Object) bool {
				runsOnWrite := o.Kind == "trigger" || o.Kind == "rule"
				return o.Relation == relation && runsOnWrite
			})}
		tables = append(tables, table)
	}
	t.OwnRows, err = t.writeOwnTables(ctx, tables)
	return err
}

// writeOwnTables writes to some tables of the candidate, as far as the limits allow.
func (t *measurement) writeOwnTables(ctx context.Context, tables []workload.OwnTable) (written []judge.OwnRows, _ error) {
	for i, table := range tables {
		written = append(written, judge.OwnRows{OwnTable: table, IsSkipped: i >= judge.MaxOwnTables})
	}

	var spent time.Duration
	return written, t.eachOwnTable(ctx, t.candidate, written, func(o workload.Options, table *judge.OwnRows) (err error) {
		table.IsSkipped = table.IsSkipped || spent > ownRowsTime
		if table.IsSkipped {
			return nil
		}
		table.After, err = workload.WriteOwnRows(ctx, o, table.OwnTable)
		spent += timeOfCalls(table.After)
		return err
	})
}

func timeOfCalls(writes []workload.OwnWrite) (total time.Duration) {
	for _, w := range writes {
		for _, call := range w.Calls {
			total += call.Time
		}
	}
	return total
}

// writeOwnRowsBefore repeats the suspicious writes.
func writeOwnRowsBefore(ctx context.Context, t *measurement, unchanged *host.Lease) error {
	return t.eachOwnTable(ctx, unchanged, t.OwnRows, func(o workload.Options, table *judge.OwnRows) (err error) {
		if t.NeedsBaseline(*table) {
			table.Before, err = workload.WriteOwnRows(ctx, o, table.OwnTable)
		}
		return err
	})
}

func (t *measurement) eachOwnTable(ctx context.Context, server *host.Lease, tables []judge.OwnRows,
	write func(workload.Options, *judge.OwnRows) error) error {
	if len(tables) == 0 {
		return nil
	}
	o, err := t.workload(ctx, server)
	if err != nil {
		return err
	}
	if err := server.Exec(ctx, inside.Owner, server.Name, o.OwnRowsSetupSQL()); err != nil {
		return fmt.Errorf("prepare writes with the tables' own rows: %w", err)
	}
	for i := 0; i < len(tables) && err == nil; i++ {
		t.step("own rows", int64(i), int64(len(tables)), "tables")
		err = write(o, &tables[i])
		if refusal, isRefused := errors.AsType[*pgconn.PgError](err); isRefused { // the other tables may still show a harm
			tables[i].Refusal = refusal
			err = ctx.Err()
		}
	}
	return err
}

// writersOf returns the roles of the known statements that write to a table, and then those that may do so.
func (t *measurement) writersOf(relation string) (roles []string) {
	for i, s := range t.Projection.Statements {
		if t.Queries[i].Written[difference.LastName(relation)] {
			roles = append(roles, s.Roles...)
		}
	}
	if len(roles) == 0 {
		for _, grant := range facts.Grants(t.Schema.Before, relation) {
			isRole := grant.Role != "PUBLIC" && grant.Role != facts.Owner
			mayWrite := grant.Access == "INSERT" || grant.Access == "UPDATE"
			if isRole && mayWrite {
				roles = append(roles, difference.LastName(grant.Role))
			}
		}
	}

	roles = slices.Compact(slices.Sorted(slices.Values(roles)))
	return roles[:min(len(roles), ownRowsRoles)]
}
