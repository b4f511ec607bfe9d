package judge

import (
	"cmp"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/environment"
	"foreshadow/agent/postgres/inventory"
	"foreshadow/agent/rehearsal/activity"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/queries"
	"foreshadow/agent/rehearsal/release/facts"
	"foreshadow/agent/rehearsal/release/review"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast/risk"
)

// Kind is the kind of change that a test applies.
type Kind int

// Kinds of tests.
const (
	Script  Kind = iota // a migration that the agent runs
	Command             // a migration that a tool runs on the client's host
	Settings
	Upgrade
	QueriesOnly // no change; only new statements
)

// ChangesServer reports whether the change is not a migration.
func (k Kind) ChangesServer() bool { return k == Settings || k == Upgrade }

// IsMigration reports whether the change is a script or a command.
func (k Kind) IsMigration() bool { return k == Script || k == Command }

// subjects names the change in a verdict.
var subjects = []string{Script: "the migration", Command: "the migration", Settings: "the change", Upgrade: "the upgrade",
	QueriesOnly: "the release"}

// Phases in which the load runs at its forecast rates.
const (
	BaselineRun  = "baseline" // without the change
	MigrationRun = "during"
	ChangedRun   = "load" // after a change of the server
)

// Record holds what a test has measured. It contains no verdict. Its errors may contain row values, so it is not stored.
// A check receives only the parts that it asks for; see supply.
type Record struct {
	Measured Measured

	MigrationFacts
	InstanceFacts
	LoadFacts
	LockFacts
	RowFacts
	ConstraintFacts
	RoutineFacts
	BehaviorFacts
	ServerFacts

	Activity       activity.Record // of the primary
	Contention     Contention
	LostPrivileges []Privilege
	OwnRows        []OwnRows
	NewStatements  *queries.Result // nil if none were given, or if the change failed
	Application    Application
	Stops          []Stop
	SecondRuns     SecondRuns
	Rollback       *Rollback // nil unless one has run
	Dismissed      []string  // identifiers of statements and of doubts
}

// MigrationFacts describes the change, and how it has ended.
type MigrationFacts struct {
	Kind   Kind
	Owners Owners

	// Kinds Script and Command.
	TesterRole    string
	MigrationRole string
	IsRoleGiven   bool           // the user has named MigrationRole, and its privileges in production are known
	Entries       []review.Entry // all differences of the catalogs
	Steps         []Step
	Schema        facts.Schema
	Err           *pgconn.PgError // ended the script, or is the command's latest error without a successful retry
	ErrStep       int             // the step that raised Err

	// Kind Script.
	Parsed         *risk.Script
	Uncommitted    bool // the script rolled back, or ended inside a transaction
	FillsLockTable bool // another session could take no lock meanwhile

	// Kind Command.
	Command CommandRun
}

// InstanceFacts describes how the copy differs from the primary.
type InstanceFacts struct {
	Differences  difference.Record
	Omissions    []environment.Omission // what the copy could not get of production's environment
	BuiltAt      time.Time              // when the instance got its rows; zero if unknown
	SparseSample bool                   // the migration has read the empty pages of a sample, so its durations are too long

	Scales []difference.Scale // of the tables with which the steps of a trial grow

	// At the end of the test, the instance is compared with the primary again.
	ComparedAgain    bool
	DifferencesAfter difference.Record
}

// LoadFacts holds the application's statements and their calls. Statements are identified by their index in Projection.
type LoadFacts struct {
	Projection *load.Projection
	Queries    []facts.Query
	Skipped    []workload.Skipped
	Before     map[int]*workload.Probe
	Remembered int                         // probes in Before that an earlier test has made
	Compared   map[int]*Comparison         // empty if the change failed
	Saturated  bool                        // the host was saturated while slow calls were repeated
	Runs       map[string]*workload.Report // by phase

	ByTester           bool // the test's login may not be allowed to read the primary's statements
	HasSessionSettings bool // the user has given some
	UntypedParameters  bool // the application leaves the types of parameters to the server
	Preparation        Preparation
}

// LockFacts holds what was observed while a migration ran.
type LockFacts struct {
	Holds []LockHold
	Gaps  []Gap
	Needs *report.Needs
	Safer []string // replacements for Result.UnsafeStatement
}

// RowFacts describes what a migration has done to the rows, and what the user expects of it.
type RowFacts struct {
	Changed       []TableChange // without the migration tool's own tables
	AllowedLosses []string      // acknowledged tables and columns, quoted where necessary
	ExpectedRows  []ExpectedRows
	ReportedRows  map[string]int64 // by the command tags of UPDATE and DELETE, for each unqualified name of a table
}

