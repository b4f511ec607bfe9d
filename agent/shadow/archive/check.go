package archive

import (
	"context"
	"slices"
	"time"

	"foreshadow/cluster/pace"
)

// checkPause is the pause between the checks of files, as a multiple of the time spent reading.
const checkPause = 4

// LocalFiles lists the files that must exist in the directory.
func (a *Archive) LocalFiles() []File {
	m := *a.manifest.Load()
	if a.Thin {
		m.Checkpoint = nil
	}
	return m.Files()
}

// CheckFiles compares all files with their checksums, and returns the names of those that are damaged or missing. Run
// then replaces them with a checkpoint. Large values have no second local copy; only object storage can restore them.
func (a *Archive) CheckFiles(ctx context.Context) (damaged []string) {
	if m, err := Read(a.Dir); err != nil || m == nil {
		a.mu.Lock()
		err := a.manifest.Load().Write(a.Dir)
		a.mu.Unlock()
		a.Log.Warn("the manifest of the history is damaged; writing it again", "directory", a.Dir, "error", err)
		damaged = append(damaged, ManifestName)
	}

	for _, f := range a.LocalFiles() {
		began := time.Now()
		if a.checkDamaged(f) {
			damaged = append(damaged, f.Name)
		}
		if !pace.Sleep(ctx, checkPause*time.Since(began)) {
			break
		}
	}
	return damaged
}

// checkDamaged verifies a file, and schedules its repair if it is damaged.
func (a *Archive) checkDamaged(f File) bool {
	if f.Large() {
		return a.Values().Check(&f)
	}
	err := f.Verify(a.Dir)
	if err == nil || !slices.Contains(a.LocalFiles(), f) { // it may have been replaced meanwhile
		return false
	}

	if _, known := a.damaged.Swap(f, true); !known {
		a.Log.Warn("a file of the history is damaged; replacing it from the database file", "error", err)
	}
	return true
}

// DamagedFiles lists the damaged files that no checkpoint has replaced yet.
func (a *Archive) DamagedFiles() (names []string) {
	for key := range a.damaged.Range {
		if f := key.(File); slices.Contains(a.LocalFiles(), f) {
			names = append(names, f.Name)
		} else {
			a.damaged.Delete(f)
		}
	}
	slices.Sort(names)
	return names
}
