package engine

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// running is the context of an executing statement, with cancellation and statement_timeout.
type running struct {
	context.Context
	end     context.CancelCauseFunc
	timeout time.Duration // 0 means none
	timer   *time.Timer   // nil while the client is not reading
}

func begin(ctx context.Context) *running {
	r := &running{}
	r.Context, r.end = context.WithCancelCause(context.WithoutCancel(ctx))
	return r
}

// cancelWith cancels the statement if ctx ends before done is called. A later cancellation belongs to another statement.
func (r *running) cancelWith(ctx context.Context) (done func() bool) {
	return context.AfterFunc(ctx, func() { r.end(context.Cause(ctx)) })
}

// startTimeout starts the timeout unless it is already running.
func (r *running) startTimeout() {
	if r.timeout > 0 && r.timer == nil {
		r.timer = time.AfterFunc(r.timeout, func() { r.end(context.DeadlineExceeded) })
	}
}

// Pause stops the timeout while the client is not reading.
func (r *running) Pause() {
	if r.timer != nil {
		r.timer.Stop()
		r.timer = nil
	}
}

func (r *running) stop() {
	r.Pause()
	r.end(nil)
}

// withCause converts an error, replacing a cancellation with its cause if that was a timeout or an idle client.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, context.DeadlineExceeded) || errors.Is(cause, errIdleResult) {
		return sqlerr.From(cause)
	}
	return sqlerr.From(err)
}

// idleResultTimeout is how long a client may leave a result partly read. Its snapshot keeps DuckDB from discarding old
// row versions for the whole agent.
const idleResultTimeout = 10 * time.Minute

var errIdleResult = sqlerr.New(sqlerr.SnapshotTooOld, "the unread rows of this query were discarded").
	WithDetail("The client did not ask for them within %d minutes.", int(idleResultTimeout.Minutes())).
	WithHint("Run the query again, and read it to its end.")

// shadowRows are the rows of a statement, which runs until they are closed.
type shadowRows struct {
	result.Rows
	*running
	s     *querySession
	ascii []bool // columns that must be ASCII; nil means none

	idleTimeout time.Duration // idle timeout for a partly read result
	reading     sync.Mutex    // held while reading or discarding rows
	idleTimer   *time.Timer   // nil while the client reads
}

// Pause replaces the statement timeout with the idle timeout.
func (r *shadowRows) Pause() {
	r.reading.Lock()
	defer r.reading.Unlock()
	r.running.Pause()
	r.stopIdleTimer()
	r.idleTimer = time.AfterFunc(r.idleTimeout, r.leave)
}

func (r *shadowRows) stopIdleTimer() {
	if r.idleTimer != nil {
		r.idleTimer.Stop()
		r.idleTimer = nil
	}
}

// leave discards the unread rows, except for the current batch.
func (r *shadowRows) leave() {
	r.reading.Lock()
	defer r.reading.Unlock()
	if r.idleTimer == nil || r.Err() != nil {
		return
	}
	if ended, err := result.ReleaseSnapshot(r.Rows); !ended || err != nil {
		r.end(errIdleResult)
	}
}

func (r *shadowRows) Next(ctx context.Context) (*result.Batch, error) {
	r.reading.Lock()
	defer r.reading.Unlock()
	r.stopIdleTimer()
	defer r.cancelWith(ctx)()
	r.startTimeout()
	leave, err := r.s.e.running.acquire(r.running, r.s.login.Name) // fails if the statement has ended
	if err != nil {
		return nil, withoutPosition(withCause(r.running, err))
	}
	defer leave()
	b, err := r.Rows.Next(ctx)
	if err == nil {
		err = r.Err()
	}
	if err == nil && r.ascii != nil {
		err = checkASCII(b, r.ascii)
	}
	if err == nil || errors.Is(err, io.EOF) {
		return b, err
	}
	return nil, withoutPosition(withCause(r.running, err))
}

func (r *shadowRows) Close() error {
	r.reading.Lock()
	defer r.reading.Unlock()
	r.stopIdleTimer()
	err := r.Rows.Close()
	r.stop()
	return err
}
