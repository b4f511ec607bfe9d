package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/config"
	"foreshadow/agent/database/group"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/iceberg"
	"foreshadow/agent/shadow/objectstore"
	"foreshadow/agent/shadow/offsite"
)

// storage returns this agent's prefix in object storage, or nil if none is configured.
// Each database has PREFIX/=CLUSTER.NAME/=CLUSTER.ID/=DATABASE/, with manifest.json, the segments, and the offloaded
// past-* files. A checksum precedes the name of each file that the manifest lists.
func storage(s *config.Settings) (*objectstore.Store, error) {
	if s.Storage.URL == "" {
		return nil, nil
	}
	store, err := openStore(s.Storage, s.Storage.URL)
	if err != nil {
		return nil, fmt.Errorf("settings of the object storage: %w", err)
	}
	claim, err := ownClaim(s)
	return store.Below(s.Cluster.Name, cmp.Or(claim.Storage, s.Cluster.ID)), err
}

// ownClaim returns the stored claim if this agent is the owner of a group, and otherwise an empty one.
func ownClaim(s *config.Settings) (group.Claim, error) {
	claim, err := group.Stored(s)
	if claim.Owner != s.Cluster.ID {
		return group.Claim{}, err
	}
	return claim, err
}

// Observer reports whether the agent will start as an observer, which captures nothing.
func Observer(s *config.Settings) bool {
	claim, _ := ownClaim(s) // the error is reported when the agent is opened
	return s.Source.Group != "" && claim.Owner == ""
}

func openStore(o config.Storage, url string) (*objectstore.Store, error) {
	return objectstore.New(objectstore.Options{URL: url, Endpoint: o.Endpoint, Region: o.Region,
		CredentialsFile: o.CredentialsFile, CAFile: o.CAFile, InstanceRole: o.InstanceRole})
}

// offsiteCopy returns the offsite copy of a database's history, or nil if none is configured. system returns the
// primary's system identifier, if known.
func offsiteCopy(s *config.Settings, database string, system func() string, readOnly func() bool,
	log *slog.Logger) (*offsite.Copy, error) {
	store, err := storage(s)
	if err != nil || store == nil {
		return nil, err
	}
	return offsite.New(offsite.Options{Store: store.Below(database), Interval: s.Storage.Interval, System: system,
		ReadOnly: readOnly, Thin: s.Storage.Local > 0, Log: log}), nil
}

// CheckStorage tests the configured locations of the history and of the Iceberg tables.
func CheckStorage(ctx context.Context, s *config.Settings) (warning string, err error) {
	var history, lake *objectstore.Store
	if history, err = storage(s); err != nil {
		return "", err
	}
	if s.Storage.Iceberg != "" {
		if lake, err = openStore(s.Storage, s.Storage.Iceberg); err != nil {
			return "", fmt.Errorf("settings of the Iceberg table: %w", err)
		}
	}

	for _, store := range []*objectstore.Store{history, lake} {
		if store == nil {
			continue
		}
		exclusive, err := store.Try(ctx)
		if err != nil {
			return "", fmt.Errorf("test the object storage %s: %w", store, err)
		}
		if !exclusive {
			warning = "the object storage does not support conditional writes: two agents that share an Iceberg table, or " +
				"have the same storage.url, cluster.name and cluster.id, could corrupt each other's data"
		}
	}
	return warning, nil
}

