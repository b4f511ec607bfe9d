package migrations

import (
	"crypto/sha512"
	"fmt"
	"regexp"
	"strings"

	"foreshadow/agent/postgres/ledger"
)

const sqlxNoTransaction = "-- no-transaction"

var sqlx = &tool{
	name: "sqlx",
	rule: "it sends each file as one query, which holds its locks until the end, also with no-transaction",
	marks: func(f *file) bool {
		return strings.HasPrefix(f.content, sqlxNoTransaction) && sqlxName.MatchString(f.base())
	},
	isAnonymous:         true,
	identify:            identifySqlx,
	compare:             byVersion,
	open:                openSqlx,
	history:             "_sqlx_migrations",
	verify:              verifySqlx,
	parse:               parseSqlx,
	downFile:            dotDownFile,
	howToUndo:           "end its name in .up.sql, and add a file of the same version whose name ends in .down.sql",
	write:               writeSqlx,
	recordsInSearchPath: true,
	resumesAtStep:       true,
	howToRunAlone:       "put it into a separate file whose first line is " + sqlxNoTransaction,
}

var sqlxName = regexp.MustCompile(`^(\d+)_(.*?)(\.up)?\.sql$`)

func identifySqlx(f *file) *migration {
	name := f.base()
	if !strings.Contains(name, "_") || !strings.HasSuffix(name, ".sql") || strings.HasSuffix(name, ".down.sql") {
		return nil
	}
	match := sqlxName.FindStringSubmatch(name)
	if match == nil {
		return misnamed(f, "sqlx")
	}

	v := parseVersion(match[1])
	return &migration{key: v.String(), version: v, description: strings.ReplaceAll(match[2], "_", " ")}
}

func openSqlx(r *reader) error {
	r.settings = r.readSettings(r.settingsDirectories(), "sqlx.toml")
	return nil
}

func verifySqlx(r *reader, m *migration, e ledger.Entry) (state, error) {
	content := m.content
	for _, ignored := range r.settings["migrate.ignored-chars"] {
		content = strings.ReplaceAll(content, string(ignored), "")
	}

	// sqlx itself compares only the checksum, so a file may be renamed.
	result := compareChecksum(e, fmt.Sprintf("%x", sha512.Sum384([]byte(content))))
	if result != unchanged && e.Name != "" && e.Name != m.description {
		return renamed, nil
	}
	return result, nil
}

func parseSqlx(_ *reader, _ *migration, text string) ([]unit, error) {
	isBare := strings.HasPrefix(text, sqlxNoTransaction)
	return []unit{{queries: []string{text}, transaction: !isBare, forbidsTransaction: isBare}}, nil
}

func writeSqlx(steps []step, next func() string) []File {
	f := format{name: "%s_safer.sql", step: sqlxNoTransaction + "\n%s\n", downName: "%s_safer.down.sql"}
	if steps[0].down != nil {
		f.name = "%s_safer.up.sql"
	}
	return f.fileForEachStep(steps, next)
}
