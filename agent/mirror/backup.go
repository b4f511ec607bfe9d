package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"foreshadow/cluster/durable"
)

// A backup contains the current generation without its running server, whose files keep changing and can hold the rows
// of sessions. The first start after a restore recreates the server from the base.

// InBackup reports whether a backup needs a file or directory. path is relative to the mirror's directory dir.
func InBackup(dir, path string, isDir bool) bool {
	names := strings.Split(path, "/")
	switch {
	case !strings.HasPrefix(path, "generation-"):
		return true
	case len(names) == 1:
		return filepath.Join(dir, path) == string(currentDirectory(dir))
	}
	return names[1] == "base" || !isDir
}

// CheckBackup fails unless a server can be recreated from a copy of the mirror's directory.
func CheckBackup(dir string) error {
	d := currentDirectory(dir)
	if !exists(d.file("base/PG_VERSION")) || exists(d.file("base/postmaster.pid")) {
		return errNotReady
	}
	_, err := d.readSavedSource()
	return err
}

func currentDirectory(dir string) directory {
	name, _ := os.ReadFile(filepath.Join(dir, currentFile)) // missing before the first copy
	return directory(filepath.Join(dir, filepath.Base(strings.TrimSpace(string(name)))))
}

// readSavedSource reads what generation.open needs to know about the primary.
func (d directory) readSavedSource() (*source, error) {
	var in info
	src := &source{}
	err := errors.Join(durable.ReadJSON(d.file("info.json"), &in), durable.ReadJSON(d.file(fingerprintsFile), &src.fingerprints))
	for i := range in.Databases {
		var saved savedDatabase
		if exists(d.databaseFile(i)) {
			err = errors.Join(err, durable.ReadJSON(d.databaseFile(i), &saved))
		} else {
			err = errors.Join(err, durable.ReadJSON(d.updatedFile(i), &saved.Database))
		}
		src.databases = append(src.databases, saved.Database)
	}
	return src, err
}

// restoringFile exists while a restored server is incomplete, and so might still give sessions access to the host.
const restoringFile = "restoring"

// openFromBase recreates and starts the server of a generation from a backup.
func (g *generation) openFromBase(ctx context.Context, o Options) error {
	src, err := g.dir.readSavedSource()
	if err != nil {
		return fmt.Errorf("read the restored schema: %w", err)
	}
	if err := errors.Join(durable.WriteFile(g.dir.file(restoringFile), nil, 0o600), os.RemoveAll(g.dir.file("data"))); err != nil {
		return err
	}
	if err := cloneDataDir(g.dir.baseOptions(o), g.dir.file("data")); err != nil {
		return err
	}

	if err := g.open(ctx, o, src); err != nil {
		g.destroy()
		return err
	}
	return durable.Remove(g.dir.file(restoringFile))
}
