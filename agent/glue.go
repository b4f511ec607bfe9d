package agent

import (
	"context"
	"fmt"
	"maps"
	"time"

	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/seed"
	"foreshadow/agent/predict"
	"foreshadow/agent/predict/sampler"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/agent/shadow/verify"
	"foreshadow/cluster"
	"foreshadow/pgwire"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
	"foreshadow/sql/history"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Interfaces are declared by their callers. These assertions check them against their implementations.
var (
	_ pgwire.Handler             = (*engine.Engine)(nil)
	_ pgwire.Certifier           = Authenticator{}
	_ pgwire.AuthFailureObserver = Authenticator{}
	_ engine.MirrorSession       = (*mirror.Session)(nil)
	_ engine.Mirror              = mirrors{}
	_ engine.Shadow              = shadows{}
	_ engine.Predictor           = forecasts{}
	_ engine.Comparer            = (*verify.Verifier)(nil)
	_ engine.Governance          = AuditedGovernance{}
	_ engine.Logins              = Logins{}
	_ engine.Planner             = Planner{}
	_ engine.Instances           = Instances{}
	_ engine.Rehearser           = Rehearser{}
	_ engine.Evidence            = Snapshotter{}
	_ snapshots.Trail            = (*cluster.Node)(nil)
	_ rehearse.Instances         = (*orchestrator.Orchestrator)(nil)
	_ predict.Store              = (*shadow.DB)(nil)
	_ sampler.Store              = (*shadow.DB)(nil)
	_ orchestrator.Store         = Store{}
	_ orchestrator.History       = Store{}
	_ orchestrator.Completer     = Store{}
	_ orchestrator.Pinner        = Store{}
	_ seed.Sampler               = Store{}
	_ orchestrator.Schema        = Schema{}
	_ orchestrator.Properties    = Schema{}
	_ orchestrator.Predictor     = (*predict.Runner)(nil)
	_ orchestrator.PastPredictor = (*predict.Runner)(nil)
	_ cluster.Executor           = (*Executor)(nil)
)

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

// Store supplies the shadow's rows for seeding an instance.
type Store struct {
	*shadow.DB
	ingest *ingest.Ingest // nil without a primary
}

// Complete waits until new tables are copied and tables that are not fully replicated are copied again. Stale rows
// could otherwise violate unique constraints.
func (s Store) Complete(ctx context.Context) error {
	if s.ingest == nil {
		return nil
	}
	return s.ingest.Copied(ctx)
}

// LSNAt returns the LSN for a time, after waiting for the transactions committed by then. It fails if the time is in a
// capture gap.
func (s Store) LSNAt(ctx context.Context, at time.Time) (history.LSN, error) {
	if s.ingest != nil {
		if err := s.ingest.Reached(ctx, at); err != nil {
			return 0, err
		}
	}
	lsn, _, err := s.PositionAt(ctx, at)
	if err != nil {
		return 0, err
	}
	if lsn == 0 {
		return s.DB.LSNAt(ctx, at) // returns the error
	}
	return lsn, s.CheckKnown(history.AsOf{LSN: lsn, Time: at})
}

// Relations returns the relations that store rows.
func (s Store) Relations(_ context.Context, asOf history.LSN) ([]change.Relation, error) {
	return s.ReadableAt(asOf), nil
}

// Schema supplies instances with the mirror's copy of the primary's schema.
type Schema struct{ *mirror.Mirror }

// SchemaDump returns the schema. If the primary is reachable, it includes the latest changes.
func (s Schema) SchemaDump(ctx context.Context, source string) (roles, pre, post string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	s.WaitCurrent(ctx)
	d, err := s.Mirror.SchemaDump(source)
	return d.Roles, d.PreData, d.PostData, err
}

// Instances connects sessions to predictive instances.
type Instances struct {
	logins       Logins
	mirror       *mirror.Mirror
	orchestrator *orchestrator.Orchestrator
	successors   *Service
}

func (i Instances) Exists(_ context.Context, name string) (bool, error) {
	return i.orchestrator.Exists(name) || i.successors.Exists(name), nil
}

// Connect connects as the login's role, so access is governed by the grants that the instance copied from the primary
// when it was built.
func (i Instances) Connect(
	ctx context.Context, l engine.Login, name string, s session.Startup,
) (*session.Proxy, error) {
	if i.successors.Exists(name) {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "\"%s\" is a successor of the primary and does not accept connections through the agent", name).
			WithHint("SELECT * FROM foreshadow.successors shows whether it is ready.")
	}
	role, err := i.role(ctx, l.User, name)
	if err != nil {
		return nil, err
	}
	c, err := i.orchestrator.Dial(ctx, name, role, s.Params)
	if err != nil {
		return nil, err
	}
	c.Proxy.Cancel = c.Cancel
	return c.Proxy, nil
}

// role returns a user's role in an instance. The role must still exist on the primary and be allowed to connect to the
// instance's source database.
func (i Instances) role(ctx context.Context, user, name string) (string, error) {
	source, err := i.orchestrator.Source(name)
	if err != nil {
		return "", err
	}
	l, err := i.logins.Login(ctx, user)
	if err != nil || l.Role == catalog.Approver {
		return l.Role, err
	}
	return l.Role, i.mirror.MayConnect(ctx, l.Role, source)
}
