package judge

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/sqlerr"
)

// Input names a measurement on which checks depend. It completes the sentence "could not ...".
type Input string

// Inputs, in the order in which a test measures them.
const (
	InstanceInput      Input = "compare the instance with the primary"
	LoadBeforeInput    Input = "call the statements before the change"
	ChangeInput        Input = "apply and observe the change"
	StopsInput         Input = "examine the states between the transactions"
	PrivilegesInput    Input = "compare the privileges"
	ContentionInput    Input = "compare the locks with the primary's transactions"
	RowsInput          Input = "compare the rows"
	LoadAfterInput     Input = "call the statements after the change"
	BehaviorInput      Input = "compare the results and the writes of the statements"
	RoutinesInput      Input = "check the functions"
	OwnRowsInput       Input = "write the tables' own rows"
	ConstraintsInput   Input = "check the constraints on the captured rows"
	NewStatementsInput Input = "measure the new statements"
	ApplicationInput   Input = "run the application's check"
	RollbackInput      Input = "test the rollback"
)

// Inputs lists all inputs.
var Inputs = []Input{InstanceInput, LoadBeforeInput, ChangeInput, StopsInput, PrivilegesInput, ContentionInput, RowsInput,
	LoadAfterInput, BehaviorInput, RoutinesInput, OwnRowsInput, ConstraintsInput, NewStatementsInput, ApplicationInput, RollbackInput}

// Measured holds the result of each measurement that a test has attempted. No check can hold without its inputs.
type Measured map[Input]error

// needs reports whether a kind of test has an input at all.
func (k Kind) needs(input Input) bool {
	switch input {
	case InstanceInput, NewStatementsInput:
		return true
	case LoadBeforeInput, ChangeInput, LoadAfterInput:
		return k != QueriesOnly
	default:
		return k.IsMigration()
	}
}

// obstacle is the kind of error that has kept a check from being made.
type obstacle int

const (
	failedByError obstacle = iota + 1
	failedByTimeout
	failedByPrivilege
)

func obstacleOf(err error) obstacle {
	code := sqlerr.Code(err)
	if refused, isRefused := errors.AsType[*pgconn.PgError](err); isRefused {
		code = refused.Code
	}

	switch {
	case code == sqlerr.InsufficientPrivilege:
		return failedByPrivilege
	case code == sqlerr.QueryCanceled, code == sqlerr.LockNotAvailable, errors.Is(err, context.DeadlineExceeded):
		return failedByTimeout
	}
	return failedByError
}

var remedies = map[obstacle]string{
	failedByError:     "Run the test again. If the error remains, see the agent's log.",
	failedByTimeout:   actionIdleHost,
	failedByPrivilege: actionPrivilege,
}

// describeError formats an error without row values.
func describeError(err error) string {
	if refused, isRefused := errors.AsType[*pgconn.PgError](err); isRefused {
		return Refusal(refused)
	}
	return err.Error()
}
