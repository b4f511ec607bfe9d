package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/objectstore"
	"foreshadow/agent/shadow/offsite"
)

// storage is this agent's own place in the object storage, with one for each database in it; nil where there is none.
func storage(s *config.Settings) (*objectstore.Store, error) {
	o := s.Storage
	if o.URL == "" {
		return nil, nil
	}
	store, err := objectstore.New(objectstore.Options{URL: o.URL, Endpoint: o.Endpoint, Region: o.Region,
		CredentialsFile: o.CredentialsFile, CAFile: o.CAFile, InstanceRole: o.InstanceRole})
	if err != nil {
		return nil, fmt.Errorf("settings of the object storage: %w", err)
	}
	return store.Below(s.Cluster.Name, s.Cluster.ID), nil
}

// offsiteCopy is that of a database's history; nil where there is none. system gives the primary's identifier, if known.
func offsiteCopy(s *config.Settings, database string, system func() string, log *slog.Logger) (*offsite.Copy, error) {
	store, err := storage(s)
	if err != nil || store == nil {
		return nil, err
	}
	return offsite.New(offsite.Options{Store: store.Below(database), Interval: s.Storage.Interval, System: system,
		Thin: s.Storage.Local > 0, Log: log}), nil
}

// offsiteStatus is that of a database's copy; zero without an object storage.
func offsiteStatus(d *database) (s offsite.Status) {
	if d.offsite != nil {
		s = d.offsite.Status()
	}
	return s
}

// CheckStorage tries out the object storage of the settings. There is nothing to say where there is none, or where all
// is well.
func CheckStorage(ctx context.Context, s *config.Settings) (warning string, err error) {
	store, err := storage(s)
	if err != nil || store == nil {
		return "", err
	}
	exclusive, err := store.Try(ctx)
	if err != nil {
		return "", fmt.Errorf("try the object storage %s: %w", store, err)
	}
	if !exclusive {
		warning = "the object storage ignores conditions of writes: two agents with the same storage.url, cluster.name and " +
			"cluster.id would spoil each other's copy"
	}
	return warning, nil
}

// Restore fetches the history of every database that has none in the data folder from the object storage, if it is
// there.
func Restore(ctx context.Context, s *config.Settings, log *slog.Logger) error {
	store, err := storage(s)
	if err != nil || store == nil {
		return err
	}
	names := s.Source.Names()
	if s.Source.All() {
		if names, err = storedDatabases(ctx, store); err != nil && complete(s) {
			log.Warn("the object storage cannot say whether it has the history of further databases", "error", err)
			return nil
		} else if err != nil {
			return err
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return hasHistory(folder(s, name)) })
	if len(names) == 0 {
		return nil
	}
	system := askSystem(ctx, s, log)
	all, ctx := errgroup.WithContext(ctx) // each can have to wait until the old agent is surely gone
	for _, name := range names {
		all.Go(func() error {
			c, err := offsiteCopy(s, name, func() string { return system }, log)
			if err != nil {
				return err
			}
			if err := os.MkdirAll(folder(s, name), 0o711); err != nil { // PostgreSQL's account must get through
				return fmt.Errorf("make the folder of database %q: %w", name, err)
			}
			if _, err := c.Restore(ctx, filepath.Join(folder(s, name), "shadow", "segments")); err != nil {
				return fmt.Errorf("restore the history of database %q from the object storage: %w", name, err)
			}
			return nil
		})
	}
	return all.Wait()
}

// hasHistory says that a database's folder has a shadow, whole or damaged.
func hasHistory(dir string) bool {
	for _, name := range []string{"shadow.duckdb", "segments/manifest.json"} {
		if _, err := os.Stat(filepath.Join(dir, "shadow", name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// complete says that every database with a folder has its history: a restore that was cut off left one without.
func complete(s *config.Settings) bool {
	further, err := filepath.Glob(filepath.Join(s.Server.DataDir, "databases", "=*"))
	return err == nil && !slices.ContainsFunc(append(further, s.Server.DataDir), func(dir string) bool { return !hasHistory(dir) })
}

// storedDatabases are those whose history is in the storage.
func storedDatabases(ctx context.Context, store *objectstore.Store) (names []string, err error) {
	all, err := store.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, object := range all {
		place, _, below := strings.Cut(object, "/") // a check that was cut off can have left an object beside them
		escaped, named := strings.CutPrefix(place, "=")
		if name, err := url.PathUnescape(escaped); below && named && err == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// askSystem asks the primary for its identifier; empty if it does not answer, as when both hosts were lost.
func askSystem(ctx context.Context, s *config.Settings, log *slog.Logger) (id string) {
	c, err := connect(ctx, s, s.Source.Database(), conninfo.Settings{})
	if err == nil {
		err = errors.Join(c.QueryRow(ctx, "SELECT system_identifier::text FROM pg_control_system()").Scan(&id), c.Close(ctx))
	}
	if err != nil {
		log.Warn("the primary does not say whether the history in the object storage is its own", "error", err)
	}
	return id
}
