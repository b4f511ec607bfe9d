// Package sqlerr builds user-facing errors with PostgreSQL's fields: SQLSTATE, message, detail, hint and position. Only
// pgwire converts them to protocol messages. Their texts must not contain passwords, statement parameters or the
// connection string of the primary.
package sqlerr

import (
	"context"
	"errors"
	"fmt"
)

// The SQLSTATEs that Foreshadow raises. Errors from the mirror keep PostgreSQL's code.
const (
	Success                 = "00000"
	Progress                = "00F01" // not PostgreSQL's: a notice that says what a running statement waits for
	FeatureNotSupported     = "0A000"
	ActiveTransaction       = "25001"
	ReadOnlyTransaction     = "25006"
	InFailedTransaction     = "25P02"
	InvalidStatementName    = "26000"
	InvalidAuthorization    = "28000"
	InvalidPassword         = "28P01"
	InvalidCatalogName      = "3D000"
	InvalidCursorName       = "34000"
	SyntaxError             = "42601"
	WindowingError          = "42P20"
	InsufficientPrivilege   = "42501"
	UndefinedTable          = "42P01"
	UndefinedColumn         = "42703"
	DuplicateColumn         = "42701"
	InvalidColumnReference  = "42P10"
	UndefinedObject         = "42704"
	UndefinedFunction       = "42883"
	GroupingError           = "42803"
	DatatypeMismatch        = "42804"
	DuplicateObject         = "42710"
	WrongObjectType         = "42809"
	InvalidName             = "42602"
	InvalidParameterValue   = "22023"
	InvalidText             = "22P02"
	InvalidEncoding         = "22021"
	DivisionByZero          = "22012"
	NumericOutOfRange       = "22003"
	InvalidDatetime         = "22007"
	DiskFull                = "53100"
	OutOfMemory             = "53200"
	TooManyConnections      = "53300"
	ConfigurationLimit      = "53400"
	ObjectNotInState        = "55000"
	ObjectInUse             = "55006"
	LockNotAvailable        = "55P03"
	QueryCanceled           = "57014"
	AdminShutdown           = "57P01"
	CannotConnectNow        = "57P03"
	ProtocolViolation       = "08P01"
	UnableToConnect         = "08001"
	ConnectionFailure       = "08006"
	TransactionUnknown      = "08007"
	SnapshotTooOld          = "72000"
	Internal                = "XX000"
	DataCorrupted           = "XX001"
	ProgramLimitExceeded    = "54000"
	StatementTooComplex     = "54001"
	InvalidTransactionTerm  = "2D000"
	NotNullViolation        = "23502"
	ForeignKeyViolation     = "23503"
	UniqueViolation         = "23505"
	CheckViolation          = "23514"
	ExclusionViolation      = "23P01"
	InvalidSchemaName       = "3F000"
	SerializationFailure    = "40001"
	DeadlockDetected        = "40P01"
	UndefinedParameter      = "42P02"
	AmbiguousParameter      = "42P08"
	InvalidObjectDefinition = "42P17"
	IndeterminateDatatype   = "42P18"
	AmbiguousFunction       = "42725"
	CannotCoerce            = "42846"
	UndefinedFile           = "58P01"
)

// Error is a protocol error, warning or notice. Position is a 1-based character position in the statement; 0 means
// none.
type Error struct {
	Severity   string // ERROR unless set; FATAL, WARNING, NOTICE, INFO
	Code       string
	Message    string
	Detail     string
	Hint       string
	Position   int
	Where      string
	Schema     string
	Table      string
	Column     string
	DataType   string
	Constraint string
	Routine    string // PostgreSQL's source function, by which drivers recognize some errors
}

// New returns an error. The message follows PostgreSQL's style: lower case, no final period.
func New(code, format string, args ...any) *Error {
	return &Error{Severity: "ERROR", Code: code, Message: fmt.Sprintf(format, args...)}
}

// Notice returns a notice, which does not end the statement.
func Notice(format string, args ...any) *Error {
	return &Error{Severity: "NOTICE", Code: Success, Message: fmt.Sprintf(format, args...)}
}

// Error returns the message and its SQLSTATE.
func (e *Error) Error() string { return e.Message + " (SQLSTATE " + e.Code + ")" }

// WithHint returns a copy that tells the user what to do.
func (e *Error) WithHint(format string, args ...any) *Error {
	c := *e
	c.Hint = fmt.Sprintf(format, args...)
	return &c
}

// WithDetail returns a copy with a detail line.
func (e *Error) WithDetail(format string, args ...any) *Error {
	c := *e
	c.Detail = fmt.Sprintf(format, args...)
	return &c
}

// WithRoutine returns a copy with Routine set.
func (e *Error) WithRoutine(name string) *Error {
	c := *e
	c.Routine = name
	return &c
}

// At returns a copy that points at a character of the statement, counted from 1.
func (e *Error) At(position int) *Error {
	c := *e
	c.Position = position
	return &c
}

// From converts any error to an *Error. Cancellation becomes 57014. Other errors become internal errors with the same
// text.
func From(err error) *Error {
	if err == nil {
		return nil
	}
	var e *Error
	switch {
	case errors.As(err, &e):
		return e
	case errors.Is(err, context.DeadlineExceeded):
		return New(QueryCanceled, "canceling statement due to statement timeout")
	case errors.Is(err, context.Canceled):
		return New(QueryCanceled, "canceling statement due to user request")
	}
	return New(Internal, "%s", err.Error())
}

// Code returns the SQLSTATE of From(err), or "" for nil.
func Code(err error) string {
	if e := From(err); e != nil {
		return e.Code
	}
	return ""
}
