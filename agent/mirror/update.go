package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/restore"
	"foreshadow/cluster/durable"
	"foreshadow/sql/quote"
)

// Most schema changes affect only a few relations, functions and roles. An incremental update dumps only those and
// restores them on a copy of the last generation's base. Other changes, such as of a type or schema, and failed updates
// cause a full copy.

// fingerprintsFile holds the fingerprints of the schema that a generation has.
const fingerprintsFile = "fingerprints.json"

var errFullCopy = errors.New("the schema has to be copied as a whole")

// update holds the changes that bring a base up to a newer schema.
type update struct {
	roles, droppedRoles string // SQL
	databases           []databaseUpdate
	after               int // first transaction ID to use
}

type databaseUpdate struct {
	name              string
	relations         []string // OIDs to drop; the entries may recreate them
	dropped, replaced []string // function signatures
	entries           []restore.Entry
}

// An update may affect smallUpdate relations or 1/updateShare of all relations, whichever is more.
const (
	smallUpdate = 100
	updateShare = 10
)

// largeSchema is the number of relations and functions from which an update no longer copies the new base before
// starting the server. With 10,000 tables, repeating the changes on the old base later is faster than copying.
const largeSchema = 1000

// updateGeneration is buildGeneration for a small change. The new generation may lack a base until
// finishUpdate.
func updateGeneration(ctx context.Context, o Options, old *generation, now []fingerprint) (
	*generation, *update, error) {
	if old == nil || !old.info.Exact || old.info.Dropped > 0 || !slices.Equal(o.Databases, old.info.Databases) ||
		slices.ContainsFunc(old.info.Locked, func(names []string) bool { return len(names) > 0 }) {
		return nil, nil, errFullCopy
	}
	var before []fingerprint
	err := durable.ReadJSON(old.dir.file(fingerprintsFile), &before)
	if err != nil || len(before) != len(now) {
		return nil, nil, errors.Join(errFullCopy, err)
	}

	changed := make([][]int64, len(now))
	for i := range now {
		changed[i] = before[i].changed(now[i])
		if slices.Contains(changed[i], otherPart) || len(changed[i]) > max(smallUpdate, len(now[i])/updateShare) {
			return nil, nil, errFullCopy
		}
	}

	g, err := newGeneration(ctx, o, old)
	if err != nil {
		return nil, nil, err
	}
	u, err := g.update(ctx, o, old, now, changed)
	if err != nil {
		g.destroy()
		return nil, nil, err
	}
	return g, u, nil
}

// update starts a copy of the old base while it reads the primary, then makes the changes there and opens it.
func (g *generation) update(ctx context.Context, o Options, old *generation, now []fingerprint, changed [][]int64) (
	*update, error) {
	var u *update
	var src *source
	var base *postgres.Server
	group, within := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		if err := old.copyBase(o, g.dir.file("data")); err != nil {
			return err
		}
		so := serverOptions(o, string(g.dir), true)
		so.Args = binaryUpgrade
		base, err = startServer(ctx, so)
		return err
	})

	group.Go(func() (err error) {
		if src, err = readSource(within, o, old, now); err == nil {
			err = old.server.readSizes(within, src)
		}
		if err != nil {
			return err
		}
		return withLockRetry(within, o, func(dumping context.Context, dumper Options) (err error) {
			u, err = old.server.readUpdate(dumping, dumper, changed)
			return err
		})
	})

	err := group.Wait()
	if base == nil {
		return nil, err
	}
	if err == nil {
		err = g.describeUpdate(ctx, o, old, src, u, changed)
	}
	if err == nil {
		err = privateServer{base}.apply(ctx, u)
	}
	if err := errors.Join(err, base.Stop(ctx, true)); err != nil {
		return nil, err
	}

	parts := 0
	for _, f := range now {
		parts += len(f)
	}
	if parts < o.large {
		if err := g.dir.saveBase(o); err != nil {
			return nil, err
		}
	}
	if err := g.open(ctx, o, src); err != nil {
		return nil, err
	}
	return u, g.reconfigure(ctx, o)
}

// copyBase copies the base, or moves the copy made by copyAhead if it exists.
func (g *generation) copyBase(o Options, to string) error {
	g.scratch.mu.Lock()
	defer g.scratch.mu.Unlock()
	if exists(g.dir.file("next")) {
		return os.Rename(g.dir.file("next"), to)
	}
	return cloneDataDir(g.dir.baseOptions(o), to)
}

