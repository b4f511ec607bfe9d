package cli

import (
	"os"
	"regexp"
)

var (
	// noTransaction matches the no-transaction directives of goose, dbmate, sql-migrate, Liquibase, sqlx and Atlas.
	noTransaction = regexp.MustCompile(`(?im)^--\s*(\+goose\s+no\s+transaction|migrate:up\b.*\btransaction:\s*false|` +
		`\+migrate\s+up\b.*\bnotransaction|changeset\b.*\brunInTransaction:\s*false|no-transaction|atlas:txmode\s+none)\b`)
	// flywayNoTransaction matches the equivalent in a Flyway migration's .conf file.
	flywayNoTransaction = regexp.MustCompile(`(?im)^\s*(flyway\.)?executeInTransaction\s*=\s*false\b`)
)

// withoutTransaction returns a migration's text, with COMMIT appended if the migration requests no transaction. The
// COMMIT has no effect, except that a script with transaction control is not wrapped in a transaction.
func withoutTransaction(f migrationFile) string {
	settings, _ := os.ReadFile(f.Path + ".conf") // usually absent
	if noTransaction.MatchString(f.Text) || flywayNoTransaction.Match(settings) {
		return f.Text + "\n;\nCOMMIT"
	}
	return f.Text
}
