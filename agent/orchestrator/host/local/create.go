package local

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres"
)

// fastLoading holds the bulk-load settings that can be reverted without a restart.
var fastLoading = map[string]string{"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off",
	"autovacuum": "off"}

func (s *server) Create(ctx context.Context, spec host.Spec) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.host.opts.BinDir == "" {
		s.binDir, _ = postgres.FindMajor(spec.Major) // postgres.Create reports missing programs
	}
	if _, err := s.host.opts.Locales.Provide(ctx, spec.Locales); err != nil { // the instance's report names it
		s.Log.Warn("could not compile a locale", "error", err)
	}

	o := s.options(spec)
	if spec.Empty {
		maps.Copy(o.Settings, fastLoading)
	} else {
		o.Nice = spec.Nice
	}
	if spec.CronDatabase != "" {
		addIdleCron(o, spec.CronDatabase)
	}

	if _, err := postgres.Create(ctx, o); err != nil {
		return fmt.Errorf("create instance server: %w", err)
	}
	if err := s.start(ctx, o); err != nil {
		return fmt.Errorf("start instance server: %w", err)
	}
	return s.renameSuperuser(ctx)
}

// addIdleCron adds the settings without which pg_cron cannot be created, if it is installed. No job ever runs: its
// scheduler gets no worker process, and the instance's final settings do not load it.
func addIdleCron(o postgres.Options, database string) {
	installed, err := postgres.FindInstallation(o.BinDir, 0)
	if err != nil || !installed.HasExtension("pg_cron") {
		return // the restore reports the extension
	}
	o.Settings["shared_preload_libraries"] = "pg_cron"
	o.Settings["cron.database_name"] = database
	o.Settings["max_worker_processes"] = "0"
}

// renameSuperuser renames the bootstrap superuser, so that the primary's role postgres can be an ordinary role.
func (s *server) renameSuperuser(ctx context.Context) error {
	if err := s.Exec(ctx, postgres.Superuser, "postgres", "CREATE ROLE foreshadow_renames SUPERUSER LOGIN"); err != nil {
		return err
	}
	if err := s.Exec(ctx, "foreshadow_renames", "postgres", "ALTER ROLE postgres RENAME TO "+inside.Owner); err != nil {
		return err
	}
	return s.Exec(ctx, inside.Owner, "postgres", "DROP ROLE foreshadow_renames")
}

func (s *server) EndLoading(ctx context.Context, spec host.Spec) error {
	p := s.started.Load()
	if p == nil {
		return errNotStarted
	}
	if spec.Empty {
		if err := s.Exec(ctx, inside.Owner, "postgres", "CHECKPOINT"); err != nil {
			return err
		}
		return errors.Join(s.Sync(ctx), p.Reload(spec.Settings))
	}

	if err := s.Stop(ctx); err != nil {
		return fmt.Errorf("stop after loading: %w", err)
	}

	var saving errgroup.Group
	saving.Go(func() error { return s.Sync(ctx) })
	if spec.Baseline != "" {
		saving.Go(func() error {
			baseline := s.host.server(spec.Baseline)
			if err := baseline.CopyFrom(ctx, filepath.Base(s.dir())); err != nil {
				return fmt.Errorf("save baseline: %w", err)
			}
			return baseline.Sync(ctx)
		})
	}
	if err := saving.Wait(); err != nil {
		return err
	}
	return s.Start(ctx, spec)
}
