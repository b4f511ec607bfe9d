package recorder

import (
	"maps"
	"strings"

	"foreshadow/agent/postgres/ledger"
)

// A migrationDetector holds a session's statements until it is known whether they belong to a migration. Many test
// suites first apply all migrations, whose backfills would look like new statements of the application.
//
// A tool reads or creates its history table when it starts, and writes it after each migration. What precedes a write,
// back to the previous use of the table, is therefore a migration. Tests between two runs of the tool precede a read.
type migrationDetector struct {
	recorded *recording
	pool     string // the startup message, which the sessions of a connection pool share

	transaction transaction
	undecided   entrySet // the statements of earlier transactions since the history was used
	historyUse  int      // the number of the session's latest use among those of its pool; 0 = no migration can follow
}

// A transaction describes the statements since the session was last idle.
type transaction struct {
	entries entrySet

	changesSchema, writesHistory, hasTemporaryTable bool
	isCommitted, isRolledBack                       bool // by its last statement
}

type entrySet map[*entry]bool

// observeOther takes a statement that is not recorded.
func (d *migrationDetector) observeOther(tokens tokenList) {
	t, first := &d.transaction, tokens.at(0)
	t.isCommitted = isAny(first, "commit", "end")
	t.isRolledBack = isAny(first, "rollback", "abort")

	// Applications also index and alter their temporary tables.
	t.hasTemporaryTable = t.hasTemporaryTable || temporaryTable(tokens) != ""
	if isAny(first, "alter", "create") && !t.hasTemporaryTable {
		t.changesSchema = true
	}

	if usesHistory(tokens) {
		d.useHistory(false)
	}
}

// observe takes a recorded statement.
func (d *migrationDetector) observe(e *entry) {
	if d.transaction.entries == nil {
		d.transaction.entries = entrySet{}
	}
	d.transaction.entries[e] = true

	if e.usesHistory {
		d.useHistory(e.writesHistory)
	}
}

func (d *migrationDetector) useHistory(isWrite bool) {
	previous := d.historyUse
	d.historyUse = d.recorded.countHistoryUse(d.pool)

	// A further run of the tool may have started on another connection.
	if !isWrite || d.historyUse != previous+1 {
		d.undecided.moveToApplication()
	}
	d.transaction.writesHistory = d.transaction.writesHistory || isWrite
}

func (d *migrationDetector) endTransaction() {
	switch t := d.transaction; {
	case t.isRolledBack && len(t.entries) > 0: // a test, even if it changes the schema
		t.entries.moveToApplication()
		d.undecided.moveToApplication()
		d.historyUse = 0
	case t.writesHistory:
		t.entries.moveToMigration()
		d.undecided.moveToMigration()
	case t.changesSchema && t.isCommitted:
		t.entries.moveToMigration()
	case d.historyUse > 0:
		maps.Copy(d.undecided, t.entries)
	default:
		t.entries.moveToApplication()
	}
	d.transaction = transaction{}
}

// finish takes the end of the session, which rolls back an open transaction.
func (d *migrationDetector) finish() {
	d.transaction.entries.moveToApplication()
	d.undecided.moveToApplication()
}

func (s entrySet) moveToApplication() {
	for e := range s {
		e.inApplication = true
	}
	clear(s)
}

func (s entrySet) moveToMigration() {
	for e := range s {
		e.inMigration = true
	}
	clear(s)
}

// usesHistory reports whether a statement names the history table of a migration tool.
func usesHistory(tokens tokenList) bool {
	for i, token := range tokens {
		precedesTable := isAny(token, "from", "into", "update", "table", "exists") || tokens[0].Is("truncate")
		if precedesTable && beginsWithHistory(tokens[i+1:]) {
			return true
		}
	}
	return false
}

func writesHistory(query tokenList) bool {
	return query.at(0).Is("insert") && beginsWithHistory(query.from(2)) ||
		query.at(0).Is("update") && beginsWithHistory(query.from(1))
}

// beginsWithHistory does not accept the name "migrations", which applications also use.
func beginsWithHistory(tokens tokenList) bool {
	table := tokens.at(0)
	if tokens.at(1).Is(".") {
		table = tokens.at(2)
	}
	return table.Name() && !strings.EqualFold(table.Value, "migrations") && ledger.IsToolTable(table.Value)
}
