package builder

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/objects"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
)

// ErrNeedsRebuild means that a deployment cannot be applied to an instance's rows. The wrapping error gives the reason.
var ErrNeedsRebuild = errors.New("needs a rebuild")

// Update describes an update in place.
type Update struct {
	Config plan.InstanceConfig
	Built  *objects.Snapshot
	Server *host.Server // a running copy of the instance, without clients

	Outgrown difference.Record // tables to load again
}

// Updated holds what an update changes in the instance's record.
type Updated struct {
	Schema  *objects.Snapshot
	Masking *masking.Plan
	Renamed map[string]string // new names by "schema.table" and "schema.table.column"; empty for dropped ones
	Loaded  map[string]int64  // row counts of the tables that were loaded, by their new names
}

// update is the state of a running Update.
type update struct {
	Update
	Updated

	primary       *primary
	masker        *masking.Masker // nil masks nothing; its key is not that of the build
	admin, filler *pgx.Conn

	target   []catalog.Object                     // the primary's schema
	current  map[objects.DataID]catalog.Object    // its tables, columns and sequences
	previous map[objects.DataID]catalog.Signature // those of Built
	reloaded map[uint32]bool                      // tables that are created again with the primary's rows
	expected map[string]string                    // the final hash of each object by title; empty if it must not exist

	restrictsCode bool // only a build may create views and functions, or grant access to them
}

// Update gives a server the primary's schema, and keeps its rows. After any error, the server must be discarded. Errors
// other than ErrNeedsRebuild are temporary.
func (builder Builder) Update(ctx context.Context, job Update) (Updated, error) {
	p, err := builder.primary(job.Config.Source)
	if err != nil {
		return Updated{}, err
	}
	if p == nil || job.Built == nil || job.Config.PlanOnly() {
		return Updated{}, fmt.Errorf("%w: the instance has no rows or no record of its schema", ErrNeedsRebuild)
	}

	u := &update{Update: job, primary: p, reloaded: map[uint32]bool{}, expected: map[string]string{},
		current: map[objects.DataID]catalog.Object{}, previous: map[objects.DataID]catalog.Signature{}}
	if err := u.readPrimary(ctx, builder); err != nil {
		return Updated{}, err
	}

	err = u.apply(ctx, builder.Schema.Properties(p.name).SearchPath())
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w: %w", ErrNeedsRebuild, err)
	}
	return u.Updated, err
}

// readPrimary reads a schema, and an LSN and masks that belong to it.
func (u *update) readPrimary(ctx context.Context, builder Builder) (err error) {
	p := u.primary
	p.waitForCatalog(ctx) // confirmed below
	if u.target, err = p.catalog.Objects(ctx, p.name); err != nil {
		return err
	}
	if err := p.store.Complete(ctx); err != nil {
		return err
	}
	lsn, _, err := p.store.Position(ctx)
	if err != nil {
		return err
	}
	if u.Schema, err = builder.snapshot(ctx, p, u.target, lsn); err != nil {
		return err
	}

	if u.Masking, err = builder.Masking.Replan(ctx, u.Config); err != nil {
		return err
	}
	if u.masker, err = plan.NewMasker(plan.InstanceConfig{Masking: u.Masking}); err != nil {
		return err
	}

	changes, err := builder.Compare(ctx, u.Config, u.Schema, true)
	if len(changes) > 0 {
		return errors.New("a deployment is still running")
	}
	return err
}

func (u *update) apply(ctx context.Context, searchPath string) (err error) {
	if err := u.matchIdentities(); err != nil {
		return err
	}

	database := u.Config.Name
	if u.admin, err = u.Server.Connect(ctx, database); err != nil {
		return err
	}
	defer u.admin.Close(context.WithoutCancel(ctx))
	before, err := catalog.Objects(ctx, u.admin.PgConn())
	if err != nil {
		return err
	}

	if err := u.Server.AddFiller(ctx, database); err != nil {
		return err
	}
	if u.filler, err = u.Server.ConnectToFill(ctx, database); err != nil {
		return err
	}
	defer u.filler.Close(context.WithoutCancel(ctx))
	if err := restore.SetSearchPath(ctx, u.filler.PgConn(), searchPath); err != nil {
		return err
	}

	if err := u.setExpected(before); err != nil {
		return err
	}
	if err := u.findChangedRows(ctx); err != nil {
		return err
	}

	// Each step needs the catalog that the previous one has left, because a DROP cascades.
	dropFiller := func(ctx context.Context, _ []catalog.Object) error { return u.Server.DropFiller(ctx, database) }
	instance := before
	for _, step := range []func(context.Context, []catalog.Object) error{u.moveData, u.dropOutdated, u.create, dropFiller} {
		if err := step(ctx, instance); err != nil {
			return err
		}
		if instance, err = catalog.Objects(ctx, u.admin.PgConn()); err != nil {
			return err
		}
	}
	return u.verify(instance)
}

// matchIdentities finds the renamed and dropped tables and columns. It fails if the existing rows were loaded under
// other rules than a new instance would have.
func (u *update) matchIdentities() error {
	if u.Schema.Properties != u.Built.Properties || !slices.Equal(u.primary.excluded.Names(), u.Config.Excluded) {
		return errors.New("the database's settings, privileges or exclusions have changed")
	}
	for _, o := range u.target {
		if id, ok := objects.IDOf(o.Signature); ok {
			u.current[id] = o
		}
	}

	oldMethods := u.Config.MaskingMethods()
	newMethods := plan.InstanceConfig{Masking: u.Masking}.MaskingMethods()
	u.Renamed = map[string]string{}
	u.Loaded = map[string]int64{}
	for _, old := range u.Built.Objects {
		id, ok := objects.IDOf(old)
		if !ok {
			continue
		}
		u.previous[id] = old

		name := label(u.current[id].Signature)
		if name != label(old) {
			u.Renamed[label(old)] = name
		}
		if name != "" && oldMethods[label(old)] != newMethods[name] {
			return fmt.Errorf("the masking of %s has changed", name)
		}
	}
	return nil
}

func label(s catalog.Signature) string {
	if s.Column == "" {
		return s.Table
	}
	return s.Table + "." + s.Column
}
