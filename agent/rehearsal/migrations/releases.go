package migrations

import (
	"encoding/json"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/cluster/textfile"
)

// release is a range of a tool's versions that run migrations in the same way.
type release struct {
	from string // its first version; empty for the oldest range
	name string
}

// versionRange holds the versions from low up to high, including both.
type versionRange struct{ low, high version }

// anyNumber is higher than each part of a real version.
const anyNumber = "999999999"

// possibleReleases returns the releases of the tool that the project may use, the newest first.
func (r *reader) possibleReleases() []release {
	possible := r.tool.releases
	if len(possible) == 0 {
		return []release{{}}
	}
	if r.toolVersion != nil {
		return releasesIn(possible, *r.toolVersion)
	}

	for versions := range declaredVersions(r.Path, r.tool.name) {
		matching := releasesIn(r.tool.releases, versions)
		narrowed := slices.DeleteFunc(matching, func(m release) bool { return !slices.Contains(possible, m) })
		if len(narrowed) > 0 { // otherwise, the source is outdated or describes another package of the repository
			possible = narrowed
		}
		if len(possible) == 1 {
			break
		}
	}
	return possible
}

// releasesIn returns the releases that have a version in the range. Both lists begin with the newest.
func releasesIn(releases []release, versions versionRange) (matching []release) {
	for _, candidate := range releases {
		from := parseVersion(candidate.from)
		if from.compare(versions.high) <= 0 {
			matching = append(matching, candidate)
		}
		if from.compare(versions.low) <= 0 {
			break
		}
	}
	return matching
}

// lockFiles lists the files that name the exact versions of npm packages, each with a pattern for those of package %s.
var lockFiles = []struct{ name, pattern string }{
	{"package-lock.json", `node_modules/%s": ?\{\s*"version": ?"([\d.]+)`},
	{"pnpm-lock.yaml", `(?m)^  '?/?%s[@/]([\d.]+)`},
	{"yarn.lock", `(?m)^"?%s@.*:\s+version:? "?([\d.]+)`},
	{"bun.lock", `\["%s@([\d.]+)`},
	{"node_modules/%s/package.json", `"name": ?"%s",[^{}]*?"version": ?"([\d.]+)`},
}

// declaredVersions yields what each file in the directories above path says of an npm package's version, the nearest
// first. It ends at the root of the repository.
func declaredVersions(path, name string) iter.Seq[versionRange] {
	return func(yield func(versionRange) bool) {
		for directory := path; ; directory = filepath.Dir(directory) {
			for _, versions := range versionsInDirectory(directory, name) {
				if !yield(versions) {
					return
				}
			}
			if _, err := os.Lstat(filepath.Join(directory, ".git")); err == nil || directory == filepath.Dir(directory) {
				return
			}
		}
	}
}

// versionsInDirectory ignores files that are missing or unreadable, because an unknown version only adds readings.
func versionsInDirectory(directory, name string) (ranges []versionRange) {
	var manifest struct{ Dependencies, DevDependencies map[string]string }
	if text, err := textfile.Read(filepath.Join(directory, "package.json")); err == nil && json.Unmarshal(text, &manifest) == nil {
		for _, written := range []string{manifest.DevDependencies[name], manifest.Dependencies[name]} {
			if versions, ok := parseVersionRange(written); ok {
				ranges = append(ranges, versions)
			}
		}
	}

	for _, lock := range lockFiles {
		text, _ := textfile.Read(filepath.Join(directory, strings.Replace(lock.name, "%s", name, 1)))
		var locked []version
		for _, match := range regexp.MustCompile(strings.Replace(lock.pattern, "%s", name, 1)).FindAllSubmatch(text, -1) {
			locked = append(locked, parseVersion(string(match[1])))
		}
		if len(locked) > 0 {
			ranges = append(ranges, versionRange{slices.MinFunc(locked, version.compare), slices.MaxFunc(locked, version.compare)})
		}
	}
	return ranges
}

var simpleRange = regexp.MustCompile(`^(\^|~|>=|=|)\s*v?(\d+(?:\.\d+){0,2})(?:\.[x*])*(?:-[\w.-]+)?$`)

// parseVersionRange reads npm's common forms, such as 7.4.1, 7.x, ^7.1.0 and ~7.3.0.
func parseVersionRange(written string) (versions versionRange, ok bool) {
	match := simpleRange.FindStringSubmatch(strings.TrimSpace(written))
	if match == nil {
		return versionRange{}, false
	}

	parts := strings.Split(match[2], ".")
	fixed := map[string]int{">=": 0, "^": 1, "~": 2, "=": 3, "": 3}[match[1]]
	high := append(parts[:min(fixed, len(parts))], anyNumber)
	return versionRange{parseVersion(match[2]), parseVersion(strings.Join(high, "."))}, true
}
