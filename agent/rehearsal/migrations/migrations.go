// Package migrations reads a directory of migrations as the tool that owns it would, and writes the script of a release
// test. The command line calls it. It never connects to a server.
//
// A tool selects and orders the files (tools.go, selection.go), its history table decides which of them are pending
// (history.go, pending.go), and each of those is parsed into the queries that the tool would send. The script has explicit
// transactions wherever the tool or a query with several statements has one (script.go). Down migrations take the same
// path, in reverse order (rollback.go).
//
// What the files do not show is handled in one of three ways:
//
//   - If it changes the statements or their transactions, there is a plan for each possibility (readings.go).
//   - If it decides only whether the tool accepts the files, or may leave some out, the plan runs them, and states that
//     assumption. Earlier releases judged such directories, so they must not be refused.
//   - A directory is refused only if the tool would fail whatever its options, or if a migration cannot be tested.
package migrations

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// Transactions selects the transactions of a script.
type Transactions int

const (
	AsTool     Transactions = iota // those of the tool
	PerFile                        // one for each file
	Autocommit                     // one for each statement
	Single                         // one for all files
)

// Instance gives access to the history tables of the database that is migrated.
type Instance interface {
	// Tables returns the tables of all schemas that have one of the names.
	Tables(names []string) ([]ledger.Table, error)
	// History reads a table in one of ledger.Formats.
	History(format string, table ledger.Table) ([]ledger.Entry, error)
}

// Options select the migrations.
type Options struct {
	Path         string // a file or a directory
	Tool         string // one of Tools, optionally followed by @ and its version; if empty, the tool is recognized
	After        string // skip this migration and all earlier ones
	Pending      bool   // skip the migrations that the instance has
	OutOfOrder   bool   // accept a pending migration that precedes an applied one
	Rollback     bool   // also plan the down migrations
	Transactions Transactions
	Instance     Instance
	Piped        *string // the content of Path, if Precheck has consumed it
}

// Skipped is a file or a changeset that is not tested.
type Skipped struct {
	File   string `json:"file"`
	Reason string `json:"reason"`
}

// Plan describes what a deployment would run, and accounts for the other files.
type Plan struct {
	Tool    string
	Script  string // empty if AllApplied
	Skipped []Skipped
	Remarks []string // the rule that was applied, and its limits

	// Assumptions are clauses that must hold for the verdict to apply.
	Assumptions []string
	// Alternatives are the plans for other ways in which the tool may run the files. Only what passes all of them is safe.
	// Reading says, as a clause, when a plan applies.
	Alternatives []*Plan
	Reading      string

	// AllApplied is set if the directory has migrations, but no statement is pending. EmptyFile then names a pending
	// migration that has no statement, if there is one.
	AllApplied bool
	EmptyFile  string
	// HasTransactions is set if Script states its transactions. Otherwise, it is one file that belongs to no tool.
	HasTransactions bool

	// Resumes lists the lines of Script, from 1 and ascending, at which a second run continues after a failure, because
	// the tool has recorded everything before them as applied. No earlier statement ends in such a line.
	Resumes []int
	// SessionSetup holds the statements that the tool sends at the start of every run. Script begins with them.
	SessionSetup string
	// ClearFailure says, as a clause, what must precede a second run after a failure outside a transaction. It may be empty.
	ClearFailure string

	// Rollback undoes the migrations, if Options.Rollback is set. Its Script states its transactions, and is empty if the
	// down migrations have no statement.
	Rollback *Plan

	tool        *tool
	units       []unit
	lastVersion string  // of the last migration, as it is written
	origin      *reader // in the state in which it wrote the plan
}

// migration is a file, or a changeset of Liquibase.
type migration struct {
	*file
	name         string   // identifies it in the report and in Options.After
	key          string   // identifies it in the history table
	directoryKey string   // distinguishes the keys of a further directory
	aliases      []string // other keys that the history table may have for it
	version      version  // nil if it has none

	description string     // as the history table has it
	changeset   *changeset // only for Liquibase
	refusal     error      // is returned if the migration is selected
	assumption  string     // is stated if the migration is selected
	isDown      bool       // its down section runs, or the file is a down migration
	isIgnored   bool       // it looks like a migration, but the tool does not run it
	isMisnamed  bool       // the tool rejects it because of its name
}

// unit is a migration or a section of one. A tool sends its queries in order.
type unit struct {
	source      *file
	line        int // the number of lines that precede the unit in its file
	queries     []string
	transaction bool   // the tool begins a transaction first
	byStatement bool   // the tool sends each statement of the queries separately
	commented   string // a text with comments that the tool may not send

	forbidsTransaction bool // the file asks the tool not to begin one
	isPipeline         bool // the statements of a query share a transaction, which is not a transaction block
	isContinued        bool // the next unit runs in the same transaction
	beginsMigration    bool // the tool has recorded the earlier migrations
}

