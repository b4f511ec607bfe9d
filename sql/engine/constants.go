package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/ast"
	"foreshadow/sql/history"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// fold is the query by which the mirror evaluates settings, times and constants before the shadow runs a statement.
type fold struct {
	name      string // of the prepared query
	constants []rewrite.Constant
}

// settings are the first values of the fold query. The file has one in each line.
var settings = strings.Split(strings.TrimSpace(embedded("settings.sql")), ",\n")

// runValues holds the values that are determined for each execution of a statement.
type runValues struct {
	fold         *fold
	answer       []*string // result of the fold query
	spans        map[ast.Period]span
	rights       rights
	failed       error // error of a possibly unreached constant; fold then has no constants
	namesChanged bool  // names may resolve differently than at prepare time; later fields are unset

	received history.LSN // stored LSN before the sources were resolved
	current  []uint32    // source tables that are read at the current time
}

// zone returns the session's time zone. A whole-hour fixed offset gets a name that DuckDB interprets like PostgreSQL.
func (k *runValues) zone() string {
	name := text(k.answer[1])
	if east, ok := encode.FixedZone(name); ok && east%3600 == 0 {
		return fmt.Sprintf("Etc/GMT%+d", -east/3600)
	}
	return name
}

// timeout returns statement_timeout; 0 means none.
func (k *runValues) timeout() time.Duration {
	ms, _ := strconv.ParseInt(text(k.answer[3]), 10, 32)
	return time.Duration(ms) * time.Millisecond
}

// defaultFormats reports whether floats and bytea use the default output formats, the only ones that the encoder
// supports.
func (k *runValues) defaultFormats() bool { return isTrue(k.answer[4]) }

// primaryFormats reports whether the session formats every value as the primary sent it.
func (k *runValues) primaryFormats() bool {
	return isTrue(k.answer[2]) && k.defaultFormats() && isTrue(k.answer[5]) && isUTC(text(k.answer[1]))
}

// defaultMoney reports whether the session formats money as lc_monetary = C does.
// POSIX and en_US do so too. Under other locales, a query on money runs in the private server, with its limit on rows.
func (k *runValues) defaultMoney() bool { return isTrue(k.answer[7]) }

// compute prepares the fold query.
func (st *shadowStatement) compute(ctx context.Context, constants []rewrite.Constant) (fold, error) {
	times, err := timeItems(st.periods)
	if err != nil {
		return fold{}, err
	}
	st.computed = len(times)
	if len(times)+len(constants) == 0 {
		if st.s.settings == "" {
			st.s.settings = st.s.mirror.PrepareLazily(listOf(settings), nil)
		}
		return fold{name: st.s.settings}, nil
	}
	items := slices.Concat(settings, times, collect(constants, rewrite.Constant.Text))
	return fold{st.s.mirror.PrepareLazily(listOf(items), st.params), constants}, nil
}

// listOf returns the items as rows, because a statement can have 65,535 parameters but only 1,664 columns.
func listOf(items []string) string {
	return "SELECT pg_catalog.unnest(ARRAY[" + strings.Join(items, ", ") + "])"
}

// evaluate checks privileges, evaluates the fold query and resolves its times. If that fails, ask retries without the
// constants. If the retry, which includes planning, succeeds, the failing constant may never be reached (no rows, or an
// untaken CASE branch), so PostgreSQL runs the statement over copied rows.
func (st *shadowStatement) evaluate(ctx context.Context, f *fold, params []session.Param) (*runValues, error) {
	k := &runValues{fold: f}
	var err error
	if k.answer, err = st.attempt(ctx, f, params); errors.As(err, new(constantError)) {
		k.failed = constantError{withoutPosition(err)}
		if st.bare == nil {
			bare, err := st.compute(ctx, nil)
			if err != nil {
				return nil, err
			}
			st.bare = &bare
		}
		k.fold = st.bare
		k.answer, err = st.checkAndCompute(ctx, st.bare.name, params)
	}
	if err != nil {
		return nil, withoutPosition(err)
	}

	if len(k.answer) < len(settings)+st.computed {
		return nil, sqlerr.New(sqlerr.Internal, "the private PostgreSQL server did not compute the constants")
	}
	if k.namesChanged = text(k.answer[6]) != st.names; k.namesChanged {
		return k, nil
	}
	if err := st.checkPolicies(ctx, params); err != nil {
		return nil, err
	}

	times := st.s.times
	if k.spans, err = times.spansOf(ctx, st.periods, k.answer[len(settings):len(settings)+st.computed]); err != nil {
		return nil, err
	}
	at, err := times.asOf(ctx, k.answer[0])
	k.spans[ast.Period{}] = span{To: at}
	return k, err
}

// checkPolicies rejects the statement if row-level security is active for one of its tables. No client code runs
// between the privilege check and this one, so both see the same role.
func (st *shadowStatement) checkPolicies(ctx context.Context, params []session.Param) error {
	if st.secured == "" {
		return nil
	}
	answer, err := st.checkAndCompute(ctx, st.secured, params)
	if err == nil && len(answer) == 1 && isTrue(answer[0]) {
		err = sqlerr.New(sqlerr.InsufficientPrivilege, "a table of this statement has row-level security").
			WithDetail("Foreshadow does not apply its policies.")
	}
	return withoutPosition(err)
}

// constantError is an error in evaluating a constant. It has not aborted the client's transaction.
type constantError struct{ error }

func (e constantError) Unwrap() error { return e.error }

// systemErrorClasses lists the SQLSTATE classes that are not caused by an expression.
var systemErrorClasses = map[string]bool{"08": true, "25": true, "53": true, "57": true, "58": true, "XX": true}

// attempt runs a fold query so that a constant's error does not abort the client's transaction. That is impossible in
// an implicit transaction that has already run statements, because it has no savepoints.
func (st *shadowStatement) attempt(ctx context.Context, f *fold, params []session.Param) ([]*string, error) {
	mirror := st.s.mirror
	block := mirror.TxStatus() == 'T'
	if len(f.constants) == 0 || mirror.begun && !block {
		return st.checkAndCompute(ctx, f.name, params)
	}

	savepoint := func(command string) error {
		if !block {
			return nil
		}
		return mirror.run(ctx, command+" foreshadow_constants")
	}
	if err := savepoint("SAVEPOINT"); err != nil {
		return nil, err
	}

	answer, err := st.checkAndCompute(ctx, f.name, params)
	if err != nil {
		if systemErrorClasses[sqlerr.Code(err)[:2]] {
			return nil, err
		}
		err = constantError{err}
		if err := savepoint("ROLLBACK TO SAVEPOINT"); err != nil {
			return nil, err
		}
	}
	if err := savepoint("RELEASE SAVEPOINT"); err != nil {
		return nil, err
	}
	return answer, err
}

// checkAndCompute checks that the role may run the client's statement, and then runs a prepared one-column query.
func (st *shadowStatement) checkAndCompute(
	ctx context.Context, query string, params []session.Param,
) ([]*string, error) {
	values, formats := split(params)
	rows, err := st.s.mirror.Check(ctx, st.analysis, query, values, formats)
	if err != nil {
		return nil, err
	}
	return firstColumn(ctx, rows)
}
