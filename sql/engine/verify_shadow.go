package engine

import (
	"context"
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
		if s.source.Elsewhere != nil {
			return outcome{}, s.source.Elsewhere()
		}
		v := s.source.Comparer
		if v == nil {
			return outcome{}, sqlerr.New(sqlerr.ObjectNotInState, "this agent cannot verify the shadow")
		}
		tables, err := verifiable(ctx, s.mirror, st.Tables)
		if err != nil {
			return outcome{}, err
		}
		return streamRows(ctx, s.mirror, "VERIFY SHADOW", verdictFields, func(ctx context.Context, send rowSender) error {
			return v.Verify(ctx, tables, func(c history.Comparison) error { return send(verdictRow(c)) })
		}), nil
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
	keys := collect(tables, func(parts []string) string { return quote.Qualified(parts...) })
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
			return nil, denied(r.Name)
		default:
			oids = append(oids, r.OID)
		}
	}
	return oids, nil
}

// verdictRow returns the row of a compared table, and a notice if the table differs.
func verdictRow(v history.Comparison) (row []any, notice *sqlerr.Error) {
	if v.Hint != "" {
		notice = sqlerr.Notice("the shadow differs from the primary; nothing was changed").WithHint("%s", v.Hint)
	}
	if v.LSN > 0 {
		return []any{v.Relation, v.State, int64(v.LSN), v.Rows, v.Chunks, v.Differing, orNull(v.Detail)}, notice
	}
	return []any{v.Relation, v.State, nil, nil, nil, nil, orNull(v.Detail)}, notice
}
