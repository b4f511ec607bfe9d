package mirror

import (
	"context"
	"errors"
	"fmt"
	"foreshadow/agent/postgres/catalog"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/durable"
)

// When the agent follows several databases, it mirrors those that currently exist on the primary. A dropped database
// keeps its last schema, so that its history stays readable, until a new database takes its name.

var errNoDatabase = errors.New("the primary has no database to follow that the agent's role may connect to")

// Found lists the configured databases that exist on the primary.
type Found struct {
	Open   []string          // databases that the agent is connected to
	Closed map[string]string // by database, why the agent is not allowed to connect
	Failed []string          // databases that refused a connection; retried later
}

// Has reports whether the database exists on the primary, open or closed.
func (f *Found) Has(name string) bool { return f.Closed[name] != "" || f.Follows(name) }

// Follows reports whether the agent is allowed to connect to the database, even if connecting fails.
func (f *Found) Follows(name string) bool {
	return slices.Contains(f.Open, name) || slices.Contains(f.Failed, name)
}

// findDatabases sets o.Databases to the databases that exist on the primary, and reconnects if the set has changed.
func (w *watcher) findDatabases(ctx context.Context, o Options) (Options, error) {
	if o.fixed {
		return o, nil
	}
	names, closed, err := w.listDatabases(ctx, o)
	if err != nil {
		return o, err
	}

	f := Found{Closed: closed}
	names = slices.DeleteFunc(names, func(name string) bool {
		failed := time.Now().Before(w.unreachable[name])
		if failed {
			f.Failed = append(f.Failed, name)
		}
		return failed
	})

	if !slices.Equal(names, w.databases) {
		w.close()
		w.databases = w.connectAll(ctx, o, names)
		for _, name := range names {
			if !slices.Contains(w.databases, name) {
				f.Failed = append(f.Failed, name)
			}
		}
	}

	f.Open = slices.Clone(w.databases)
	if o.Found != nil && (w.found == nil || !reflect.DeepEqual(f, *w.found)) {
		o.Found(f)
	}
	w.found = &f
	o.Databases = w.databases
	if len(w.databases) == 0 {
		return o, errNoDatabase
	}
	return o, nil
}

// unreachableFor is how long a database that refused a connection is skipped, so that it does not delay the others.
const unreachableFor = time.Minute

// connectAll connects to each database and returns the names for which it succeeded.
func (w *watcher) connectAll(ctx context.Context, o Options, names []string) (reached []string) {
	for _, name := range names {
		conn, err := connect(ctx, o, name)
		if err != nil {
			o.Log.Warn("skipping a database that refuses the agent's connection", "database", name, "error", err)
			if w.unreachable == nil {
				w.unreachable = map[string]time.Time{}
			}
			w.unreachable[name] = time.Now().Add(unreachableFor)
			continue
		}
		w.conns, reached = append(w.conns, conn), append(reached, name)
	}
	return reached
}

// listDatabases queries the primary through an open connection, or through a new one to any database. closed holds the
// reason for each database that the agent may not connect to.
func (w *watcher) listDatabases(ctx context.Context, o Options) (names []string, closed map[string]string, err error) {
	var conn *pgx.Conn
	if len(w.conns) > 0 {
		conn = w.conns[0]
	} else {
		for _, name := range append([]string{o.own, "postgres", "template1"}, o.wanted...) {
			if conn, err = connect(ctx, o, name); err == nil {
				defer func() { _ = conn.Close(ctx) }()
				break
			}
		}
		if err != nil {
			return nil, nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()

	all, err := catalog.Rows[struct{ Name, Closed string }](ctx, conn, sqlFile("databases"), o.All, o.wanted)
	if err != nil {
		return nil, nil, fmt.Errorf("list the primary's databases: %w", err)
	}
	closed = map[string]string{}
	for _, d := range all {
		if d.Closed == "" {
			names = append(names, d.Name)
		} else {
			closed[d.Name] = d.Closed
		}
	}
	return names, closed, nil
}

// savedDatabase holds the dump of a database, which is reused after the primary has dropped the database.
type savedDatabase struct {
	Database  database
	Dump      string
	OtherForm bool `json:",omitempty"` // not restored: either the dump or its generation lacks OIDs
}

// droppedDatabase locates the last schema of a dropped database.
type droppedDatabase struct {
	dump     string
	oidsKept bool // the dump has the primary's OIDs
	from     *generation
	index    int // in from.info.Databases
}

// refuseUnrestorable refuses sessions on dropped databases that cannot be restored, because a server cannot mix dumps with and
// without OIDs. An empty database would wrongly suggest that it never had tables.
func (in *info) refuseUnrestorable(src *source) {
	for _, d := range src.databases {
		if d.dropped != nil && d.dropped.oidsKept != in.OIDsKept {
			in.Refused = append(in.Refused, d.Name)
			in.warn("%s: its schema was copied without the primary's OIDs before it was dropped, so it cannot be read", d.Name)
		}
	}
}

func (d directory) databaseFile(i int) string { return d.file(fmt.Sprintf("%d.database.json", i)) }

// instanceFile returns the path of a database's pre-data or post-data dump; section is "pre" or "post".
func (d directory) instanceFile(i int, section string) string {
	return d.file(fmt.Sprintf("%d.%s.sql", i, section))
}

func (g *generation) saveDatabases(src *source, dumps []string) error {
	for i := range src.databases {
		saved := savedDatabase{Database: src.databases[i], Dump: dumps[i]}
		if d := src.databases[i].dropped; d != nil {
			saved.Dump, saved.OtherForm = d.dump, d.oidsKept != g.info.OIDsKept
		}
		if err := durable.WriteJSON(g.dir.databaseFile(i), saved); err != nil {
			return err
		}
	}
	return nil
}

// existing lists the databases that the primary had when the generation was built.
func (in *info) existing() []string {
	return in.Databases[:len(in.Databases)-in.Dropped]
}

// droppedDatabases returns the databases of g that no longer exist on the primary. g may be nil.
func (g *generation) droppedDatabases(ctx context.Context, o Options) (all []database, err error) {
	if g == nil || o.fixed {
		return nil, nil
	}
	for i, name := range g.info.Databases {
		if slices.Contains(o.Databases, name) || !o.All && !slices.Contains(o.wanted, name) {
			continue
		}
		if exists(g.dir.updatedFile(i)) {
			if err := errors.Join(g.dumpBase(ctx, o, i, false), g.dumpBase(ctx, o, i, true)); err != nil {
				return nil, err
			}
		}

		var saved savedDatabase
		err := durable.ReadJSON(g.dir.databaseFile(i), &saved)
		if errors.Is(err, os.ErrNotExist) { // the generation is from an older release
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read the last schema of dropped database %q: %w", name, err)
		}
		saved.Database.dropped = &droppedDatabase{dump: saved.Dump, oidsKept: g.info.OIDsKept != saved.OtherForm,
			from: g, index: i}
		all = append(all, saved.Database)
	}
	return all, nil
}
