package state

import "fmt"

// SQLSTATEs of refusals. They duplicate those of package sqlerr, which this package must not import.
const (
	codeNotSetUp     = "57P03" // cannot_connect_now
	codeNotInState   = "55000" // object_not_in_prerequisite_state
	codePrivilege    = "42501" // insufficient_privilege
	codeUndefined    = "42704" // undefined_object
	codeDuplicate    = "42710" // duplicate_object
	codeInvalid      = "22023" // invalid_parameter_value
	codeLimit        = "53400" // configuration_limit_exceeded
	codeProgramLimit = "54000" // program_limit_exceeded
	codeInvalidName  = "42602" // invalid_name
)

// Refusal is the result of a rejected command, which leaves the state unchanged.
type Refusal struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

func (r *Refusal) Error() string { return r.Message + " (SQLSTATE " + r.Code + ")" }

func refuse(code, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Message: fmt.Sprintf(format, args...)}
}

func (r *Refusal) hint(format string, args ...any) *Refusal {
	r.Hint = fmt.Sprintf(format, args...)
	return r
}

// Halt is the error that stops a node at an entry it cannot decode or a state it cannot trust. Continuing would make
// replicas diverge.
type Halt struct {
	Index  uint64
	Reason string
}

func (h *Halt) Error() string { return fmt.Sprintf("stop at log index %d: %s", h.Index, h.Reason) }
