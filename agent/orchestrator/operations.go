package orchestrator

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"foreshadow/agent/postgres/restore"
)

const keptOperations = 50

type operations struct {
	now func() time.Time
	log *slog.Logger

	mu     sync.Mutex
	recent []*operation // oldest first
}

// operation is guarded by of.mu.
type operation struct {
	Operation
	of      *operations
	entered func(phase string) // called at the start of each phase; may be nil
}

// begin adds an operation and may drop the oldest finished one.
func (o *operations) begin(kind, object string) *operation {
	now := o.now()
	op := &operation{of: o, Operation: Operation{Operation: kind, Object: object, Phase: "starting", StartedAt: now,
		UpdatedAt: now}}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.recent) >= keptOperations {
		if i := slices.IndexFunc(o.recent, func(p *operation) bool { return p.Finished }); i >= 0 {
			o.recent = slices.Delete(o.recent, i, i+1)
		}
	}
	o.recent = append(o.recent, op)
	return op
}

func (op *operation) enter(phase string) { op.step(phase, 0, 0, "", "") }

func (op *operation) setMessage(message string) {
	op.of.mu.Lock()
	defer op.of.mu.Unlock()
	op.Message, op.UpdatedAt = message, op.of.now()
}

func (op *operation) step(phase string, done, total int64, unit, message string) {
	op.of.mu.Lock()
	now, entered := op.of.now(), op.Phase != phase
	if entered {
		op.of.log.Debug("operation entered a new phase", "operation", op.Operation.Operation, "object", op.Object,
			"phase", phase, "elapsed", now.Sub(op.StartedAt))
	}
	op.Phase, op.Done, op.Total, op.Unit, op.Message, op.UpdatedAt = phase, done, max(done, total), unit, message, now
	op.of.mu.Unlock()
	if entered && op.entered != nil {
		op.entered(phase)
	}
}

func (op *operation) end(err error) {
	op.of.mu.Lock()
	defer op.of.mu.Unlock()
	op.Finished, op.UpdatedAt = true, op.of.now()
	if err != nil {
		op.Phase, op.Message = "failed", restore.Explain(err).Error()
	} else {
		op.Phase, op.Message, op.Done = "done", "", op.Total
	}
}

// Operations returns running and recent operations, the oldest first.
func (o *operations) Operations() []Operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := make([]Operation, len(o.recent))
	for i, op := range o.recent {
		out[i] = op.Operation
	}
	return out
}

// Track registers an operation on an instance. Call step to report progress and end to finish it.
func (o *operations) Track(kind, object string) (step func(phase string, done, total int64, unit string),
	end func(error)) {
	op := o.begin(kind, object)
	return func(phase string, done, total int64, unit string) { op.step(phase, done, total, unit, "") }, op.end
}

// ETA estimates the remaining time from the speed so far; ok is false if it is unknown.
func (p Operation) ETA() (left time.Duration, ok bool) {
	if p.Finished || p.Done <= 0 || p.Total < p.Done {
		return 0, false
	}
	spent := p.UpdatedAt.Sub(p.StartedAt)
	return time.Duration(float64(spent) * float64(p.Total-p.Done) / float64(p.Done)), true
}
