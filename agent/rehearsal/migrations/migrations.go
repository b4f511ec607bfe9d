// Package migrations reads a directory of migrations as the tool that owns it would, and writes the script of a release
// test. It refuses what it cannot read in the same way. The command line calls it. It never connects to a server.
//
// A tool selects and orders the files (tools.go, selection.go), its history table decides which of them are pending
// (pending.go), and each of those is parsed into the queries that the tool would send. The script has explicit
// transactions wherever the tool or a query with several statements has one (script.go).
package migrations

import (
	"fmt"

	"foreshadow/agent/postgres/ledger"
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
	// HistoryTables returns those of the tables in ledger.Queries that exist.
	HistoryTables() ([]string, error)
	History(table string) ([]ledger.Entry, error)
}

// Options select the migrations.
type Options struct {
	Path         string // a file or a directory
	Tool         string // one of Tools; if empty, the tool is recognized
	After        string // skip this migration and all earlier ones
	Pending      bool   // skip the migrations that the instance has
	OutOfOrder   bool   // accept a pending migration that precedes an applied one
	Transactions Transactions
	Instance     Instance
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

	// AllApplied is set if the directory has migrations, but none is pending.
	AllApplied bool
	// HasTransactions is set if Script states its transactions. Otherwise, it is one file that belongs to no tool.
	HasTransactions bool

	tool        *tool
	units       []unit
	lastVersion string // of the last migration, as it is written
}

// migration is a file, or a changeset of Liquibase.
type migration struct {
	*file
	name    string   // identifies it in the report and in Options.After
	key     string   // identifies it in the history table
	aliases []string // other keys that the history table may have for it
	version version  // nil if it has none

	description string     // as the history table has it
	changeset   *changeset // only for Liquibase
	refusal     error      // is returned if the migration is selected
	isMisnamed  bool       // the tool rejects it because of its name
}

// unit is a migration or a section of one. A tool sends its queries in order.
type unit struct {
	source      *file
	line        int // the number of lines that precede the unit in its file
	queries     []string
	transaction bool   // the tool begins a transaction first
	byStatement bool   // the tool sends each statement of the queries separately
	comments    string // those for Foreshadow, which the tool may not send

	forbidsTransaction bool // the file asks the tool not to begin one
	isContinued        bool // the next unit runs in the same transaction
}

// reader holds the state of one call of Read.
type reader struct {
	Options
	plan      *Plan
	tool      *tool
	files     []*file
	isSingle  bool              // Path is a file
	changelog string            // that of Liquibase, if the user has named it instead of its directory
	root      string            // the directory that the tool reads
	settings  map[string]string // the tool's own

	isOrderUncertain bool // the tool may sort by characters or by numbers
	runsAtOnce       bool // all pending migrations share one transaction
}

// Read selects and parses the migrations.
func Read(o Options) (*Plan, error) {
	r := &reader{Options: o, plan: &Plan{}}
	if err := r.listFiles(); err != nil {
		return nil, err
	}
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

	if r.plan.units, err = r.parseAll(selected); err != nil {
		return nil, err
	}
	if len(r.plan.units) == 0 {
		r.plan.AllApplied = true
		return r.plan, nil
	}
	return r.plan, r.writeScript()
}

// parseAll returns the units of the migrations, and those that the tool adds.
func (r *reader) parseAll(selected []*migration) (units []unit, err error) {
	for _, m := range selected {
		if m.refusal != nil {
			return nil, m.refusal
		}
		text, err := r.tool.decode(m.file)
		if err != nil {
			return nil, err
		}

		parsed, err := r.tool.parse(r, m, text)
		if err != nil {
			return nil, err
		}
		for _, u := range parsed {
			u.source = m.file
			units = append(units, u)
		}
	}

	if r.tool.surround != nil {
		return r.tool.surround(r, units)
	}
	return units, nil
}

func (r *reader) skip(name, reason string) {
	r.plan.Skipped = append(r.plan.Skipped, Skipped{File: name, Reason: reason})
}

func (r *reader) remark(format string, args ...any) {
	r.plan.Remarks = append(r.plan.Remarks, fmt.Sprintf(format, args...))
}

// hintCommand is the way out for everything that only the tool can run.
const hintCommand = "Test the tool itself: foreshadow test --instance NAME -- COMMAND"

// refuse returns the error for something that cannot be run as the tool would run it. place names a file, and may add
// a line number.
func refuse(place, problem, hint string) error {
	return sqlerr.New(sqlerr.FeatureNotSupported, "%s: %s", place, problem).WithHint("%s", hint)
}
