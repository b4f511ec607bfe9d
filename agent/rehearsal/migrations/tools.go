package migrations

import (
	"path/filepath"
	"regexp"
	"slices"

	"foreshadow/agent/postgres/ledger"
)

// layout says where a tool looks for migrations.
type layout int

const (
	flat      layout = iota // the files of one directory
	nested                  // one subdirectory for each migration
	recursive               // all files below a directory
)

// evidence says how much a tool's marks prove.
type evidence int

const (
	ownMarks     evidence = iota // comments or files that only this tool has
	typicalNames                 // names that few others use
	commonNames                  // names that many scripts and tools use
)

// afterCommit says how a tool continues if a migration ends the transaction that the tool has begun.
type afterCommit int

const (
	continuesOutside afterCommit = iota
	beginsAgain                  // JDBC begins a transaction for the next query
	reportsError                 // lib/pq refuses to commit without a transaction
)

// tool holds the rules of a migration tool, with its default settings. Functions that may be nil say so.
type tool struct {
	name string
	rule string // how the tool runs migrations, as a clause for the report

	// releases lists the ranges of versions whose rules differ, the newest first. The tool's npm package has its name.
	releases []release

	// marks reports whether a file shows that the directory belongs to the tool. isAmbiguous is set if other tools
	// use such files too. isAnonymous is set if the tool's files may have no mark, so that only its history table tells.
	marks       func(f *file) bool
	evidence    evidence
	isAmbiguous bool
	isAnonymous bool

	layout   layout
	identify func(f *file) *migration // nil for a file that the tool does not run; sets key, version and description
	compare  func(a, b *migration) int
	open     func(r *reader) error                                   // reads the tool's settings; may be nil
	arrange  func(r *reader, all []*migration) ([]*migration, error) // changes the sorted list; may be nil

	history          string // the table, one of ledger.Formats; empty if it cannot be read
	historySchema    string // empty if the table is in the first schema of the tool's search path
	hasTextKeys      bool   // versions are compared as text, so 01 differs from 1
	outOfOrderOption string // without it, the tool refuses a pending migration that precedes an applied one
	// verify compares a migration with its entry in the history table. It is nil if that has neither a description nor
	// a checksum.
	verify func(r *reader, m *migration, e ledger.Entry) (state, error)

	readsBOM        bool           // the tool removes a byte order mark
	upMarker        *regexp.Regexp // the tool discards what precedes it; nil if it does not
	acceptsCopyData bool           // the rows of COPY FROM STDIN may follow the statement
	parse           func(r *reader, m *migration, text string) ([]unit, error)
	surround        func(r *reader, units []unit) ([]unit, error) // adds the tool's own units; may be nil
	afterCommit     afterCommit
	usesJDBC        bool // its driver can send application_name with SET, as a pooler does
	usesPool        bool // outside its own transaction, the tool discards a connection that has one open

	recordsStatements   bool   // outside a transaction, the history table records each statement
	recordsInSearchPath bool   // after each step, the tool looks for its history table in the current search path
	clearFailure        string // see Plan.ClearFailure

	// A tool has down sections or down files. If both are nil, it has no down migrations, or it is Liquibase.
	downSection *regexp.Regexp // matches the comment that begins one
	downFile    *regexp.Regexp // matches the name of one
	needsDown   bool           // some versions of the tool refuse a migration without one
	howToUndo   string         // how to add a down migration, as a clause

	// write returns the files that run steps outside the tool's transactions. next returns a new version on each call.
	// It is nil if the tool cannot do that.
	write         func(steps []step, next func() string) []File
	resumesAtStep bool   // after an error, it continues with the step that has failed, not with the first one that write was given
	howToRunAlone string // how to run a statement outside a transaction, as a clause
}

// tools lists the tools in the order in which they are preferred if several recognize a directory.
var tools = []*tool{liquibase, goose, dbmate, sqlMigrate, flyway, drizzle, prisma, diesel, bun, sqlx, golangMigrate,
	atlas, nodePgMigrate, supabase, plain}

// Tools returns the names that Options.Tool accepts.
func Tools() (names []string) {
	for _, t := range tools {
		names = append(names, t.name)
	}
	slices.Sort(names)
	return names
}

// home returns the directory that the tool must read in order to find a migration.
func (t *tool) home(f *file) string {
	hasOwnDirectory := t.layout == nested || t.layout == recursive && f.base() == "migration.sql"
	if hasOwnDirectory {
		return filepath.Dir(f.directory())
	}
	return f.directory()
}

// runs reports whether a file has the name of one of the tool's migrations.
func (t *tool) runs(f *file) bool {
	m := t.identify(f)
	return m != nil && !m.isMisnamed
}

// misnamed returns a migration that stops the test, for a tool that rejects a directory with such a file.
func misnamed(f *file, tool string) *migration {
	return &migration{key: f.base(), isMisnamed: true, refusal: refuse(f.path, tool+" rejects the name of this file",
		"Begin it with a version number and an underscore, or move the file out of the directory.")}
}
