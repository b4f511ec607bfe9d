// Package inputs provides the rows, history, schema, statistics and forecasts from which instances and rehearsals are
// built. It adapts package database and the mirror to the orchestrator's interfaces, and only reads from the primary.
package inputs

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
	"foreshadow/agent/mirror"
	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/planonly"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/sqlerr"
)

// Options configures a Provider. Settings are used to connect to the primary.
type Options struct {
	Settings  *config.Settings
	Databases *database.Set
	Log       *slog.Logger
}

// Provider returns the inputs of a database by its name.
type Provider struct {
	o              Options
	lastStatistics sync.Map // planner statistics as JSON, by database name
}

// New returns a Provider.
func New(o Options) *Provider { return &Provider{o: o} }

// Instance returns the inputs for building a database's instances.
func (p *Provider) Instance(name string) (orchestrator.Source, error) {
	d, err := p.o.Databases.Lookup(name)
	if err != nil {
		return orchestrator.Source{}, err
	}
	statistics := func(ctx context.Context) (planonly.Statistics, error) { return p.statistics(ctx, name) }
	return orchestrator.Source{Predictor: d.Predictor, Store: seedStore{d.Shadow, d.Ingest}, SystemID: p.o.Databases.SystemID(),
		Partitions: d.Sampler.Partitions, References: d.Sampler.References, Statistics: statistics}, nil
}

// Rehearsal returns the inputs for rehearsals on a database's instances.
func (p *Provider) Rehearsal(name string) (rehearse.Source, error) {
	d, err := p.o.Databases.Lookup(name)
	if err != nil {
		return rehearse.Source{}, err
	}
	state, err := d.Shadow.State(context.Background())
	return rehearse.Source{Predictor: d.Predictor, SystemID: p.o.Databases.SystemID(), Growth: d.Predictor.LoadGrowth,
		Written: d.Shadow.Transactions, Past: shadowHistory{d.Shadow}, Raised: state.Identity.Shift, Usage: d.Sampler.Usage}, err
}

// statisticsSession configures the session that reads planner statistics. It is separate from the sampler's session, whose
// queries are shorter.
var statisticsSession = conninfo.Settings{"application_name": "foreshadow statistics", "default_transaction_read_only": "on",
	"statement_timeout": "30s", "lock_timeout": "100"}

// statistics reads a database's planner statistics, or returns the last ones if the primary is unreachable. They are
// never written to disk, because they contain row values, including those of masked columns.
func (p *Provider) statistics(ctx context.Context, name string) (planonly.Statistics, error) {
	s, why := readStatistics(ctx, p.o.Settings, name)
	if why == nil {
		text, err := json.Marshal(s) // a copy, since the caller may modify s
		p.lastStatistics.Store(name, text)
		return s, err
	}
	last, ok := p.lastStatistics.Load(name)
	p.o.Log.Warn("could not read the planner's statistics", "database", name, "older_ones", ok, "error", why)
	if !ok {
		return s, sqlerr.New(sqlerr.ObjectNotInState, "the planner's statistics of database %q are not known yet", name).
			WithHint("Try again when the primary can be reached.")
	}
	return s, json.Unmarshal(last.([]byte), &s)
}

func readStatistics(ctx context.Context, s *config.Settings, name string) (out planonly.Statistics, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := database.Connect(ctx, s, name, statisticsSession)
	if err != nil {
		return out, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return planonly.Read(ctx, conn, nil)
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
