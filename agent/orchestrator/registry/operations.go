package registry

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/postgres/restore"
)

const keptOperations = 50

// Operation is a row of foreshadow.operations.
type Operation struct {
	Operation, Object, Phase string
	Done, Total              int64
	Unit                     string
	StartedAt, UpdatedAt     time.Time
	Finished                 bool
	Message                  string

	slowdown float64       // see SetSlowdown; 0 if unknown
	lost     time.Duration // to waits for a CPU
}

// ETA estimates the remaining time from the speed so far, and from the CPU time that the operation now gets. ok is false if
// it is unknown.
func (p Operation) ETA() (left time.Duration, ok bool) {
	if p.Finished || p.Done <= 0 || p.Total < p.Done {
		return 0, false
	}
	spent := max(0, p.UpdatedAt.Sub(p.StartedAt)-p.lost)
	return time.Duration(float64(spent) * max(1, p.slowdown) * float64(p.Total-p.Done) / float64(p.Done)), true
}

// Operations holds the running and recent operations, in memory only.
type Operations struct {
	Now func() time.Time
	Log *slog.Logger

	mu     sync.Mutex
	recent []*Progress // oldest first
}

// Progress updates one Operation. It is guarded by of.mu.
type Progress struct {
	Operation
	of         *Operations
	measuredAt time.Time          // of the slowdown
	OnPhase    func(phase string) // called at the start of each phase; may be nil
}

// Begin adds an operation and may drop the oldest finished one.
func (o *Operations) Begin(kind, object string) *Progress {
	now := o.Now()
	op := &Progress{of: o, measuredAt: now, Operation: Operation{Operation: kind, Object: object, Phase: "starting", StartedAt: now,
		UpdatedAt: now}}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.recent) >= keptOperations {
		if i := slices.IndexFunc(o.recent, func(p *Progress) bool { return p.Finished }); i >= 0 {
			o.recent = slices.Delete(o.recent, i, i+1)
		}
	}
	o.recent = append(o.recent, op)
	return op
}

// Enter begins a phase without a count.
func (op *Progress) Enter(phase string) { op.Step(phase, 0, 0, "", "") }

// SetMessage says what the operation is doing or waiting for.
func (op *Progress) SetMessage(message string) {
	op.of.mu.Lock()
	defer op.of.mu.Unlock()
	op.Message = message
	op.UpdatedAt = op.of.Now()
}

// minReportedSlowdown is above what a build's own processes cause.
const minReportedSlowdown = 3

// SetSlowdown reports how many times longer the work since the last call took, because it had to wait for a CPU.
func (op *Progress) SetSlowdown(factor float64) {
	op.of.mu.Lock()
	defer op.of.mu.Unlock()
	now := op.of.Now()
	op.lost += time.Duration(float64(now.Sub(op.measuredAt)) * (1 - 1/factor))
	op.slowdown = factor
	op.measuredAt = now
	op.UpdatedAt = now
}

// Step reports the work done in a phase.
func (op *Progress) Step(phase string, done, total int64, unit, message string) {
	op.of.mu.Lock()
	now := op.of.Now()
	entered := op.Phase != phase
	if entered {
		op.of.Log.Debug("operation entered a new phase", "operation", op.Operation.Operation, "object", op.Object,
			"phase", phase, "elapsed", now.Sub(op.StartedAt))
	}
	op.Phase = phase
	op.Done = done
	op.Total = max(done, total)
	op.Unit = unit
	op.Message = message
	op.UpdatedAt = now
	op.of.mu.Unlock()
	if entered && op.OnPhase != nil {
		op.OnPhase(phase)
	}
}

// End finishes the operation.
func (op *Progress) End(err error) {
	op.of.mu.Lock()
	defer op.of.mu.Unlock()
	op.Finished = true
	op.UpdatedAt = op.of.Now()
	if err != nil {
		op.Phase = "failed"
		op.Message = restore.Explain(err).Error()
	} else {
		op.Phase = "done"
		op.Message = ""
		op.Done = op.Total
	}
}

// List returns running and recent operations, the oldest first.
func (o *Operations) List() []Operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make([]Operation, len(o.recent))
	for i, op := range o.recent {
		out[i] = op.Operation
		if op.slowdown >= minReportedSlowdown {
			out[i].Message = strings.TrimSpace(op.Message + " (waiting for a CPU; see instances.nice)")
		}
	}
	return out
}
