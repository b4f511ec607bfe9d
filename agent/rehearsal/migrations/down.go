package migrations

import (
	"path"
	"regexp"
	"strings"
)

const downWords = `(?:down|undo|rollback|revert)`

var (
	// documentedDown matches the paths that mark a down migration by themselves, such as 1_a.down.sql, 1.undo.a.sql and
	// rollback/1_a.sql.
	documentedDown = regexp.MustCompile(`(?i)(^|[/.])down\.\w+$|(^|[/.])` + downWords + `s?/|(^|/)\d+\.undo\.`)

	// These match names that mark one only beside a counterpart, because 0005_scale_down.sql may run forward. The
	// group is the name without its direction.
	downSuffix = regexp.MustCompile(`(?i)^(.*)[._-]` + downWords + `\.sql$`)
	downPrefix = regexp.MustCompile(`(?i)^` + downWords + `[_-](v?\d.*)\.sql$`)
	upName     = regexp.MustCompile(`(?i)^(?:up[_-])?(.*?)(?:[._-]up)?\.sql$`)

	// These need only a counterpart of their version: 1_down.sql, and Flyway's U1__a.sql, which Refinery runs forward.
	numberedDown = regexp.MustCompile(`(?i)^(\d+)[_-]down\.sql$`)
	flywayUndo   = regexp.MustCompile(`^U(\d[\d._]*?)__`)

	// dotDownFile and nestedDownFile match the names of the down files that several tools run.
	dotDownFile    = regexp.MustCompile(`\.down\.sql$`)
	nestedDownFile = regexp.MustCompile(`^down\.sql$`)

	// bareDown needs any other SQL file in its directory.
	bareDown = regexp.MustCompile(`(?i)^` + downWords + `\.sql$`)
)

// downFiles decides by their names which files are down migrations.
type downFiles struct {
	names, versions, directories map[string]bool // of the files that may be counterparts
	hasChangelog                 bool            // one of Liquibase is among the files
}

func newDownFiles(files []*file) downFiles {
	d := downFiles{names: map[string]bool{}, versions: map[string]bool{}, directories: map[string]bool{}}
	for _, f := range files {
		d.hasChangelog = d.hasChangelog || isChangelog(f)
		if !f.isSQL() {
			continue
		}
		directory := path.Dir(f.relative)
		d.names[path.Join(directory, upName.FindStringSubmatch(f.base())[1])] = true
		if !looksLikeDown(f) {
			d.directories[directory] = true
			d.versions[path.Join(directory, parseVersion(f.base()).String())] = true
		}
		if flywayName.MatchString(f.base()) { // undo migrations often have their own directory
			d.versions["V"+parseVersion(f.base()).String()] = true
		}
	}
	return d
}

// looksLikeDown reports whether a file would be a down migration if it had a counterpart.
func looksLikeDown(f *file) bool {
	for _, pattern := range []*regexp.Regexp{downSuffix, downPrefix, flywayUndo, bareDown} {
		if pattern.MatchString(f.base()) {
			return true
		}
	}
	return documentedDown.MatchString(f.relative)
}

func (d downFiles) has(f *file) bool {
	return documentedDown.MatchString(f.relative) || d.hasCounterpart(f)
}

func (d downFiles) hasCounterpart(f *file) bool {
	name := f.base()
	directory := path.Dir(f.relative)
	if match := flywayUndo.FindStringSubmatch(name); match != nil {
		return d.versions["V"+parseVersion("V"+match[1]).String()]
	}
	if match := numberedDown.FindStringSubmatch(name); match != nil {
		return d.versions[path.Join(directory, parseVersion(match[1]).String())]
	}

	for _, pattern := range []*regexp.Regexp{downSuffix, downPrefix} {
		if match := pattern.FindStringSubmatch(name); match != nil {
			return d.names[path.Join(directory, strings.TrimRight(match[1], "_"))] || d.names[path.Join(directory, match[1])]
		}
	}
	return bareDown.MatchString(name) && d.directories[directory]
}
