// Package generate adds, ages and deletes rows until the tables look as they will at the horizon. Package seed calls
// its steps. All work on rows is done in SQL.
package generate

import (
	"context"
	"embed"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/agent/postgres/catalog"
)

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)

// Options specifies the rows to generate.
type Options struct {
	dataset.Projection

	// LoadPast creates the support table name, with t's primary key and column c as of a time. It returns false if the
	// change history does not have them.
	LoadPast func(ctx context.Context, db *dataset.Session, t *dataset.Table, c *dataset.Column, name string,
		at time.Time) (bool, error)
}

// now returns SQL for the current time of a table's rows, plus a margin for clock skew.
func (o Options) now(t *table) string {
	at := o.From
	if t.Moved {
		at = o.To
	}
	return dataset.Timestamp(at.Add(inspect.ClockSkew))
}

// untilHorizon returns the time that passes in the instance.
func (o Options) untilHorizon() time.Duration { return o.To.Sub(o.From) }

// Generator changes the loaded rows into those of the horizon. Its exported methods are steps of a build.
type Generator struct {
	db     *dataset.Session
	opts   Options
	schema *plannedSchema
}

// New returns a generator for an inspected schema. It does not see references that are added later.
func New(db *dataset.Session, schema *dataset.Schema, opts Options) *Generator {
	return &Generator{db, opts, newPlannedSchema(schema)}
}

// using returns the generator for a job's session.
func (g *Generator) using(db *dataset.Session) *Generator { return &Generator{db, g.opts, g.schema} }

// Plan decides how many rows each table gets and how their keys stay valid. It runs after Shrink, when the counts are
// final. The other jobs use idle sessions, after the tables that they read have been planned.
func (g *Generator) Plan(ctx context.Context, others []dataset.Job) error {
	p := planner{db: g.db, opts: g.opts, schema: g.schema}
	return p.plan(ctx, others)
}

// TurnOver shifts expiring rows to the horizon, or marks them for replacement by Shrink and growth.
func (g *Generator) TurnOver(ctx context.Context) error {
	p := turnoverPlanner{g.db, g.opts, g.schema}
	return p.turnOver(ctx)
}
