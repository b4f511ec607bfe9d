package engine

import (
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"foreshadow/sql/parse"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

// PostgreSQL evaluates immutable functions during planning, before it checks privileges, and such a function can change
// the search path or role. The mirror therefore receives schema-qualified table names, and no client code runs between
// the privilege check and the row-level security check.

type qualified struct {
	sql    string
	placed func(error) error // maps an error position back to the client's text
}

// qualify inserts schema names at the given byte offsets.
func qualify(sql string, schemas map[int]string) qualified {
	type added struct{ at, length int } // in characters
	var all []added
	var out strings.Builder
	from := 0
	for _, at := range slices.Sorted(maps.Keys(schemas)) {
		schema := quote.Ident(schemas[at]) + "."
		out.WriteString(sql[from:at])
		all = append(all, added{utf8.RuneCountInString(out.String()), utf8.RuneCountInString(schema)})
		out.WriteString(schema)
		from = at
	}
	out.WriteString(sql[from:])
	return qualified{out.String(), func(err error) error {
		offset := 0
		for _, a := range all {
			if sqlerr.From(err).Position > a.at+1 {
				offset -= a.length
			}
		}
		return parse.Shift(err, offset)
	}}
}

// prepareQualified is Prepare, with error and notice positions mapped to the client's text.
func (b *backend) prepareQualified(
	ctx context.Context, text qualified, oids []uint32,
) (name string, params []uint32, fields []result.Field, err error) {
	notices := b.Notices()
	name, params, fields, err = b.Prepare(ctx, text.sql, oids)
	for _, n := range b.MirrorSession.Notices() {
		notices = append(notices, sqlerr.From(text.placed(n)))
	}
	b.notices = notices
	if err != nil {
		err = text.placed(err)
	}
	return name, params, fields, err
}

// secured prepares a query that reports whether row-level security is active for any of the tables.
func (s *querySession) secured(tables []*rewrite.Relation) string {
	if len(tables) == 0 {
		return ""
	}
	oids := collect(tables, func(r *rewrite.Relation) uint32 { return r.OID })
	return s.mirror.PrepareLazily("SELECT pg_catalog.bool_or(pg_catalog.row_security_active(o))::pg_catalog.text "+
		"FROM pg_catalog.unnest('"+quote.Array(oids)+"'::pg_catalog.oid[]) o", nil)
}
