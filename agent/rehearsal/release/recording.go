package release

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"
)

// recording holds what a test has observed before the migration, if no unchanged copy can be asked afterward.
// It covers what the migration is expected to affect. Whatever turns out to be missing leaves a doubt in the report.
type recording struct {
	script   facts.Step  // empty for a command
	affected facts.Names // nil if the migration may affect anything

	catalog       [][]*string // of the objects that the script names
	scales        []difference.Scale
	routineErrors map[routineQuery]*pgconn.PgError
	observed      map[workload.Exercise][2][]workload.Observation
	ownRows       []judge.OwnRows
	rows          savedRows
	mayWrite      bool // the migration has a statement or an event trigger that can write rows
}

type routineQuery struct{ signature, table, query string }

// record must follow describeBefore.
func record(ctx context.Context, t *measurement) (*recording, error) {
	r := &recording{script: facts.Parse(t.Script, t.Schema.Routines())}
	if t.Kind == judge.Script && !r.script.IsOpaque && !r.script.AffectsAll {
		r.affected = t.Schema.Dependents(t.Owners.WithTables(r.script.Names))
	}

	conn, err := t.candidate.ConnectAs(ctx, t.MigrationRole, t.candidate.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if _, err := conn.Exec(ctx, "SET jit = off; SET statement_timeout = 0"); err != nil {
		return nil, err
	}

	// An error concerns the script, whose run will report it.
	described, _ := t.Parsed.Catalog(ctx, func(ctx context.Context, sql string, args ...string) (_ [][]*string, err error) {
		r.catalog, err = catalogQuerier(conn)(ctx, sql, args...)
		return r.catalog, err
	})
	if err := r.recordScales(ctx, t); err != nil {
		return nil, err
	}
	if err := r.recordRoutines(ctx, t); err != nil {
		return nil, err
	}
	t.attempt(ctx, judge.BehaviorInput, r.recordBehavior)
	t.attempt(ctx, judge.OwnRowsInput, r.recordOwnRows)

	expected := expectChanges(t, r.script, described)
	// An event trigger can write, as to a table for audits.
	expected.mayWriteAny = expected.mayWriteAny || len(t.environment.EventTriggers) > 0
	if !expected.mayWriteAny {
		const triggersSQL = "SELECT EXISTS (SELECT FROM pg_catalog.pg_event_trigger WHERE evtenabled <> 'D')"
		if err := conn.QueryRow(ctx, triggersSQL).Scan(&expected.mayWriteAny); err != nil {
			return nil, err
		}
	}
	r.mayWrite = expected.mayWriteAny || len(r.script.Writes) > 0
	r.rows = saveRows(ctx, t, expected)
	return r, ctx.Err()
}

func (r *recording) mayAffect(name string) bool { return r.affected == nil || r.affected[name] }

// hasNotWritten reports whether the counters of a table can have changed only for another reason, such as ANALYZE.
func (r *recording) hasNotWritten(t *measurement, table tableState) bool {
	return r != nil && !r.mayWrite && !slices.ContainsFunc(t.Holds, func(h judge.LockHold) bool {
		return h.Mode == risk.RowExclusive && slices.Contains(table.Members, h.OID)
	})
}

// queryCatalog answers for any part of the script.
func (r *recording) queryCatalog(context.Context, string, ...string) ([][]*string, error) {
	if len(r.catalog) == 0 {
		return nil, errors.New("the catalog was not recorded")
	}
	return r.catalog, nil
}

func (r *recording) recordScales(ctx context.Context, t *measurement) (err error) {
	tables := map[string]bool{}
	named := t.Owners.WithTables(r.script.Names)
	for _, table := range t.losses.before {
		tables[table.qualifiedName()] = r.affected == nil || named[table.Name]
	}
	r.scales, err = t.scalesOn(ctx, t.candidate, tables)
	return err
}

// fillInScales takes the tables that were not recorded, such as those that a trigger has written, as they are now.
func (r *recording) fillInScales(ctx context.Context, t *measurement, tables map[string]bool) error {
	for _, scale := range r.scales {
		if tables[scale.Table] {
			t.Scales = append(t.Scales, scale)
			delete(tables, scale.Table)
		}
	}
	others, err := t.scalesOn(ctx, t.candidate, tables)
	t.Scales = append(t.Scales, others...)
	return err
}

func (r *recording) recordRoutines(ctx context.Context, t *measurement) error {
	all, err := rehearsal.OwnerRows[routine](ctx, t.candidate, sqlFile("routines"))
	if err != nil {
		return err
	}
	conn, err := t.candidate.ConnectAs(ctx, t.TesterRole, t.candidate.Name) // as checkRoutines does
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	r.routineErrors = map[routineQuery]*pgconn.PgError{}
	for i, one := range all {
		t.step("functions", int64(i), int64(len(all)), "functions")
		if err := one.setSearchPath(ctx, conn); err != nil {
			return err
		}
		code := one.read()
		for _, query := range code.Queries {
			key := routineQuery{one.Signature, one.Table, query}
			if r.routineErrors[key], err = prepareWithoutVariables(ctx, conn, query, code.Variables); err != nil {
				return err
			}
		}
	}
	return nil
}

// oldRoutineErrors blames the error of a new query on the migration only if it names something that was removed.
func (r *recording) oldRoutineErrors(removed []catalog.Object) oldErrorLookup {
	return func(one routine, _ facts.Routine, query string, now *pgconn.PgError) (*pgconn.PgError, error) {
		if old, isRecorded := r.routineErrors[routineQuery{one.Signature, one.Table, query}]; isRecorded {
			return old, nil
		}
		names := difference.NamesIn(strings.ReplaceAll(now.Message, `"`, " "))
		if slices.ContainsFunc(removed, func(o catalog.Object) bool { return names[cmp.Or(o.Column, facts.NameOf(o))] }) {
			return nil, nil
		}
		return now, nil
	}
}

func (r *recording) recordBehavior(ctx context.Context, t *measurement) error {
	if !t.hasLoad() {
		return nil
	}
	mayRestrict := func(table string) bool { return r.script.Names[table] && r.script.Names.HasAny("policy", "security") }
	rounds, err := t.observe(ctx, t.candidate, t.PossibleExercises(r.mayAffect, mayRestrict))
	r.observed = map[workload.Exercise][2][]workload.Observation{}
	for e, seen := range rounds {
		r.observed[withoutColumns(e)] = seen
	}
	return err
}

// withoutColumns makes the whole reads of a relation equal, which later leave out the columns that the migration has changed.
func withoutColumns(e workload.Exercise) workload.Exercise {
	if e.Relation != "" {
		e.SQL = ""
	}
	return e
}

// recordOwnRows makes all kinds of writes, because the migration may add a trigger.
func (r *recording) recordOwnRows(ctx context.Context, t *measurement) (err error) {
	var named, others []workload.OwnTable // the time may not suffice for all
	for _, o := range t.Schema.Before {
		if o.Kind != "table" || !r.mayAffect(o.RelationName) {
			continue
		}
		table := workload.OwnTable{Relation: o.Relation, Roles: t.writersOf(o.Relation), HasTriggers: true}
		if r.script.Names[o.RelationName] {
			named = append(named, table)
		} else {
			others = append(others, table)
		}
	}
	r.ownRows, err = t.writeOwnTables(ctx, append(named, others...))
	return err
}

var errNotWrittenBefore = &pgconn.PgError{Code: sqlerr.FeatureNotSupported,
	Message: "the table was not written before the migration"}

// fillIn gives the record what measureUnchanged would measure.
func (r *recording) fillIn(t *measurement) {
	for _, e := range t.exercises {
		recorded, isForeseen := r.observed[withoutColumns(e)]
		t.Observed[e].Before = recorded
		t.Observed[e].IsUnforeseen = !isForeseen
		if e.Relation != "" {
			keepColumns(recorded, difference.NamesIn(e.SQL))
		}
	}

	for i, table := range t.OwnRows {
		found := slices.IndexFunc(r.ownRows, func(old judge.OwnRows) bool { return old.Relation == table.Relation && !old.IsSkipped })
		isNew := !slices.ContainsFunc(t.Schema.Before, func(o catalog.Object) bool { return o.Relation == table.Relation })
		switch {
		case !t.NeedsBaseline(table), table.Refusal != nil, isNew:
		case found < 0:
			t.OwnRows[i].Refusal = errNotWrittenBefore
		default:
			t.OwnRows[i].Before = r.ownRows[found].After
			t.OwnRows[i].Refusal = r.ownRows[found].Refusal
		}
	}
}

func keepColumns(rounds [2][]workload.Observation, names facts.Names) {
	for _, seen := range slices.Concat(rounds[0], rounds[1]) {
		for _, call := range seen.Calls {
			maps.DeleteFunc(call.Values, func(f workload.Field, _ workload.Digest) bool { return !names[f.Column] })
		}
	}
}
