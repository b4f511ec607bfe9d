package migrations

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
)

var diesel = &tool{
	name:                "diesel",
	rule:                "it sends each file as one query, which holds its locks until the end, also without its transaction",
	marks:               func(f *file) bool { m := identifyDiesel(f); return m != nil && m.version != nil },
	evidence:            commonNames,
	layout:              nested,
	identify:            identifyDiesel,
	compare:             byKey,
	history:             "__diesel_schema_migrations",
	hasTextKeys:         true,
	parse:               parseDiesel,
	downFile:            nestedDownFile,
	needsDown:           true,
	howToUndo:           "add down.sql beside it",
	write:               dieselFormat.fileForEachStep,
	recordsInSearchPath: true,
	resumesAtStep:       true,
	howToRunAlone:       "put it into a separate migration, with run_in_transaction = false in metadata.toml",
}

var dieselFormat = format{name: "%s_safer/up.sql", step: "%s\n", downName: "%s_safer/down.sql",
	settings: File{Name: "%s_safer/metadata.toml", Text: "run_in_transaction = false\n"}}

func identifyDiesel(f *file) *migration {
	if f.base() != "up.sql" {
		return nil
	}
	prefix, _, _ := strings.Cut(filepath.Base(f.directory()), "_")
	return &migration{key: strings.ReplaceAll(prefix, "-", ""), version: parseVersion(prefix)}
}

func parseDiesel(r *reader, m *migration, text string) ([]unit, error) {
	if !hasStatement(text) && m.isDown {
		r.remark("%s has no statement, so Diesel fails to revert the migration; SELECT 1 prevents that", m.name)
	} else if !hasStatement(text) {
		return nil, refuse(m.path, "Diesel fails on a migration without a statement", "Remove it, or add SELECT 1.")
	}

	name := filepath.Join(m.directory(), "metadata.toml")
	settings, err := readSettingsFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return []unit{{queries: []string{text}, transaction: true}}, nil
	}
	if err != nil {
		return nil, err
	}

	value := settings["run_in_transaction"]
	if value == "" {
		value = "true"
		if r.inDoubt("Diesel runs "+m.name+" in a transaction", "Diesel runs "+m.name+" without one, since metadata.toml asks for none") {
			value = "false"
		}
	}
	return []unit{{queries: []string{text}, transaction: value == "true", forbidsTransaction: value == "false"}}, nil
}
