package migrations

import (
	"regexp"
	"strings"

	"github.com/rubenv/sql-migrate/sqlparse"
)

var sqlMigrate = &tool{
	name:          "sql-migrate",
	rule:          "it runs each file in one transaction, unless the file says notransaction",
	marks:         contentMatches(`--\s*\+migrate\b`),
	identify:      identifySQLMigrate,
	compare:       byVersion,
	history:       "gorp_migrations",
	hasTextKeys:   true,
	upMarker:      sqlMigrateSection,
	parse:         parseSQLMigrate,
	afterCommit:   reportsError,
	downSection:   sqlMigrateDown,
	howToUndo:     "add a section that begins with -- +migrate Down",
	write:         sqlMigrateFormat.oneFile,
	howToRunAlone: "write -- +migrate Up notransaction, and keep the statement apart from others",
}

var sqlMigrateFormat = format{name: "%s_safer.sql", header: "-- +migrate Up notransaction\n",
	step: "\n-- +migrate StatementBegin\n%s\n-- +migrate StatementEnd\n", downHeader: "\n-- +migrate Down notransaction\n"}

var (
	// sqlMigrateSection matches what is meant as the beginning of a section. sql-migrate requires an exact spelling.
	sqlMigrateSection = regexp.MustCompile(`(?im)^[ \t]*--[ \t]*\+migrate[ \t]+(up|down)\b`)
	sqlMigrateDown    = regexp.MustCompile(`(?m)^-- \+migrate\s+Down\b`)
	exactSection      = regexp.MustCompile(`^-- \+migrate [ \t]*(Up|Down)$`)
)

func identifySQLMigrate(f *file) *migration {
	if !strings.HasSuffix(f.path, ".sql") {
		return nil
	}
	return &migration{key: f.base(), version: parseVersion(leadingNumber.FindString(f.base()))}
}

func parseSQLMigrate(r *reader, m *migration, text string) ([]unit, error) {
	const hint = "Write -- +migrate Up and -- +migrate Down in exactly this way, and end each statement with a semicolon."
	sections := sqlMigrateSection.FindAllStringIndex(text, -1)
	for i, at := range sections {
		if !exactSection.MatchString(text[at[0]:at[1]]) {
			return nil, refuse(m.at(text, at[0]), "sql-migrate does not recognize this marker", hint)
		}
		if i == 0 && hasStatement(text[:at[0]]) {
			return nil, refuse(m.at(text, 0), "a statement precedes the up section of the migration", "Move it into that section.")
		}
	}

	if err := checkUpSection(m.file, text, sqlMigrateDown); err != nil {
		return nil, err
	}

	parsed, err := sqlparse.ParseMigration(strings.NewReader(text))
	if err != nil {
		problem, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "ERROR: "), "\n")
		return nil, refuse(m.path, "sql-migrate rejects the file: "+problem, hint)
	}

	u := unit{queries: parsed.UpStatements, forbidsTransaction: parsed.DisableTransactionUp}
	if m.isDown {
		u = unit{queries: parsed.DownStatements, forbidsTransaction: parsed.DisableTransactionDown}
	}
	u.transaction = !u.forbidsTransaction
	u.commented, u.line = r.sectionOf(m, text)
	return []unit{u}, nil
}
