package engine

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"foreshadow/sql/ast"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

var verdictFields = []result.Field{
	column("relation", types.Text, -1), column("state", types.Text, -1), column("lsn", types.LSN, 8),
	column("rows", types.Int8, 8), column("chunks", types.Int8, 8), column("differing_rows", types.Int8, 8),
	column("detail", types.Text, -1),
}

// verifyShadow compares only tables that the login may read, because the result includes the keys of differing rows.
func verifyShadow(st ast.VerifyShadow) handler {
	run := func(ctx context.Context, s *querySession, _ string) (outcome, error) {
		v := s.source.Comparer
		if v == nil {
			return outcome{}, sqlerr.New(sqlerr.ObjectNotInState, "this agent cannot verify the shadow")
		}
		tables, err := verifiable(ctx, s.mirror, st.Tables)
		if err != nil {
			return outcome{}, err
		}
		ctx, cancel := context.WithCancel(ctx)
		r := &verdicts{mirror: s.mirror, cancel: cancel, next: make(chan history.Comparison)}
		go func() {
			defer close(r.next)
			r.err = v.Verify(ctx, tables, func(one history.Comparison) error {
				select {
				case r.next <- one:
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			})
			if r.err == nil {
				r.err = io.EOF
			}
		}()
		return outcome{stream: r}, nil
	}
	return handler{fields: verdictFields, timeout: sessionTimeout, run: run}
}

// verifiable returns the OIDs of the named tables or, without names, of all readable tables (nil means all).
func verifiable(ctx context.Context, mirror *backend, tables [][]string) ([]uint32, error) {
	rt, err := rightsOf(ctx, mirror)
	switch {
	case err != nil:
		return nil, err
	case len(tables) > 0:
		return capturedTables(ctx, mirror, tables, rt.readable)
	case rt.readable != nil && len(rt.readable) == 0:
		mirror.notice(sqlerr.Notice("nothing was compared, because this login may read no table"))
	case rt.partial:
		mirror.notice(sqlerr.Notice("tables that this login may not read are not compared"))
	}
	return rt.readable, nil
}

// capturedTables resolves table names to OIDs, which must be in readable unless that is nil.
func capturedTables(ctx context.Context, mirror *backend, tables [][]string, readable []uint32) ([]uint32, error) {
	keys := make([]string, len(tables))
	for i, parts := range tables {
		quoted := make([]string, len(parts))
		for k, p := range parts {
			quoted[k] = quote.Ident(p)
		}
		keys[i] = strings.Join(quoted, ".")
	}
	rels := map[string]*resolvedRelation{}
	if err := lookUp(ctx, mirror, keys, rels); err != nil {
		return nil, err
	}
	var oids []uint32
	for i, key := range keys {
		name := strings.Join(tables[i], ".")
		switch r := rels[key]; {
		case r == nil:
			return nil, sqlerr.New(sqlerr.UndefinedTable, "relation \"%s\" does not exist", name)
		case r.system || r.Schema == "foreshadow" || r.kind != "r" && r.kind != "p":
			return nil, sqlerr.New(sqlerr.WrongObjectType, "\"%s\" is not a captured table", name)
		case readable != nil && !slices.Contains(readable, r.OID):
			return nil, sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for table %s", r.Name)
		default:
			oids = append(oids, r.OID)
		}
	}
	return oids, nil
}

// verdicts streams one row per compared table. err is set before next is closed.
type verdicts struct {
	mirror *backend
	cancel context.CancelFunc
	next   chan history.Comparison
	err    error
	hint   string
}

func (r *verdicts) Fields() []result.Field { return verdictFields }
func (r *verdicts) Tag() string            { return "VERIFY SHADOW" }

func (r *verdicts) Live() bool { return true }

func (r *verdicts) Next(context.Context) (*result.Batch, error) {
	v, ok := <-r.next
	if !ok {
		if errors.Is(r.err, io.EOF) && r.hint != "" {
			r.mirror.notice(sqlerr.Notice("the shadow differs from the primary; nothing was changed").
				WithHint("%s", r.hint))
			r.hint = ""
		}
		return nil, r.err
	}
	if v.Hint != "" {
		r.hint = v.Hint
	}
	row := []any{v.Relation, v.State, nil, nil, nil, nil, orNull(v.Detail)}
	if v.LSN > 0 {
		row = []any{v.Relation, v.State, int64(v.LSN), v.Rows, v.Chunks, v.Differing, orNull(v.Detail)}
	}
	return newMemoryRows(verdictFields, outcome{rows: [][]any{row}}).batch, nil
}

func (r *verdicts) Close() error {
	r.cancel()
	for range r.next {
	}
	return nil
}