// Restore downloads from object storage the history of every database that has no local history.
func Restore(ctx context.Context, s *config.Settings, log *slog.Logger) error {
	store, err := storage(s)
	if err != nil || store == nil || Observer(s) {
		return err
	}

	origin, err := openOrigin(s, log) // first, because a download makes a new directory look like a backup
	if err != nil {
		return err
	}
	readOnly := func() bool { return !origin.mayWrite(s) }

	names := s.Source.Names()
	if s.Source.All() {
		if names, err = storedDatabases(ctx, store); err != nil && allRestored(s) {
			log.Warn("could not list the databases in object storage", "error", err)
			return nil
		} else if err != nil {
			return err
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return hasHistory(databaseDir(s, name)) })
	if len(names) == 0 {
		return nil
	}

	system := querySystemID(ctx, s, log)
	all, ctx := errgroup.WithContext(ctx) // each restore may wait until the previous agent is known to be gone
	for _, name := range names {
		all.Go(func() error {
			c, err := offsiteCopy(s, name, func() string { return system }, readOnly, log)
			if err != nil {
				return err
			}
			if err := os.MkdirAll(databaseDir(s, name), 0o711); err != nil { // PostgreSQL's OS user needs search permission
				return fmt.Errorf("create the directory of database %q: %w", name, err)
			}
			if _, err := c.Restore(ctx, filepath.Join(databaseDir(s, name), "shadow", "segments")); err != nil {
				return fmt.Errorf("restore the history of database %q from the object storage: %w", name, err)
			}
			return nil
		})
	}
	return all.Wait()
}

// hasHistory reports whether dir contains a shadow, even a damaged one.
func hasHistory(dir string) bool {
	for _, name := range []string{"shadow.duckdb", "segments/manifest.json"} {
		if _, err := os.Stat(filepath.Join(dir, "shadow", name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// allRestored reports whether every database directory has a history. An interrupted restore leaves one without.
func allRestored(s *config.Settings) bool {
	further, err := filepath.Glob(filepath.Join(s.Server.DataDir, "databases", "=*"))
	return err == nil && !slices.ContainsFunc(append(further, s.Server.DataDir), func(dir string) bool { return !hasHistory(dir) })
}

// storedDatabases lists the databases that have a history in object storage.
func storedDatabases(ctx context.Context, store *objectstore.Store) (names []string, err error) {
	all, err := store.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, object := range all {
		place, _, below := strings.Cut(object, "/") // an interrupted check can leave a top-level object
		if name := databaseOf(place); below && name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// querySystemID returns the primary's system identifier, or "" if the primary is unreachable.
func querySystemID(ctx context.Context, s *config.Settings, log *slog.Logger) (id string) {
	c, err := Connect(ctx, s, s.Source.Database(), conninfo.Settings{})
	if err == nil {
		err = errors.Join(c.QueryRow(ctx, "SELECT system_identifier::text FROM pg_control_system()").Scan(&id), c.Close(ctx))
	}
	if err != nil {
		log.Warn("could not verify that the history in object storage belongs to this primary", "error", err)
	}
	return id
}

// icebergTable returns the Iceberg table for a database's change log, or nil if none is configured. Files are staged in the
// segment directory, the only one that the shadow may write to.
func icebergTable(s *config.Settings, d *Database, dir string, system func() string, log *slog.Logger) (*iceberg.Table, error) {
	o := s.Storage
	if o.Iceberg == "" {
		return nil, nil
	}
	if o.IcebergInterval <= 0 {
		return nil, fmt.Errorf("storage.iceberg-interval must be above 0")
	}
	store, err := openStore(o, strings.TrimRight(o.Iceberg, "/")+"/"+escapeName(d.Name)+"/change_log")
	if err != nil {
		return nil, fmt.Errorf("settings of the Iceberg table: %w", err)
	}
	return iceberg.New(iceberg.Options{Store: store, Interval: o.IcebergInterval, System: system, Log: log,
		Dir:     filepath.Join(dir, "shadow", "segments"),
		Changes: d.Shadow.Changes,
		Has: func(ctx context.Context, last change.Range) (bool, error) {
			return d.Shadow.Has(ctx, last.Last, last.At)
		}}), nil
}

// escapeName escapes a database name for use in a path that all Iceberg readers accept. Bytes other than letters,
// digits, _ and - become =XX.
func escapeName(name string) string {
	var b strings.Builder
	for _, c := range []byte(name) {
		if c == '_' || c == '-' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "=%02X", c)
		}
	}
	return b.String()
}
