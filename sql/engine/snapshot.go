package engine

import (
	"context"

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
			return streamRows(ctx, s.mirror, tag, proofFields, func(ctx context.Context, send rowSender) error {
				return s.e.o.Evidence.Prove(ctx, s.login, s.source.Name, rt.readable, st, func(p Proof) error {
					return send([]any{orNull(p.Relation), p.State, p.Rows, orNull(p.Detail)}, p.Notice)
				})
			}), nil
		}}
}
