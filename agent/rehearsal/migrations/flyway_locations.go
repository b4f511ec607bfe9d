package migrations

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// followFlywayLocations applies Flyway's setting locations, if it names Options.Path or directories below it. Files
// outside the locations are skipped. With Options.Pending, those of the other locations are added.
func (r *reader) followFlywayLocations() error {
	locations, isComplete := r.findFlywayLocations()
	if r.isSingle || !slices.ContainsFunc(locations, func(location string) bool { return isWithin(location, r.Path) }) {
		return nil
	}
	if !isComplete {
		r.assume("Flyway's other locations have no pending migration; they were not found")
	}

	r.files = slices.DeleteFunc(r.files, func(f *file) bool {
		isOutside := !slices.ContainsFunc(locations, func(location string) bool { return isWithin(f.path, location) })
		if isOutside && isComplete && f.isSQL() {
			r.skip(f.relative, "outside Flyway's locations")
			r.assume("no profile adds a location to %s", r.flywaySetting("locations"))
		}
		return isOutside && isComplete
	})

	for _, location := range locations {
		if isWithin(location, r.Path) || isWithin(r.Path, location) || !r.Pending {
			continue
		}
		if err := r.addLocation(location); err != nil {
			return err
		}
	}
	return nil
}

// findFlywayLocations returns the locations that exist, as absolute paths, and whether those are all.
func (r *reader) findFlywayLocations() (found []string, isComplete bool) {
	isComplete = true
	for written := range strings.SplitSeq(r.flywaySetting("locations"), ",") {
		name := strings.NewReplacer("classpath:", "", "filesystem:", "", "{vendor}", "postgresql").Replace(strings.TrimSpace(written))
		directories := r.settingsDirectories()
		slices.Reverse(directories)

		i := slices.IndexFunc(directories, func(directory string) bool { return name != "" && exists(filepath.Join(directory, name)) })
		if i < 0 {
			isComplete = false
			continue
		}
		if location, err := filepath.Abs(filepath.Join(directories[i], name)); err == nil && !slices.Contains(found, location) {
			found = append(found, location)
		}
	}
	return found, isComplete
}

func (r *reader) addLocation(location string) error {
	info, err := os.Stat(location)
	if err != nil {
		return err
	}
	relative, err := filepath.Rel(r.Path, location)
	if err != nil {
		return err
	}
	return r.listDirectory(filepath.ToSlash(relative)+"/", []fs.FileInfo{info})
}

func isWithin(path, directory string) bool {
	return path == directory || strings.HasPrefix(path, directory+string(filepath.Separator))
}
