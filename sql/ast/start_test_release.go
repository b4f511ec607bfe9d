package ast

import "time"

// StartTest is START TEST RELEASE ['script'] ON instance [WITH (...)]. It begins a release test in which the client runs
// commands: a migration tool unless there is a script, and a check of the application if the parameters ask for one.
type StartTest struct {
	Script string
	Name   string
	Params Params
}

// ContinueTest is CONTINUE TEST RELEASE [EXIT ...]. It asks which command the client must run next.
type ContinueTest struct {
	Exit *Exit // nil if the client has not run a command yet
}

// FinishTest is FINISH TEST RELEASE with an Exit.
type FinishTest struct{ Exit }

// Exit is the clause EXIT status [WAITED (ago length, ...)], which describes the end of the client's command.
type Exit struct {
	Status int // as a shell reports it
	Waits  []CPUWait
}

// The commands that a release test can ask its client to run, in this order.
const (
	MigrationCommand = "migration"
	CheckAfter       = "check after the migration"
	RollbackCommand  = "rollback"
	CheckBefore      = "check before the migration"
)

// SignalStatus is what a shell adds to the number of the signal that ended a command.
const SignalStatus = 128

// CPUWait is a period in which the command waited for a CPU. Its end is relative to the statement, because the clocks of
// client and agent may differ.
type CPUWait struct{ Ago, Length time.Duration }

func (StartTest) statement()    {}
func (ContinueTest) statement() {}
func (FinishTest) statement()   {}
