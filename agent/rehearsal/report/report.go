// Package report defines the result of a rehearsal, and renders it as text, Markdown, JSON, JUnit XML, annotations, a web
// page, and the rows of foreshadow.rehearsal_steps. The agent stores this value and sends it to its clients. The package
// has no access to a server, and must build without cgo.
package report

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"foreshadow/sql/units"
)

// Kinds of rehearsals.
const (
	Load     = "load"
	Release  = "release"
	Upgrade  = "upgrade"
	Settings = "settings"
	Drill    = "drill"
)

// Verdicts. Unknown means inconclusive and never counts as a pass.
const (
	Pass    = "pass"
	Fail    = "fail"
	Unknown = "unknown"
)

// BySeverity lists the verdicts, the worst first.
var BySeverity = []string{Fail, Unknown, Pass}

// CompareSeverity is negative if verdict a is worse than b, and positive if it is better.
func CompareSeverity(a, b string) int {
	return slices.Index(BySeverity, a) - slices.Index(BySeverity, b)
}

// Report is the result of a rehearsal. It contains no constants or parameter values of the load.
type Report struct {
	Version   int       `json:"version,omitempty"`
	ID        int64     `json:"id"`
	Kind      string    `json:"kind"` // empty if no test has run, as after an error
	Instance  string    `json:"instance"`
	Source    string    `json:"source"`
	Horizon   time.Time `json:"horizon"` // zero unless the instance is of a future time
	StartedAt time.Time `json:"started_at"`
	EndedAt   time.Time `json:"ended_at"`
	Tester    Tester    `json:"tester,omitzero"`
	Verdict   string    `json:"verdict"`
	Reason    string    `json:"reason"`

	// Headroom is the multiple of the load that the instance sustains, or 0 if it was not measured. P10, P50 and P90
	// are the dates on which the forecast reaches the limit named in the verdict.
	Headroom      float64   `json:"headroom,omitempty"`
	P10, P50, P90 time.Time `json:",omitzero"`

	// Load tests and drills have none of these.
	Checks   []Check   `json:"checks,omitempty"`
	Findings []Finding `json:"findings,omitempty"` // the worst first
	Advice   *Advice   `json:"advice,omitempty"`
	Remarks  Notes     `json:"remarks,omitempty"`   // these do not affect the verdict
	FullSize *Step     `json:"full_size,omitempty"` // the estimate for a migration that was measured on a sample

	Statements []Statement `json:"statements,omitempty"`
	Steps      []Step      `json:"steps,omitempty"`
	Queries    []Query     `json:"queries,omitempty"`
	Needs      *Needs      `json:"needs,omitempty"`    // for a release; nil if not measured
	Fidelity   *Fidelity   `json:"fidelity,omitempty"` // nil if no load ran
	Timeline   *Timeline   `json:"timeline,omitempty"` // nil if none was recorded

	Unstored Unstored `json:"unstored,omitzero"`
	Files    Files    `json:"-"`
}

// Receipt names the report and its verdict. It omits the reason, so that every login may read it in a request's message.
func (p *Report) Receipt() string { return fmt.Sprintf("rehearsal %d: %s", p.ID, p.Verdict) }

var receiptPattern = regexp.MustCompile(`\brehearsal \d+: (pass|fail|unknown)\b`)

// VerdictIn returns the verdict of the first Receipt in a message, or "" if there is none.
func VerdictIn(message string) string {
	if match := receiptPattern.FindStringSubmatch(message); match != nil {
		return match[1]
	}
	return ""
}

// Tester is a reader login that was granted the right to test. Its load runs under its own role. Under Approver, its
// statements or a trigger created by its migration could read data that the primary hides from it. The zero value
// represents a member of the approving accounts.
type Tester struct {
	Login string `json:"login"`
	Role  string `json:"role"`
}

// Unstored holds the results that only the session of the test gets, because they can contain or depend on row values.
type Unstored struct {
	// ExpectedDDL asks the client to test its command again, with these statements in the parameter expected_ddl.
	ExpectedDDL string `json:"expected_ddl,omitempty"`

	Rewrite    []string           `json:"rewrite,omitempty"`     // the parts of a migration that does not block
	Remaining  []string           `json:"remaining,omitempty"`   // what still blocks in these
	FinalState map[string]Digests `json:"final_state,omitempty"` // of what the migration has changed, by name; nil if unknown
}

// Needs describes a migration's resource use. Disk figures are bytes of tables, indexes and temporary files.
type Needs struct {
	DiskPeak   int64   `json:"disk_peak"`   // peak increase
	DiskGrowth int64   `json:"disk_growth"` // permanent increase; may be negative
	ReplicaLag float64 `json:"replica_lag"` // ms that a replica needs to replay the WAL; -1 if unknown
}

// String formats the needs for a remark.
func (n *Needs) String() string {
	text := "it takes " + units.Size(float64(n.DiskPeak)) + " of disk at its peak"
	if n.DiskGrowth > 0 {
		text += ", " + units.Size(float64(n.DiskGrowth)) + " permanently"
	}
	if n.ReplicaLag < 0 {
		return text + "; how far replicas fall behind is unknown until RUN DRILL has measured it"
	}
	return text + "; replicas fall " + units.Milliseconds(n.ReplicaLag) + " behind"
}
