package engine

import (
	"context"
	"errors"
	"io"

	"foreshadow/sql/ast"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Proof is the result for one table or, without a Relation, the total. Notice is sent at the end.
type Proof struct {
	Relation, State string
	Rows            int64
	Detail          string
	Notice          *sqlerr.Error
}

// Evidence verifies snapshots and exports evidence for outside auditors.
type Evidence interface {
	// Prove executes VERIFY SNAPSHOT, EXPORT SNAPSHOT or EXPORT AUDIT. readable lists the tables that the login may
	// read (nil means all). each is called after every table.
	Prove(
		ctx context.Context, login Login, source string, readable []uint32, st ast.Statement, each func(Proof) error,
	) error
}

func createSnapshot(st ast.CreateSnapshot) handler {
	return governed("CREATE SNAPSHOT", st, "", func(ctx context.Context, s *proposer, in *Intent) (bool, error) {
		return false, s.evaluateSnapshot(ctx, st, in)
	})
}

// evaluateSnapshot resolves the time and tables. Account members may name any table, since they may export it once both
// accounts have approved.
func (s *proposer) evaluateSnapshot(ctx context.Context, st ast.CreateSnapshot, in *Intent) (err error) {
	if len(st.Tables) > 0 {
		rt, err := rightsOf(ctx, s.mirror)
		if err != nil {
			return err
		}
		if s.login.Account != "" {
			rt.readable = nil
		}
		if in.Tables, err = capturedTables(ctx, s.mirror, st.Tables, rt.readable); err != nil {
			return err
		}
	}
	in.AsOf, err = s.times.requested(ctx, st.AsOf)
	return err
}

var proofFields = []result.Field{
	column("relation", types.Text, -1), column("state", types.Text, -1), column("rows", types.Int8, 8),
	column("detail", types.Text, -1),
}

// prove returns the handler of a statement that streams its results. Closing the rows cancels the work.
func prove(tag string, st ast.Statement) handler {
	return handler{fields: proofFields, outsideBlock: true, governance: true, timeout: sessionTimeout,
		run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
			if s.e.o.Evidence == nil {
				return outcome{}, sqlerr.New(sqlerr.ObjectNotInState, "this agent keeps no snapshots")
			}
			rt, err := rightsOf(ctx, s.mirror)
			if err != nil {
				return outcome{}, err
			}
			ctx, cancel := context.WithCancel(ctx)
			r := &proofRows{tag: tag, mirror: s.mirror, cancel: cancel, next: make(chan Proof)}
			go func() {
				defer close(r.next)
				r.err = s.e.o.Evidence.Prove(ctx, s.login, s.source.Name, rt.readable, st, func(p Proof) error {
					select {
					case r.next <- p:
						return nil
					case <-ctx.Done():
						return ctx.Err()
					}
				})
				if r.err == nil {
					r.err = io.EOF
				}
			}()
			return outcome{stream: r}, nil
		}}
}

// proofRows streams the results of Prove. err is set before next is closed.
type proofRows struct {
	tag    string
	mirror *backend
	cancel context.CancelFunc
	next   chan Proof
	err    error
	notice *sqlerr.Error
}

func (r *proofRows) Fields() []result.Field { return proofFields }
func (r *proofRows) Tag() string            { return r.tag }

func (r *proofRows) Live() bool { return true }

func (r *proofRows) Next(context.Context) (*result.Batch, error) {
	p, ok := <-r.next
	if !ok {
		if errors.Is(r.err, io.EOF) && r.notice != nil {
			r.mirror.notice(r.notice)
			r.notice = nil
		}
		return nil, r.err
	}
	if p.Notice != nil {
		r.notice = p.Notice
	}
	row := []any{orNull(p.Relation), p.State, p.Rows, orNull(p.Detail)}
	return newMemoryRows(proofFields, outcome{rows: [][]any{row}}).batch, nil
}

func (r *proofRows) Close() error {
	r.cancel()
	for range r.next {
	}
	return nil
}
