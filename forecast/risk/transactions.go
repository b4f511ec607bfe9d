package risk

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
	"foreshadow/sql/sqlerr"
)

// place is a statement's transaction context: the transaction's number, whether it can contain other statements, and
// whether it ends here.
type place struct {
	group        int
	inside, last bool
	givesUp      float64 // lock_timeout in seconds; 0 means none
}

// places returns the context of each statement. Statements between BEGIN and COMMIT form one transaction. A script
// without BEGIN is a single transaction, as if it were sent as one string. The exceptions are scripts for psql and
// scripts with a statement that cannot run in a transaction block, which must be sent one statement at a time.
func (s *Script) places() []place {
	out := make([]place, len(s.statements))
	separates := func(st *statement) bool {
		return begins(st.node) || lexer.RunsAlone(st.text) || lexer.CommitsInside(st.text)
	}
	apart := s.psql || slices.ContainsFunc(s.statements, separates)
	working := where(s.statements, func(st *statement) bool {
		return st.node.GetVariableSetStmt() == nil && st.node.GetVariableShowStmt() == nil && !online.IsSessionSetup(st.text)
	})
	group, inside := 0, !apart && len(working) > 1
	if inside {
		group = 1
	}

	whole, timeout, outer := inside, 0.0, 0.0 // outer is the value that SET LOCAL overrides
	for i, st := range s.statements {
		if set := st.node.GetVariableSetStmt(); !set.GetIsLocal() {
			timeout = LockTimeoutAfter(set, timeout)
			outer = LockTimeoutAfter(set, outer)
		} else if inside {
			timeout = LockTimeoutAfter(set, timeout)
		}

		if t := st.node.GetTransactionStmt(); t != nil {
			if begins(st.node) && !inside {
				inside = true
				group++
			}
			out[i] = place{group: group, inside: inside && !whole}
			if ends(t) {
				inside, timeout = false, outer
			}
			continue
		}
		if !inside {
			group++
		}
		out[i] = place{group: group, inside: inside, last: !inside || i == len(s.statements)-1, givesUp: timeout}
	}
	return out
}

// LockTimeoutAfter returns lock_timeout in seconds after a statement, given its previous value.
func LockTimeoutAfter(set *pg.VariableSetStmt, was float64) float64 {
	if set == nil || set.Name != "lock_timeout" && set.Kind != pg.VariableSetKind_VAR_RESET_ALL {
		return was
	}
	if len(set.Args) == 0 {
		return 0
	}
	value := set.Args[0].GetAConst()
	number := strings.TrimLeft(value.GetSval().GetSval(), " ")
	unit := strings.TrimLeft(number, "0123456789.")
	n, err := strconv.ParseFloat(number[:len(number)-len(unit)], 64)
	if err != nil {
		n = float64(value.GetIval().GetIval())
	}
	seconds, known := map[string]float64{"us": 1e-6, "": 1e-3, "ms": 1e-3, "s": 1, "min": 60, "h": 3600,
		"d": 86400}[strings.TrimSpace(unit)]
	if !known {
		return was
	}
	return n * seconds
}

func begins(n *pg.Node) bool {
	k := n.GetTransactionStmt().GetKind()
	return k == pg.TransactionStmtKind_TRANS_STMT_BEGIN || k == pg.TransactionStmtKind_TRANS_STMT_START
}

func ends(t *pg.TransactionStmt) bool {
	return t.Kind == pg.TransactionStmtKind_TRANS_STMT_COMMIT ||
		t.Kind == pg.TransactionStmtKind_TRANS_STMT_ROLLBACK || t.Kind == pg.TransactionStmtKind_TRANS_STMT_PREPARE
}

func savepoint(t *pg.TransactionStmt) bool {
	return t.Kind == pg.TransactionStmtKind_TRANS_STMT_SAVEPOINT ||
		t.Kind == pg.TransactionStmtKind_TRANS_STMT_RELEASE || t.Kind == pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO
}

