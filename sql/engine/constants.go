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
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// fold is what the mirror computes before the shadow runs something: the settings, the times and the constants.
type fold struct {
	name      string // of the prepared query
	constants []rewrite.Constant
}

// settings are the first columns of the fold query.
var settings = []string{
	"nullif(pg_catalog.current_setting('foreshadow.as_of', true), '')",
	"pg_catalog.current_setting('TimeZone')",
	"(pg_catalog.current_setting('DateStyle') LIKE 'ISO%')::text",
	"(extract(epoch FROM pg_catalog.current_setting('statement_timeout')::interval) * 1000)::bigint::text",
	"(pg_catalog.current_setting('extra_float_digits')::int > 0 AND " +
		"pg_catalog.current_setting('bytea_output') = 'hex')::text",
	"(pg_catalog.current_setting('IntervalStyle') = 'postgres')::text",
	"pg_catalog.array_append(pg_catalog.current_schemas(true), current_user)::text",
	"(pg_catalog.current_setting('lc_monetary') ~ '^(C|POSIX|en_US)([.]|$)')::text",
}

// known is what a statement needs to know each time it runs.
type known struct {
	fold   *fold
	answer []*string // of the fold
	spans  map[ast.Period]span
	rights rights
	failed error // a constant's, which the statement may never come to; the fold then has none
	moved  bool  // the statement's names may stand for other tables than when it was prepared; nothing else is known

	received history.LSN // up to where the log was stored before sources were asked for
	current  []uint32    // the tables of those sources that give today's rows
}

// zone is the session's. A fixed offset of whole hours has a name that the shadow's engine reads as PostgreSQL does.
func (k *known) zone() string {
	name := text(k.answer[1])
	if east, ok := encode.FixedZone(name); ok && east%3600 == 0 {
		return fmt.Sprintf("Etc/GMT%+d", -east/3600)
	}
	return name
}

// timeout is the statement_timeout; 0 is none.
func (k *known) timeout() time.Duration {
	ms, _ := strconv.ParseInt(text(k.answer[3]), 10, 32)
	return time.Duration(ms) * time.Millisecond
}

// usual says that floats and bytes are written in the one way that is known here.
func (k *known) usual() bool { return yes(k.answer[4]) }

// plain says that the session shows every value as the primary wrote it.
func (k *known) plain() bool {
	return yes(k.answer[2]) && k.usual() && yes(k.answer[5]) && isUTC(text(k.answer[1]))
}

// dollars says that the session shows money as the primary wrote it, with lc_monetary = C.
func (k *known) dollars() bool { return yes(k.answer[7]) }

// compute prepares the computation of the settings, the times and the constants.
func (st *shadowStatement) compute(ctx context.Context, constants []rewrite.Constant) (fold, error) {
	times, err := timeItems(st.periods)
	if err != nil {
		return fold{}, err
	}
	st.computed = len(times)
	if len(times)+len(constants) == 0 {
		if st.s.settings == "" {
			st.s.settings = st.s.mirror.Later(listOf(settings), nil)
		}
		return fold{name: st.s.settings}, nil
	}
	items := slices.Concat(settings, times)
	for _, c := range constants {
		items = append(items, c.Text())
	}
	return fold{st.s.mirror.Later(listOf(items), st.params), constants}, nil
}

// listOf is a query of one column: a row has room for 1,664 columns, and a statement may have 65,535 parameters.
func listOf(items []string) string {
	return "SELECT pg_catalog.unnest(ARRAY[" + strings.Join(items, ", ") + "])"
}

// ask checks the privileges, has the constants computed, and reads the times among them. Where both cannot be done,
// the privileges are checked again without the constants, and with them what PostgreSQL finds as it plans: a constant
// that fails although that does not is one that the statement may never come to, as no row asks for it or a branch of
// CASE is not taken. PostgreSQL then runs the statement over copied rows.
func (st *shadowStatement) ask(ctx context.Context, f *fold, params []session.Param) (*known, error) {
	k := &known{fold: f}
	var err error
	if k.answer, err = st.attempt(ctx, f, params); errors.As(err, new(constantError)) {
		k.failed = constantError{unplaced(err)}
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
		return nil, unplaced(err)
	}
	if len(k.answer) < len(settings)+st.computed {
		return nil, sqlerr.New(sqlerr.Internal, "the mirror did not compute the constants")
	}
	if k.moved = text(k.answer[6]) != st.names; k.moved {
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

// checkPolicies refuses the statement while row-level security is active for one of its tables. No function of the
// client's runs between the check of its privileges and this question, so both are about the same role.
func (st *shadowStatement) checkPolicies(ctx context.Context, params []session.Param) error {
	if st.secured == "" {
		return nil
	}
	answer, err := st.checkAndCompute(ctx, st.secured, params)
	if err == nil && len(answer) == 1 && yes(answer[0]) {
		err = sqlerr.New(sqlerr.InsufficientPrivilege, "a table of this statement has row-level security").
			WithDetail("Foreshadow does not apply its policies.")
	}
	return unplaced(err)
}

// constantError is the error of a constant, of which the client's transaction knows nothing.
type constantError struct{ error }

func (e constantError) Unwrap() error { return e.error }

// outside are the classes of errors that are not an expression's.
var outside = map[string]bool{"08": true, "25": true, "53": true, "57": true, "58": true, "XX": true}

// attempt runs a fold. A constant's error leaves the client's transaction as it was, but where other statements of
// its implicit transaction have run, since that has no savepoints.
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
		if outside[sqlerr.Code(err)[:2]] {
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

// checkAndCompute runs a prepared query of one column after it has been found that the role may run the client's
// statement.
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

// firstColumn reads rows to their end and gives their first values as text.
func firstColumn(ctx context.Context, rows result.Rows) ([]*string, error) {
	defer rows.Close()
	var out []*string
	for b, err := range result.Batches(ctx, rows) {
		if err != nil {
			return nil, err
		}
		for _, v := range b.Columns[0].Bytes {
			var value *string
			if v != nil {
				text := string(v)
				value = &text
			}
			out = append(out, value)
		}
	}
	return out, nil
}
