package engine

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// Users can define overloads of built-in functions, operators and casts, such as round(float8, int) or concat(text,
// text). Which one a statement calls depends on argument types and the search path, so PostgreSQL is asked whenever
// such overloads exist.

// overloadKey identifies the database and search path that overloads depend on.
type overloadKey struct {
	source *Source
	names  string
}

// overloadCache caches the result of versions.sql for one schema version.
type overloadCache struct {
	schema int
	names  map[string]bool
}

// userOverloads returns the names in the statement that resolve to user-defined overloads.
func (st *shadowStatement) userOverloads(ctx context.Context) (map[string]bool, error) {
	s, key := st.s, overloadKey{st.s.source, st.names}
	known, _ := s.e.versions.Load(key)
	all, ok := known.(overloadCache)
	if !ok || all.schema != st.schema {
		names, err := s.mirror.overloads(ctx, nil)
		if err != nil {
			return nil, err
		}
		all = overloadCache{st.schema, names}
		s.e.versions.Store(key, all)
	}
	if st.q.Inlined() { // the analyzed statement does not show what the bodies call
		return all.names, nil
	}

	for name := range all.names {
		// Operator and cast names have no letters, and can be called implicitly.
		if !strings.ContainsFunc(name, unicode.IsLetter) || st.calls(name) {
			called, err := s.mirror.called(ctx, st.analyzed, st.params)
			if err != nil || len(called) == 0 {
				return nil, err
			}
			return s.mirror.overloads(ctx, called)
		}
	}
	return nil, nil
}

// overloads returns the names of user-defined overloads among the given function OIDs, or among all functions.
func (b *backend) overloads(ctx context.Context, among []string) (map[string]bool, error) {
	rows, err := b.Query(ctx, versionsSQL, quote.Array(among))
	return nameSet(rows), err
}

// callee matches function OIDs in a query tree dump. Client text cannot match, because its spaces are escaped.
var callee = regexp.MustCompile(`:(?:funcid|aggfnoid|winfnoid|opfuncid)\s+(\d+)`)

// called returns the OIDs of the functions that a SELECT calls, including through operators, casts and views. It reads
// them from the output of debug_print_rewritten.
func (b *backend) called(ctx context.Context, sql string, params []uint32) ([]string, error) {
	notices := b.Notices()
	defer func() { b.notices = notices }()
	const set = "SELECT pg_catalog.current_setting('client_min_messages'), " +
		"pg_catalog.set_config('debug_print_rewritten', $1, true), " +
		"pg_catalog.set_config('client_min_messages', $2, true)"
	before, err := b.Query(ctx, set, "on", "log")
	if err != nil {
		return nil, err
	}

	name, _, _, err := b.Prepare(ctx, sql, params)
	if err != nil {
		return nil, err // the error has also undone the settings
	}
	b.Deallocate(name)
	trees := b.Notices()
	if _, err := b.Query(ctx, set, "off", text(before[0][0])); err != nil {
		return nil, err
	}
	b.Notices()
	if len(trees) == 0 {
		return nil, sqlerr.New(sqlerr.Internal, "the private PostgreSQL server does not show what a statement calls")
	}

	var oids []string
	for _, t := range trees {
		for _, m := range callee.FindAllStringSubmatch(t.Detail, -1) {
			oids = append(oids, m[1])
		}
	}
	slices.Sort(oids)
	return slices.Compact(oids), nil
}
