package engine

import (
	"cmp"
	"context"
	"io"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// rowSender sends a row to the client. The last non-nil notice follows the rows if the statement succeeds.
type rowSender func(row []any, notice *sqlerr.Error) error

// streamRows runs produce in a goroutine and streams its rows. Closing the rows cancels it.
func streamRows(
	ctx context.Context, mirror *backend, tag string, fields []result.Field,
	produce func(context.Context, rowSender) error,
) outcome {
	ctx, cancel := context.WithCancel(ctx)
	r := &streamedRows{tag: tag, fields: fields, mirror: mirror, cancel: cancel, next: make(chan []any)}
	go func() {
		defer close(r.next)
		r.err = produce(ctx, func(row []any, notice *sqlerr.Error) error {
			select {
			case r.next <- row:
				r.notice = cmp.Or(notice, r.notice)
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}()
	return outcome{stream: r}
}

// streamedRows are the rows of streamRows. err and notice may be read only after next is closed.
type streamedRows struct {
	tag    string
	fields []result.Field
	mirror *backend
	cancel context.CancelFunc
	next   chan []any
	err    error
	notice *sqlerr.Error
}

func (r *streamedRows) Fields() []result.Field { return r.fields }
func (r *streamedRows) Tag() string            { return r.tag }
func (r *streamedRows) Live() bool             { return true }

func (r *streamedRows) Next(context.Context) (*result.Batch, error) {
	if row, ok := <-r.next; ok {
		return newMemoryRows(r.fields, outcome{rows: [][]any{row}}).batch, nil
	}
	return nil, cmp.Or(r.finish(), io.EOF)
}

// finish queues the notice after the last row, and returns the statement's error.
func (r *streamedRows) finish() error {
	if r.err == nil && r.notice != nil {
		r.mirror.notice(r.notice)
		r.notice = nil
	}
	return r.err
}

func (r *streamedRows) Close() error {
	r.cancel()
	for range r.next {
	}
	return nil
}
