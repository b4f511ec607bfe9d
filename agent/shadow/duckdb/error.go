package duckdb

import (
	"errors"
	"slices"
	"strings"
	"syscall"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// Error is an error of DuckDB's. What follows from it depends on its type alone: the message can hold a user's data.
type Error struct {
	Type    ErrorType
	Message string // without the type's name
}

func (e *Error) Error() string { return "duckdb: " + e.Message }

// Unwrap gives the system's error where it has refused DuckDB a file: ENOSPC, EACCES or EMFILE, and EAGAIN for one that
// another process has locked. DuckDB tells it only in the message: of an IO error, of a commit or of a checkpoint.
func (e *Error) Unwrap() error {
	if e.Type != IO && e.Type != Transaction && e.Type != Fatal {
		return nil
	}
	message := strings.ToLower(e.Message)
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EACCES, syscall.EMFILE} {
		if strings.Contains(message, errno.Error()) {
			return errno
		}
	}
	if strings.HasPrefix(message, "could not set lock") {
		return syscall.EAGAIN
	}
	return nil
}

// ErrorType is DuckDB's type of an error.
type ErrorType = duck.ErrorType

// The types that are told apart here.
const (
	Fatal          = duck.ErrorTypeFatal
	Interrupted    = duck.ErrorTypeInterrupt
	OutOfMemory    = duck.ErrorTypeOutOfMemory
	Transaction    = duck.ErrorTypeTransaction
	IO             = duck.ErrorTypeErrorIO
	Permission     = duck.ErrorTypePermission
	OutOfRange     = duck.ErrorTypeOutOfRange
	Conversion     = duck.ErrorTypeConversion
	InvalidInput   = duck.ErrorTypeInvalidInput
	Binder         = duck.ErrorTypeBinder
	Catalog        = duck.ErrorTypeCatalog
	InvalidType    = duck.ErrorTypeInvalidType
	MismatchType   = duck.ErrorTypeMismatchType
	Parser         = duck.ErrorTypeParser
	Syntax         = duck.ErrorTypeSyntax
	NotImplemented = duck.ErrorTypeNotImplemented
	Internal       = duck.ErrorTypeInternal
	Unknown        = duck.ErrorTypeInvalid // such as an exception of the C++ library
)

// typeNames are the words with which a message of each type begins.
var typeNames = map[string]ErrorType{
	"FATAL Error": Fatal, "INTERRUPT Error": Interrupted, "Out of Memory Error": OutOfMemory,
	"TransactionContext Error": Transaction, "IO Error": IO, "Permission Error": Permission,
	"Out of Range Error": OutOfRange, "Conversion Error": Conversion, "Invalid Input Error": InvalidInput,
	"Binder Error": Binder, "Catalog Error": Catalog, "Invalid type Error": InvalidType,
	"Mismatch Type Error": MismatchType, "Parser Error": Parser, "Syntax Error": Syntax,
	"Not implemented Error": NotImplemented, "INTERNAL Error": Internal,
}

// newError makes an error of DuckDB's message. The interface for C gives the type itself only for results; of a
// statement that fails before it has one, typ is ErrorTypeInvalid and the name at the message's beginning decides.
func newError(typ ErrorType, message string) *Error {
	name, rest, _ := strings.Cut(message, ": ")
	named, ok := typeNames[name]
	if !ok {
		rest = message
	}
	if typ == duck.ErrorTypeInvalid {
		typ = named
	}
	return &Error{Type: typ, Message: rest}
}

// Is says whether an error is one of DuckDB's of some types.
func Is(err error, types ...ErrorType) bool {
	var e *Error
	return errors.As(err, &e) && slices.Contains(types, e.Type)
}
