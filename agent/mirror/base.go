package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/durable"
)

// baseOptions returns the server options of the generation's base. The base is a copy of the data directory, taken
// before schema foreshadow was created and host access was removed. The next generation and the scratch server start as
// copies of the base. After an incremental update, dumps are also taken from it. scratchServer.mu guards the base.
func (d directory) baseOptions(o Options) postgres.Options {
	so := serverOptions(o, string(d), true)
	so.Dir = d.file("base")
	return so
}

// cloneDataDir atomically copies the data directory of a stopped server.
func cloneDataDir(from postgres.Options, to string) error {
	server, err := postgres.Open(from)
	if err != nil {
		return err
	}
	unfinished := to + ".new"
	if err := os.RemoveAll(unfinished); err != nil {
		return err
	}
	if err := server.Clone(context.Background(), &postgres.Copy{Dir: unfinished}); err != nil {
		return err
	}
	return os.Rename(unfinished, to)
}

// saveBase makes the generation's base from its stopped server.
func (d directory) saveBase(o Options) error {
	return cloneDataDir(serverOptions(o, string(d), true), d.file("base"))
}

// reopenBase ensures that a generation from an earlier run has a base and no scratch server; its server must be stopped.
// A generation from an older release, or whose update was interrupted, has no base and serves until the next full copy.
func (g *generation) reopenBase(ctx context.Context, o Options) error {
	g.prepareScratch(o)
	if err := g.scratch.remove(ctx); err != nil {
		return err
	}
	if exists(g.dir.file("base")) {
		return nil
	}
	g.info.Exact, g.info.Fingerprint = false, ""
	return g.dir.saveBase(o)
}

// copyAhead copies the base in advance, to speed up the next update.
func (g *generation) copyAhead(o Options) {
	g.scratch.mu.Lock()
	defer g.scratch.mu.Unlock()
	if !g.info.Exact || exists(g.dir.file("next")) || !exists(g.dir.file("base")) {
		return
	}
	if err := cloneDataDir(g.dir.baseOptions(o), g.dir.file("next")); err != nil {
		o.Log.Warn("could not prepare the next schema copy in advance; the next update will take longer", "error", err)
	}
}

// onBase runs do while the server of a base is running.
func onBase(ctx context.Context, so postgres.Options, do func(privateServer) error) error {
	base, err := startServer(ctx, so)
	if err != nil {
		return err
	}
	err = do(privateServer{base})
	return errors.Join(err, base.Stop(ctx, true))
}

func startServer(ctx context.Context, so postgres.Options) (*postgres.Server, error) {
	server, err := postgres.Open(so)
	if err != nil {
		return nil, err
	}
	return server, server.Start(ctx)
}

// dumpBase dumps a database from the base instead of the primary. It writes the files for predictive instances or, if
// upgrade is set, the file that is restored after the primary has dropped the database.
func (g *generation) dumpBase(ctx context.Context, o Options, i int, upgrade bool) error {
	g.scratch.mu.Lock()
	defer g.scratch.mu.Unlock()
	wanted := g.dir.instanceFile(i, sections[len(sections)-1])
	if upgrade {
		wanted = g.dir.databaseFile(i)
	}
	if exists(wanted) {
		return nil
	}

	o.BinDir = g.server.BinDir() // the next generation may have another version
	return onBase(ctx, g.dir.baseOptions(o), func(base privateServer) error {
		from := o
		from.superuser = nil // it describes the agent's role on the primary
		from.SourceDSN = base.DSN(adminRole, g.info.Databases[i])
		db := database{Name: g.info.Databases[i]}
		conn, err := connect(ctx, from, db.Name)
		if err != nil {
			return err
		}

		err = db.readParts(ctx, conn) // the base has a small lock table too
		if err = errors.Join(err, conn.Close(ctx)); err != nil {
			return err
		}
		if !upgrade {
			all, err := instanceSections(ctx, from, nil, db)
			if err != nil {
				return err
			}
			return g.dir.writeSections(i, all)
		}

		dump, err := dumpParts(ctx, from, db, wholeDump, "--binary-upgrade")
		if err != nil {
			return err
		}
		saved := savedDatabase{Dump: dump[0]}
		if err := durable.ReadJSON(g.dir.updatedFile(i), &saved.Database); err != nil {
			return err
		}
		return durable.WriteJSON(wanted, saved)
	})
}

// updatedFile holds a database's properties for a later dumpBase.
func (d directory) updatedFile(i int) string { return d.file(fmt.Sprintf("%d.updated.json", i)) }

// query returns the first column of the query's result.
func query(ctx context.Context, conn *pgconn.PgConn, sql string, args ...string) (all []string, err error) {
	r := conn.ExecParams(ctx, sql, parameters(args), nil, nil, nil).Read()
	for _, row := range r.Rows {
		all = append(all, string(row[0]))
	}
	return all, r.Err
}

// query runs a query in a new superuser session and returns the first column of its result.
func (s privateServer) query(ctx context.Context, database, sql string, args ...string) (all []string, err error) {
	err = s.administer(ctx, database, func(conn *pgconn.PgConn) error {
		all, err = query(ctx, conn, sql, args...)
		return err
	})
	return all, err
}
