package restore

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5/pgconn"
)

// quotation matches the quoted part of an error message in any language. The value may itself contain quotes.
var quotation = regexp.MustCompile(`(?s)["„«»].*["“«»]`)

// raised lists the PostgreSQL routines through which procedural languages raise errors with user-defined messages.
var raised = []string{"exec_stmt_raise", "exec_stmt_assert", "croak_cstr", "plperl_call_perl_func", "PLy_elog_impl",
	"PLy_output", "throw_tcl_error"}

// Reason returns an error message that is safe to show to any user. It omits details, quoted values in data exceptions,
// and messages written by user code, because all of these can contain row data.
func Reason(e *pgconn.PgError) string {
	ours := strings.HasPrefix(e.Where, "PL/pgSQL function foreshadow_seed.")
	if !ours && (slices.Contains(raised, e.Routine) || strings.HasPrefix(e.Code, "P0") || strings.HasPrefix(e.Code, "38")) {
		return "a function raised an exception"
	}
	isAboutValue := e.Code == sqlerr.SyntaxError && e.Position == 0 && e.InternalPosition == 0 // as from to_tsquery
	if strings.HasPrefix(e.Code, "22") || isAboutValue {
		return quotation.ReplaceAllString(e.Message, `"..."`)
	}
	return e.Message
}

// Refusal is like Reason, but adds the SQLSTATE.
func Refusal(e *pgconn.PgError) string { return Reason(e) + " (SQLSTATE " + e.Code + ")" }

// Explain converts a PostgreSQL error into one that is safe to show to any user.
func Explain(err error) error {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return err
	}
	out := sqlerr.New(e.Code, "%s", strings.Replace(err.Error(), e.Error(), Reason(e), 1))
	out.Hint, out.Table, out.Column, out.Constraint = e.Hint, e.TableName, e.ColumnName, e.ConstraintName
	return out
}
