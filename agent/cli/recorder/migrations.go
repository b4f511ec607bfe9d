package recorder

import (
	"slices"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/lexer"
)

// A transaction holds a session's statements until it is known whether they belong to a migration. Many test suites
// first apply all migrations, whose backfills would look like new statements of the application. A test that changes
// the schema usually rolls back, so only committed transactions count.
type transaction struct {
	entries     map[*entry]bool
	migrates    bool
	isCommitted bool
}

// observe takes a statement that has not been recorded before.
func (t *transaction) observe(tokens tokenList) {
	changesSchema := isAny(tokens.at(0), "alter", "create") && temporaryTable(tokens) == ""
	t.migrates = t.migrates || changesSchema
	t.isCommitted = isAny(tokens.at(0), "commit", "end")
}

func (t *transaction) add(e *entry) {
	t.entries[e] = true
	t.migrates = t.migrates || e.writesHistory
}

// finish marks the statements as those of a migration or of the application.
func (t *transaction) finish() {
	for e := range t.entries {
		if t.migrates && t.isCommitted {
			e.inMigration.Store(true)
		} else {
			e.inApplication.Store(true)
		}
	}
	clear(t.entries)
	t.migrates = false
	t.isCommitted = false
}

// writesHistory reports whether a query adds to the history table of a migration tool.
func writesHistory(query tokenList) bool {
	const targetEnd = 5 // INSERT INTO schema . table
	return isAny(query.at(0), "insert", "update") && slices.ContainsFunc(query[:min(len(query), targetEnd)],
		func(t lexer.Token) bool { return ledger.IsToolTable(t.Value) && t.Value != "migrations" }) // applications use that name too
}