// describeUpdate completes u and writes the new generation's files. It fails if a full copy is needed.
func (g *generation) describeUpdate(ctx context.Context, o Options, old *generation, src *source, u *update,
	changed [][]int64) error {
	if slices.ContainsFunc(changed, func(parts []int64) bool { return slices.Contains(parts, rolesPart) }) {
		if err := old.readRolesUpdate(ctx, src, u); err != nil {
			return err
		}
	}
	g.info.describe(o, src)
	if !slices.EqualFunc(g.info.Unreadable, old.info.Unreadable, slices.Equal) {
		return fmt.Errorf("%w: the set of relations that the agent's role may read has changed", errFullCopy)
	}
	for _, w := range g.info.Warnings {
		if !slices.Contains(old.info.Warnings, w) {
			return fmt.Errorf("%w: %s", errFullCopy, w)
		}
	}
	g.info.OIDsKept, g.info.Configured = true, old.info.Configured
	return g.writeInstanceFiles(ctx, o, old, src, true)
}

// apply makes the changes on a base, which runs in binary-upgrade mode.
func (s privateServer) apply(ctx context.Context, u *update) error {
	alter := func(sql string) error {
		if sql == "" {
			return nil
		}
		return s.exec(ctx, "template1", sql)
	}
	if err := alter(fmt.Sprintf(sqlFile("consume_xids"), u.after-maxConsumedXIDs, u.after)); err != nil {
		return fmt.Errorf("skip transaction IDs: %w", err)
	}
	if err := alter(u.roles); err != nil {
		return fmt.Errorf("update roles: %w", err)
	}
	for _, d := range u.databases {
		if err := s.administer(ctx, d.name, func(conn *pgconn.PgConn) error {
			return d.apply(ctx, conn, s.Version())
		}); err != nil {
			return fmt.Errorf("update the schema of %q: %w", d.name, err)
		}
	}
	return alter(u.droppedRoles)
}

func (d *databaseUpdate) apply(ctx context.Context, conn *pgconn.PgConn, version int) error {
	if err := restore.Exec(ctx, conn, restore.Guard+restore.GuardExisting); err != nil {
		return err
	}
	list := "{" + strings.Join(d.relations, ",") + "}"
	keys, err := query(ctx, conn, sqlFile("foreign_keys"), list)
	if err != nil {
		return err
	}

	drop := strings.NewReplacer(":relations", quote.Literal(list), ":dropped", textArray(d.dropped),
		":replaced", textArray(d.replaced)).Replace(sqlFile("drop"))
	if err := restore.Exec(ctx, conn, drop); err != nil {
		return err
	}
	if version < 15 { // until a checkpoint, files of dropped tables block new tables with the same OID
		if err := restore.Exec(ctx, conn, "CHECKPOINT"); err != nil {
			return err
		}
	}

	entries := d.entries
	for _, sql := range keys {
		entries = append(slices.Clip(entries), restore.Entry{Kind: "FK CONSTRAINT", SQL: sql + "\n"})
	}

	var lost []string
	r := restore.Run{Conn: conn, BatchSize: entriesPerBatch,
		Failed:   func(ctx context.Context) { releaseOIDs(ctx, conn, version) },
		Replaced: func(object, what string) { lost = append(lost, object+" "+what) }}
	left, err := r.Do(ctx, entries)
	if err != nil {
		return err
	}

	for _, f := range left {
		lost = append(lost, f.Title()+": "+f.Reason())
	}
	if len(lost) > 0 {
		return fmt.Errorf("%w: %s", errFullCopy, lost[0])
	}
	return restore.Exec(ctx, conn, restore.Unguard)
}

// textArray returns an array literal that is safe inside a dollar-quoted string.
func textArray(all []string) string {
	if len(all) == 0 {
		return "'{}'"
	}
	escape := strings.NewReplacer(`\`, `\\`, "$", `\x24`).Replace
	return "ARRAY[" + quote.List(all, func(text string) string { return "E" + escape(quote.Standard(text)) }) + "]"
}

// finishUpdate ensures that g has a base, deriving it from old's base if necessary, and marks g as exact. If it fails,
// the next change causes a full copy.
func (g *generation) finishUpdate(ctx context.Context, o Options, old *generation, u *update) error {
	if !exists(g.dir.file("base")) {
		if err := g.takeBase(ctx, o, old, u); err != nil {
			return err
		}
	}
	g.info.Exact = true
	return g.save()
}

// takeBase takes over the previous generation's base and applies the update to it.
func (g *generation) takeBase(ctx context.Context, o Options, old *generation, u *update) error {
	old.scratch.mu.Lock()
	err := os.Rename(old.dir.file("base"), g.dir.file("base.new"))
	old.scratch.mu.Unlock()
	if err != nil {
		return err
	}
	so := g.dir.baseOptions(o)
	so.Dir, so.Args = g.dir.file("base.new"), binaryUpgrade
	if err := onBase(ctx, so, func(base privateServer) error { return base.apply(ctx, u) }); err != nil {
		return err
	}
	return os.Rename(so.Dir, g.dir.file("base"))
}
