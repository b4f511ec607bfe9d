package restore

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5/pgconn"
)

// quotation is what an error quotes, in any language. A value may have quotes itself.
var quotation = regexp.MustCompile(`(?s)["„«»].*["“«»]`)

// raised are the functions of PostgreSQL by which code in other languages raises errors, with words of its own.
var raised = []string{"exec_stmt_raise", "exec_stmt_assert", "croak_cstr", "plperl_call_perl_func", "PLy_elog_impl",
	"PLy_output", "throw_tcl_error"}

// Reason is the message of an error that everybody may read. Details are left out, as they hold values of rows, and so
// does the message of an error about a value, and of one that the code of users words.
func Reason(e *pgconn.PgError) string {
	ours := strings.HasPrefix(e.Where, "PL/pgSQL function foreshadow_seed.")
	if !ours && (slices.Contains(raised, e.Routine) || strings.HasPrefix(e.Code, "P0") || strings.HasPrefix(e.Code, "38")) {
		return "a function raised an exception"
	}
	if strings.HasPrefix(e.Code, "22") {
		return quotation.ReplaceAllString(e.Message, `"..."`)
	}
	return e.Message
}

// Explain turns an error that comes from PostgreSQL into one that everybody may read.
func Explain(err error) error {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return err
	}
	out := sqlerr.New(e.Code, "%s", strings.Replace(err.Error(), e.Error(), Reason(e), 1))
	out.Hint, out.Table, out.Column, out.Constraint = e.Hint, e.TableName, e.ColumnName, e.ConstraintName
	return out
}