// reader holds the state of one call of Read.
type reader struct {
	Options
	plan      *Plan
	tool      *tool
	files     []*file
	selected  []*migration      // those that the plan runs
	isSingle  bool              // Path is a file
	changelog string            // that of Liquibase, if the user has named it instead of its directory
	root      string            // the directory that the tool reads
	settings  map[string]string // the tool's own

	listedEntries int
	listedBytes   int64 // of SQL files

	toolVersion *versionRange // as Options.Tool gives it
	reading     reading

	historyName   string
	historySchema string // the one that the tool or its settings name
	searchSchema  string // the one that the tool puts first in the search path

	isRollback        bool // the plan runs down migrations
	isGuess           bool // only the names of the files suggest the tool
	isFallback        bool // the files are read as plain ones, because the tool that they suggest would fail
	lacksHistory      bool // the instance has no table with the name of the tool's history
	hasJournal        bool // Drizzle's journal selects the migrations
	isOrderUncertain  bool // the tool may sort by characters or by numbers
	runsAtOnce        bool // all pending migrations share one transaction
	ignoresChanges    bool // the tool accepts an applied migration that differs from its entry
	forbidsOutOfOrder bool // the tool's settings rule out a pending migration before an applied one
}

// Read selects and parses the migrations.
func Read(o Options) (*Plan, error) {
	r := &reader{Options: o, plan: &Plan{}}
	plan, err := r.read()
	mayBePlain := r.isGuess && (r.tool.evidence == commonNames || r.lacksHistory)
	if err == nil || !mayBePlain {
		return plan, err
	}

	// Other tools and scripts use the same names, and may accept what this tool does not.
	o.Tool = plain.name
	asPlain := &reader{Options: o, plan: &Plan{}, isFallback: true}
	asPlain.assume("these are plain files: their names suggest %s, but the instance does not confirm that, and with "+
		"--tool %s the test stops (%s)", r.tool.name, r.tool.name,
		strings.ReplaceAll(sqlerr.From(err).Message, r.Path+string(filepath.Separator), ""))
	if plan, plainErr := asPlain.read(); plainErr == nil {
		return plan, nil
	}
	return nil, err
}

func (r *reader) read() (*Plan, error) {
	if err := r.listFiles(); err != nil {
		return nil, err
	}
	selected, err := r.chooseMigrations()
	if err != nil {
		return nil, err
	}

	plans, err := r.planReadings(selected)
	if err != nil {
		return nil, err
	}
	for _, p := range plans {
		if r.Rollback {
			if p.Rollback, err = p.origin.planRollback(); err != nil {
				return nil, err
			}
		}
	}
	plans[0].Alternatives = plans[1:]
	return plans[0], nil
}

// chooseMigrations recognizes the tool, and returns the migrations that it would run.
func (r *reader) chooseMigrations() ([]*migration, error) {
	if err := r.chooseTool(); err != nil {
		return nil, err
	}
	all, err := r.listMigrations()
	if err != nil {
		return nil, err
	}
	selected, err := r.selectMigrations(all)
	if err != nil {
		return nil, err
	}
	return selected, r.checkTestedSize(selected)
}

// writePlan parses the migrations in the current reading, and writes their script.
func (r *reader) writePlan(selected []*migration) (err error) {
	r.selected = selected
	r.plan.origin = new(*r)
	if r.plan.units, err = r.parseAll(selected); err != nil {
		return err
	}
	if len(r.plan.units) == 0 {
		r.plan.AllApplied = true
		return nil
	}
	return r.writeScript()
}

// parseAll returns the units of the migrations, and those that the tool adds.
func (r *reader) parseAll(selected []*migration) (units []unit, err error) {
	for _, m := range selected {
		text, err := r.tool.decode(m.file)
		if err != nil {
			return nil, err
		}

		parsed, err := r.tool.parse(r, m, text)
		if err != nil {
			return nil, err
		}
		for i, u := range parsed {
			u.source = m.file
			u.beginsMigration = i == 0
			units = append(units, u)
		}
	}

	surrounds := r.tool.surround != nil && !r.isRollback
	if r.searchSchema != "" && !surrounds && len(units) > 0 { // Flyway sets it again after each migration
		units = slices.Insert(units, 0, unit{source: units[0].source, queries: []string{setSearchPath(r.searchSchema)}})
	}
	if surrounds {
		return r.tool.surround(r, units)
	}
	return units, nil
}

func setSearchPath(schema string) string {
	return "SET search_path = " + quote.Ident(schema) + `, "$user", public`
}

func (r *reader) skip(name, reason string) {
	r.plan.Skipped = append(r.plan.Skipped, Skipped{File: name, Reason: reason})
}

func (r *reader) remark(format string, args ...any) {
	r.plan.Remarks = append(r.plan.Remarks, fmt.Sprintf(format, args...))
}

func (r *reader) assume(format string, args ...any) {
	if clause := fmt.Sprintf(format, args...); !slices.Contains(r.plan.Assumptions, clause) {
		r.plan.Assumptions = append(r.plan.Assumptions, clause)
	}
}

// hintCommand is the way out for everything that only the tool can run.
const hintCommand = "Test the tool itself: foreshadow test --instance NAME -- COMMAND"

// refuse returns the error for something that cannot be run as the tool would run it. place names a file, and may add
// a line number.
func refuse(place, problem, hint string) error {
	return sqlerr.New(sqlerr.FeatureNotSupported, "%s: %s", place, problem).WithHint("%s", hint)
}