// ConstraintFacts describes a migration on today's captured rows.
type ConstraintFacts struct {
	Constraints     []Constraint
	RemovedRows     int64             // of the copy, because they violate constraints that the captured rows satisfy
	Reduced         difference.Record // the tables of these rows
	FailsOnCaptured bool              // a trial run on them has reproduced the migration's error
	MissingAccess   MissingAccess
	UnexpectedDDL   string // a command's schema changes, if it sent more than the copy was prepared for

	LongIndexedColumns []IndexedColumn     // they hold free text, and have got their first B-tree
	LaggingSequences   []*inventory.Object // of new tables, whose rows have keys that these will return
}

// IndexedColumn is a column of an index, as it is after the migration.
type IndexedColumn struct {
	Index  *inventory.Object
	Column string
}

// RoutineFacts describes the functions that a migration can have broken.
type RoutineFacts struct {
	BrokenRoutines []BrokenRoutine
	DeniedRoutines []BrokenRoutine // the test's role may not prepare one of their statements
}

// BehaviorFacts holds the results and the writes of the statements that depend on a difference.
type BehaviorFacts struct {
	Observed   map[workload.Exercise]*Observed
	LacksRoles map[int]bool // the statement was not observed under each of its roles
}

// Observed holds two rounds of the same calls on each copy, so that a value which varies anyway shows. A round has one
// observation for each role.
type Observed struct {
	Before, After [2][]workload.Observation // Before is empty if Record.NeedsUnchangedCopy is false
	IsUnforeseen  bool                      // Before is empty, because a test on the only copy did not expect to need it
}

// ServerFacts describes a change of kind Settings or Upgrade.
type ServerFacts struct {
	SettingNames []string // in lower case
	ServerSteps  []ServerStep
	Durations    report.Notes // of the longest steps, for the remarks
}

// Step is a statement of a migration. For a command, it covers all calls of statements that have the same shape.
type Step struct {
	report.Step                 // without a verdict
	Mode        risk.Lock       // of the strongest lock
	Err         *pgconn.PgError // the latest error
	Facts       facts.Step
	FewRows     bool // it changes few rows even on complete tables
	Quadratic   bool // on complete tables, it may scan one of them for each row
	GrowsWith   Work // only in a trial

	// Only the steps of a command have these.
	SQL               string // of the first call; it can contain row values
	Calls             int64
	IsQuery, IsChange bool
	Committed         bool // in at least one transaction
}

// Work has the tables with whose size a step's duration grows, by schema.name. Each value is the share of the table's pages that
// the step is known to read.
type Work map[string]float64

// LockHold is the longest time for which a step held a lock that can block others.
type LockHold struct {
	Step      int
	FirstStep int // of its transaction
	LastStep  int // that began while the lock was held
	OID       uint32
	Relation  string
	Mode      risk.Lock
	Held      time.Duration
	Released  time.Time     // by the agent's clock
	Delayed   time.Duration // the part of Held in which the tool waited for a CPU, or for the agent's polls
	Used      host.CPUTimes // by the session meanwhile
	Rows      int64         // of the table, updated or deleted by the transaction
}

// CommandRun describes how a command and its sessions ended.
type CommandRun struct {
	ExitStatus, Sessions int
	Abandoned            *Step // its session ended before its change was committed
}

// ServerStep is a step of an upgrade or of a change of settings.
type ServerStep struct {
	Kind                ServerStepKind
	Phase, Text, Detail string
	Duration            time.Duration
}

// ServerStepKind classifies a ServerStep. The query upgrade_findings.sql returns these values.
type ServerStepKind string

// Kinds of server steps.
const (
	Routine  ServerStepKind = "routine"  // completed work, or a remark
	Obstacle ServerStepKind = "obstacle" // an error, or an object that the changed server does not support
)

// Comparison holds the same calls of one statement before and after the change.
type Comparison struct {
	Kind          ComparisonKind
	Before, After *workload.Probe
	IsUncalled    bool // After has the calls of Before; see Repetition
	Skipped       workload.Skipped
	Uses          []workload.Use   // before the change; empty if unknown
	Recheck       workload.Recheck // set if no call succeeded before the change
	ResultKnown   bool             // the result is repeatable, and was compared
	ResultChanged bool
}

// queryOf returns the facts about the statement of a comparison.
func (lf *LoadFacts) queryOf(c *Comparison) facts.Query {
	if probe := cmp.Or(c.After, c.Before); probe != nil {
		return lf.Queries[probe.Index]
	}
	return lf.Queries[c.Skipped.Index]
}

// ComparisonKind tells which calls a Comparison has.
type ComparisonKind int

// Kinds of comparisons.
const (
	Replayed   ComparisonKind = iota // has Before and After
	NewVersion                       // the server accepts it only after the change; has only After
	NotRun                           // has only Skipped
)
