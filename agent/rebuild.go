package agent

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"strings"

	"foreshadow/agent/config"
	"foreshadow/agent/shadow"
	"foreshadow/sql/history"
)

// Rebuild recreates each database's DuckDB file from its segments, and calls done with the LSN reached. No agent may be
// using the data directory. Missing history is downloaded from object storage first. The name passed for the first
// database may be empty.
func Rebuild(
	ctx context.Context, s *config.Settings, log *slog.Logger, progress func(shadow.Progress),
	done func(database string, at history.LSN),
) error {
	f, err := LockDataDir(s.Server.DataDir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := FitMemory(s, log); err != nil {
		return err
	}
	if err := Restore(ctx, s, log); err != nil {
		return err
	}
	dirs := storedDirs(s)
	if len(dirs) == 0 {
		dirs = []string{s.Server.DataDir}
	}
	for _, dir := range dirs {
		o, err := shadowOptions(s, dir, log)
		if err != nil {
			return err
		}
		if o.Offsite, err = offsiteCopy(s, cmp.Or(databaseOf(dir), first(s)), nil, log); err != nil {
			return err
		}
		at, err := shadow.Rebuild(ctx, o, progress)
		if err != nil {
			return fmt.Errorf("rebuild the shadow in %s: %w", dir, err)
		}
		done(databaseOf(dir), at)
	}
	return nil
}

func shadowOptions(s *config.Settings, dir string, log *slog.Logger) (shadow.Options, error) {
	o := shadow.Options{Dir: filepath.Join(dir, "shadow"), MemoryLimit: s.Shadow.MemoryLimit(),
		Threads: cmp.Or(s.Shadow.Threads, runtime.GOMAXPROCS(0)),
		Seal:    s.Shadow.Seal, Local: s.Storage.Local, Log: log, KeepTables: map[string]shadow.Limit{}}
	var err error
	if o.MinFree, err = config.ParseSize(s.Shadow.MinFree); err != nil {
		return o, err
	}
	if s.Storage.URL != "" {
		if o.Cache, err = config.ParseSize(s.Storage.Cache); err != nil {
			return o, err
		}
	}
	if o.Keep.Age, o.Keep.Bytes, err = config.ParseKeep(s.Shadow.Keep); err != nil {
		return o, err
	}
	for _, text := range s.Shadow.KeepTable {
		name, keep, _ := strings.Cut(text, "=")
		var l shadow.Limit
		if l.Age, l.Bytes, err = config.ParseKeep(keep); err != nil {
			return o, err
		}
		o.KeepTables[name] = l
	}
	return o, nil
}
