// Package frontend presents the agent's systems to the SQL engine: each database as a source, the relations of schema
// foreshadow, and sessions and rehearsals on instances. It must hide from a login what that login may not see.
package frontend

import (
	"context"
	"fmt"
	"maps"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/predict"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Source returns the engine's view of a database.
func (v Views) Source(d *database.Database) engine.Source {
	s := EngineSource(d.Name, v.o.Mirror, d.Shadow, d.Ingest)
	s.Shadow = shadows{d.Shadow, d.Ingest, func() { v.o.Databases.Wake(d) }}
	s.Predictor, s.Comparer = forecasts{d.Predictor.Tables(), v.o.Instances, d.Name}, d.Verifier
	s.Omissions = func(relation string, l engine.Login) []*sqlerr.Error { return omissions(d, relation, l) }
	s.Views = v.of(d)
	return s
}

// EngineSource combines a database's mirror and shadow into an engine.Source.
func EngineSource(name string, m *mirror.Mirror, db *shadow.DB, in *ingest.Ingest) engine.Source {
	return engine.Source{Name: name, Mirror: mirrors{m, name}, Shadow: shadows{db, in, func() {}},
		Primary: func(ctx context.Context, sql string, params [][]byte, oids []uint32) ([][][]byte, error) {
			return m.ReadPrimary(ctx, name, sql, params, oids)
		}}
}

// mirrors adapts the mirror to engine.Mirror.
type mirrors struct {
	mirror   *mirror.Mirror
	database string
}

func (m mirrors) Session(ctx context.Context, role string, startup map[string]string) (engine.MirrorSession, error) {
	startup = maps.Clone(startup)
	if startup == nil {
		startup = map[string]string{}
	}
	startup["database"] = m.database
	s, err := m.mirror.Session(ctx, role, startup)
	if err != nil { // a nil *Session must not become a non-nil interface
		return nil, err
	}
	return s, nil
}

func (m mirrors) MaySignal(role, other string, inherits bool) bool {
	return m.mirror.MaySignal(role, other, inherits)
}

func (m mirrors) Scratch(ctx context.Context, database string, settings map[string]string) (engine.Scratch, error) {
	s, err := m.mirror.Scratch(ctx, database, settings)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// shadows adapts a database's shadow to engine.Shadow, and lets statements wait for ingest.
type shadows struct {
	*shadow.DB
	ingest *ingest.Ingest // nil without a primary
	read   func()         // called before each statement
}

// Reading begins a statement.
func (s shadows) Reading(ctx context.Context) (context.Context, func()) {
	s.read()
	return s.DB.Reading(ctx)
}

// Moment resolves an AS OF clause, after waiting for the transactions committed by that time.
func (s shadows) Moment(ctx context.Context, at history.AsOf) (history.AsOf, error) {
	if s.ingest != nil && !at.Time.IsZero() {
		if err := s.ingest.Reached(ctx, at.Time); err != nil {
			return at, err
		}
	}
	return s.DB.Moment(ctx, at)
}

// WaitForPartitions waits until partitions and child tables are copied.
func (s shadows) WaitForPartitions(ctx context.Context, tables []uint32) (waited bool, err error) {
	if s.ingest == nil {
		return false, nil
	}
	return s.ingest.WaitForPartitions(ctx, tables)
}

// Received returns the LSN that capture has reached.
func (s shadows) Received() history.LSN {
	if s.ingest == nil {
		return 0
	}
	return s.ingest.Received()
}

// WaitConsistent waits until the stream has passed the LSNs of new table copies.
func (s shadows) WaitConsistent(ctx context.Context, tables []uint32, from history.LSN) (again bool, err error) {
	if s.ingest == nil {
		return false, nil
	}
	return s.ingest.WaitConsistent(ctx, tables, from)
}

// WaitForTable waits until a new table is copied.
func (s shadows) WaitForTable(ctx context.Context, oid uint32) bool {
	return s.ingest != nil && s.ingest.WaitForTable(ctx, oid)
}

// CatchUp waits until the shadow has the primary's current catalog.
func (s shadows) CatchUp(ctx context.Context) error {
	if s.ingest == nil {
		return nil
	}
	return s.ingest.CatchUp(ctx)
}

// Renew requests a new copy of a table that is not fully replicated, and returns notices about stale rows.
func (s shadows) Renew(ctx context.Context, oid uint32) (notices []*sqlerr.Error) {
	if s.ingest == nil {
		return nil
	}
	for _, a := range s.ingest.Renew(ctx, oid) {
		age := "of unknown age"
		if !a.Read.IsZero() {
			age = fmt.Sprintf("%s old", time.Since(a.Read).Round(time.Second))
		}
		n := sqlerr.Notice("the rows of \"%s.%s\" are %s", a.Relation.Schema, a.Relation.Name, age).
			WithDetail("Not all changes to this table are replicated, so it is copied again periodically.")
		if a.Logged {
			n = n.WithHint("With a replica identity, every change is replicated; \"foreshadow check\" shows the statement.")
		}
		notices = append(notices, n)
	}
	return notices
}

// forecasts implements the forecasting functions of schema foreshadow.
type forecasts struct {
	predict.Tables
	instances *orchestrator.Orchestrator
	database  string
}

// Function evaluates plan_changes on an instance, and passes other functions to the predictor.
func (f forecasts) Function(ctx context.Context, name string, args catalog.Args) (rows [][]any, err error) {
	if name != "plan_changes" {
		return f.Tables.Function(ctx, name, args)
	}
	changes, err := f.instances.PlanChanges(ctx, f.database, args.Texts["instance"])
	for _, c := range changes {
		switch {
		case c.What != "":
			rows = append(rows, []any{c.Statement, c.PlanNow, c.PlanThen, c.CostNow, c.CostThen, timeOrNull(c.FlipsAt), c.What,
				c.Share})
		case c.Skipped != "" && !c.Utility:
			rows = append(rows, []any{c.Statement, nil, nil, nil, nil, nil, "could not be planned: " + c.Skipped, c.Share})
		}
	}
	if err == nil && args.Notice != nil {
		args.Notice(planonly.Coverage(changes))
	}
	return rows, err
}
