package rehearsal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"foreshadow/cluster/durable"
	"foreshadow/forecast/risk"
	"foreshadow/sql/units"
)

// reportVersion is that of new reports. Version 2 adds Queries and Timeline, and version 3 adds Findings. Reports without
// a version have none of these.
const reportVersion = 3

// Kinds of rehearsals.
const (
	Load     = "load"
	Release  = "release"
	Upgrade  = "upgrade"
	Settings = "settings"
	Drill    = "drill"
)

// Phases of a drill that later estimates read from its stored report.
const (
	PhaseRestore  = "restore"
	PhaseFlush    = "flush files"
	PhaseRedo     = "redo"
	PhaseRecovery = "recovery time"
)

// Verdicts. Unknown means inconclusive and never counts as a pass.
const (
	Pass    = "pass"
	Fail    = "fail"
	Unknown = "unknown"
)

// Tester is a reader login that was granted the right to test. Its load runs under its own role. Under Approver, its
// statements or a trigger created by its migration could read data that the primary hides from it. The zero value
// represents a member of the approving accounts.
type Tester struct {
	Login string `json:"login"`
	Role  string `json:"role"`
}

// Report is the result of a rehearsal. It contains no constants or parameter values of the load.
type Report struct {
	Version   int       `json:"version,omitempty"`
	ID        int64     `json:"id"`
	Kind      string    `json:"kind"`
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
	Headroom      float64     `json:"headroom,omitempty"`
	P10, P50, P90 time.Time   `json:",omitzero"`
	Findings      []Finding   `json:"findings,omitempty"` // the first one is the source of Verdict and Reason
	Statements    []Statement `json:"statements,omitempty"`
	Steps         []Step      `json:"steps,omitempty"`
	Queries       []Query     `json:"queries,omitempty"`
	Needs         *Needs      `json:"needs,omitempty"`    // for a release; nil if not measured
	Fidelity      *Fidelity   `json:"fidelity,omitempty"` // nil if no load ran
	Timeline      *Timeline   `json:"timeline,omitempty"` // nil if none was recorded
}

// Needs describes a migration's resource use. Disk figures are bytes of tables, indexes and temporary files.
type Needs struct {
	DiskPeak   int64   `json:"disk_peak"`   // peak increase
	DiskGrowth int64   `json:"disk_growth"` // permanent increase; may be negative
	ReplicaLag float64 `json:"replica_lag"` // ms that a replica needs to replay the WAL; -1 if unknown
}

// String formats the needs for the reason of a verdict.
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

// Statement is the result of one load statement in one phase of a run. An empty Text denotes the total.
type Statement struct {
	Phase         string    `json:"phase"`
	Text          string    `json:"text"`
	Calls         int64     `json:"calls"`
	Errors        int64     `json:"errors"`
	Rows          int64     `json:"rows"`
	P50, P95, P99 float64   // ms, measured from the call's scheduled time
	Plan          string    `json:"plan,omitempty"`
	Note          string    `json:"note,omitempty"`
	Primary       *Baseline `json:"primary,omitempty"` // nil unless the statement is forecast
}

// Step is a statement of a migration or a phase of a drill. Times are in milliseconds. Fields that do not apply are -1.
type Step struct {
	Phase        string  `json:"phase"`
	Text         string  `json:"text,omitempty"` // the migration's statement, verbatim
	Lock         string  `json:"lock,omitempty"` // the strongest lock taken, with its table
	Duration     float64 `json:"duration"`
	Waited       float64 `json:"waited"` // for that lock
	Held         float64 `json:"held"`
	Blocked      int64   `json:"blocked"`       // load calls that waited for the step
	LongestBlock float64 `json:"longest_block"` // longest wait of such a call
	Rewritten    int64   `json:"rewritten"`     // bytes
	WAL          int64   `json:"wal"`           // bytes
	Verdict      string  `json:"verdict,omitempty"`
	Detail       string  `json:"detail,omitempty"`
}

// Query is the result for a statement that production does not run yet. It contains no values.
type Query struct {
	Text    string `json:"text"`
	Line    int    `json:"line,omitempty"` // in the file of queries; 0 for statements_after
	Verdict string `json:"verdict"`
	Cause   string `json:"cause,omitempty"` // continues a sentence about the statement
	Notes   Notes  `json:"notes,omitempty"`

	// The costliest calls with an ordinary key, with the busiest key, and after Indexes were built. Each may be nil.
	Ordinary *Work `json:"ordinary,omitempty"`
	Busiest  *Work `json:"busiest,omitempty"`
	Indexed  *Work `json:"indexed,omitempty"`

	Indexes    []string `json:"indexes,omitempty"` // statements for the primary
	IndexBytes int64    `json:"index_bytes,omitempty"`
	Dismissal  string   `json:"dismissal,omitempty"` // the identifier that accepts the finding
}

// Work is the cost of one call, including its triggers and foreign keys.
type Work struct {
	Rows     int64 `json:"rows"` // returned or changed
	RowsRead int64 `json:"rows_read"`
	Buffers  int64 `json:"buffers"`
}

func (w Work) String() string {
	return fmt.Sprintf("reads %s in %s, for %s", Count(w.RowsRead, "row"), Count(w.Buffers, "buffer"), Count(w.Rows, "row"))
}

// FindStep returns the first step of a phase, or the zero value.
func (p *Report) FindStep(phase string) Step {
	if i := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Phase == phase }); i >= 0 {
		return p.Steps[i]
	}
	return Step{}
}

// measuredFile stores the timings from rehearsals, next to the reports. Package rates reads it to correct the durations
// that EXPLAIN RISK predicts.
const measuredFile = "measured"

// keptMeasured is the number of timings retained, enough to cover every kind of work.
const keptMeasured = 100

// SaveTimings stores timings. A failure is only logged, because it does not affect the rehearsal.
func (r *Runner) SaveTimings(timed ...risk.Measured) {
	if len(timed) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	path := filepath.Join(r.Dir, measuredFile)
	var all []risk.Measured
	if err := durable.ReadJSON(path, &all); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Log.Warn("could not read stored rehearsal timings; starting a new file", "error", err)
		all = nil
	}
	all = append(all, timed...)
	if err := durable.WriteJSON(path, all[max(0, len(all)-keptMeasured):]); err != nil {
		r.Log.Warn("could not store rehearsal timings for schema change estimates", "error", err)
	}
}

// ReplayedWAL returns the amount of WAL that a crash drill replayed and the time that it took. ok is false if the
// replay was too short to measure, or if the drill was a restore.
func ReplayedWAL(p Report) (bytes int64, took time.Duration, ok bool) {
	const exact = 10 * time.Millisecond // log timestamps have millisecond resolution
	_, crashed := RecoverySampleOf(p)
	redo := p.FindStep(PhaseRedo)
	took = time.Duration(redo.Duration * float64(time.Millisecond))
	return redo.WAL, took, crashed && redo.WAL > 0 && took >= exact
}

// RecoverySample is a recovery time, measured with the database size of a given date.
type RecoverySample struct {
	At   time.Time
	Took time.Duration
}

// RecoverySampleOf extracts the recovery time from the report of a crash drill. ok is false for other reports.
func RecoverySampleOf(p Report) (s RecoverySample, ok bool) {
	if s.At = p.Horizon; s.At.IsZero() {
		s.At = p.StartedAt
	}
	recovery := p.FindStep(PhaseRecovery)
	s.Took = time.Duration(recovery.Duration * float64(time.Millisecond))
	return s, p.Kind == Drill && recovery.Phase != "" && p.FindStep(PhaseRestore).Phase == ""
}
