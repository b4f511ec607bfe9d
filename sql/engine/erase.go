package engine

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"strconv"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/summary"
)

// showErasedKeys sends an approver the keys of an open erasure.
func showErasedKeys(s *querySession, r state.Request) {
	if r.Kind != state.Erase || !r.Phase.Open() || s.login.Account == "" || s.e.o.ErasedKeys == nil {
		return
	}
	if keys := s.e.o.ErasedKeys(r); keys != "" {
		s.mirror.notice(sqlerr.Notice("request %d has the keys %s", r.ID, summary.Escape(keys)))
	}
}

// reportErasure sends a notice if data was erased from a table's history.
func (l timeline) reportErasure(ctx context.Context, table *rewrite.Relation) error {
	if l.erasureNote == nil {
		return nil
	}
	if note := l.erasureNote(table.OID); note != "" {
		return l.mirror.noticeOnce(ctx, sqlerr.Notice("table %q: %s", table.Name, note))
	}
	return nil
}

// tableOIDSQL needs no USAGE on the schema, which a member without a role lacks.
const tableOIDSQL = `SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
	WHERE n.nspname = $1 AND c.relname = $2`

// erase resolves the table's name. A table that no longer exists has OID 0, and the planner looks for it in the history.
// Selecting rows by other columns than keys requires SELECT, which on a materialized view may be limited to the columns
// in the condition. A dropped view has no privileges, so that requires a role that may read everything. ERASE COLUMN
// selects no rows, and does not require SELECT.
func erase(st ast.Erase) handler {
	return governed("ERASE", st, "", func(ctx context.Context, s *proposer, in *Intent) (bool, error) {
		if s.login.Account == "" { // checked before planning, which searches the history
			return false, sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied to erase history").
				WithDetail("Only members of the two accounts may propose an erasure.")
		}

		resolved := st
		if len(st.Table) == 1 {
			schema, err := schemaOf(ctx, s.mirror, st.Table[0])
			if err != nil {
				return false, err
			}
			resolved.Table = []string{cmp.Or(schema, "public"), st.Table[0]}
		}
		found, err := s.mirror.value(ctx, tableOIDSQL, resolved.Table...)
		if err != nil {
			return false, err
		}
		oid, _ := strconv.ParseUint(text(found), 10, 32)

		rt, err := rightsOf(ctx, s.mirror)
		if err != nil {
			return false, err
		}
		in.Statement = resolved
		in.Tables = []uint32{uint32(oid)}
		in.Readable = rt.readable
		if rt.readable == nil || oid == 0 {
			return false, nil
		}

		granted, err := mayReadMaterializedView(ctx, s.mirror, text(found), st.Columns)
		if granted {
			in.Readable = append(in.Readable, uint32(oid))
		}
		return false, err
	})
}

//go:embed erase_view.sql
var eraseViewSQL string

// mayReadMaterializedView complements rightsOf, which lists only tables.
func mayReadMaterializedView(ctx context.Context, mirror *backend, oid string, columns []string) (bool, error) {
	if outside, err := mirror.lacksConnect(ctx); err != nil || outside {
		return false, err
	}
	names, err := json.Marshal(columns)
	if err != nil {
		return false, err
	}
	granted, err := mirror.value(ctx, eraseViewSQL, oid, string(names))
	return isTrue(granted), err
}