// enter begins a statement's transaction, or runs the script's own transaction command.
func (r *rehearsal) enter(ctx context.Context, st *statement, at place) error {
	t := st.node.GetTransactionStmt()
	switch {
	case r.inBlock && (t == nil || begins(st.node)):
	case t == nil:
		r.inBlock = true
		return r.db.Exec(ctx, "BEGIN")
	case begins(st.node):
		r.inBlock = true
		return r.db.Exec(ctx, st.text)
	case t.Kind == pg.TransactionStmtKind_TRANS_STMT_ROLLBACK && r.inBlock:
		return r.end(ctx, "ROLLBACK")
	case ends(t) && r.inBlock:
		return r.end(ctx, "COMMIT")
	case savepoint(t):
		e := sqlerr.New("25P01", "a savepoint needs a transaction block: BEGIN")
		if at.inside {
			err := r.db.Exec(ctx, st.text)
			if err == nil && t.Kind == pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO {
				err = r.inspect(ctx, nil)
			}
			var refused bool
			if e, refused = errors.AsType[*sqlerr.Error](err); !refused {
				return err
			}
		}
		r.steps = append(r.steps, Step{Text: st.text, Command: "SAVEPOINT", Group: at.group, Fails: errorText(e), Code: e.Code})
	}
	return nil
}

// end ends the transaction. An error from a deferred check is attributed to the last statement.
func (r *rehearsal) end(ctx context.Context, how string) error {
	r.inBlock = false
	err := r.db.Exec(ctx, how)
	if err == nil && how == "COMMIT" && len(r.steps) > 0 {
		r.markReplaced(r.steps[len(r.steps)-1].Group)
	}
	if err == nil && how == "COMMIT" && r.flush(ctx) {
		r.now = r.now.committed()
		return nil
	}
	if e, refused := errors.AsType[*sqlerr.Error](err); refused && len(r.steps) > 0 {
		if last := &r.steps[len(r.steps)-1]; last.Fails == "" {
			last.Fails, last.Code = "at COMMIT: "+errorText(e), e.Code
		}
	} else if err != nil {
		return err
	}
	r.flush(ctx)
	return r.inspect(ctx, nil)
}

// flush resets the session's pending row counters, which PostgreSQL otherwise flushes at unpredictable times. It fails
// before PostgreSQL 15.
func (r *rehearsal) flush(ctx context.Context) bool {
	_, err := r.db.Query(ctx, "SELECT pg_catalog.pg_stat_force_next_flush()")
	return err == nil
}

// Part is one statement of a script as it is sent to a server.
type Part struct {
	Text string
	End  int    // the byte offset of its end in the script
	Data string // the rows that follow COPY ... FROM STDIN
	// Control is set for transaction and savepoint commands.
	Control bool
	// Alone is set if the statement cannot run in a transaction block, such as CREATE INDEX CONCURRENTLY.
	Alone bool
	// Code is set for DO and CALL, which may end transactions.
	Code bool
	// NeedsBlock is set for LOCK, which fails outside a transaction block.
	NeedsBlock bool
	// RollsBack is set for ROLLBACK, but not for ROLLBACK TO SAVEPOINT.
	RollsBack bool
}

// Parts returns the script's statements in order, for execution.
func (s *Script) Parts() []Part {
	return collect(s.statements, func(st *statement) Part {
		control := st.node.GetTransactionStmt()
		return Part{Text: st.text, End: st.end, Data: st.data, Control: control != nil, Alone: lexer.RunsAlone(st.text),
			Code: isCode(st.node), NeedsBlock: st.node.GetLockStmt() != nil,
			RollsBack: control.GetKind() == pg.TransactionStmtKind_TRANS_STMT_ROLLBACK}
	})
}

// isCode reports whether a statement runs procedural code that may end transactions.
func isCode(n *pg.Node) bool { return n.GetDoStmt() != nil || n.GetCallStmt() != nil }
