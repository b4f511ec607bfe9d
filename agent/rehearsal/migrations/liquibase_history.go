package migrations

import (
	"cmp"
	"crypto/md5"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
)

// changesetKey returns the key under which history.entries has a changeset of a file with the given path.
func changesetKey(name, id string) string { return path.Base(normalizeChangelogPath(name)) + "::" + id }

// findChangeset returns the entry of a changeset.
func (h *history) findChangeset(m *migration) (ledger.Entry, bool) {
	logicalPath := normalizeChangelogPath(m.changeset.attributes["logicalfilepath"])
	entries := h.entries[changesetKey(cmp.Or(logicalPath, m.relative), m.changeset.id)]

	i := slices.IndexFunc(entries, func(e ledger.Entry) bool {
		recorded := normalizeChangelogPath(e.Name)
		return recorded == logicalPath || logicalPath == "" && namesFile(recorded, m.file)
	})
	if i < 0 {
		return ledger.Entry{}, false
	}
	return entries[i], true
}

// namesFile reports whether a recorded path is that of a file. The path is relative to a directory that is not known.
// If it leads to no file from any directory above, as after a deployment from a container, its end must agree.
func namesFile(recorded string, f *file) bool {
	if strings.HasSuffix(filepath.ToSlash(f.path), "/"+recorded) {
		return true
	}
	for base := f.directory(); base != filepath.Dir(base); base = filepath.Dir(base) {
		if _, err := os.Stat(filepath.Join(base, recorded)); err == nil {
			return false
		}
	}
	return strings.HasSuffix(recorded, "/"+f.relative)
}

var sqlWhitespace = strings.NewReplacer(" ", "", "\t", "", "\r", "", "\n", "")

// verifyLiquibase compares checksums of version 9, which Liquibase has written since 4.22.
func verifyLiquibase(_ *reader, m *migration, e ledger.Entry) (state, error) {
	c := m.changeset
	result := unverified
	if strings.HasPrefix(e.Checksum, "9:") {
		inner := md5.Sum([]byte(sqlWhitespace.Replace(c.sql)))
		result = compareChecksum(e, fmt.Sprintf("9:%x", md5.Sum(fmt.Appendf(nil, "9:%x:", inner))))
	}

	switch {
	case c.isEnabled("runalways", false), c.isEnabled("runonchange", false) && result != unchanged:
		return runsAgain, nil
	case result == edited && (c.attributes["validchecksum"] != "" || placeholder.MatchString(c.sql)):
		return unverified, nil // a deployment may supply further properties
	}
	return result, nil
}
