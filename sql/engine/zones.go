package engine

import (
	"context"

	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// DuckDB and PostgreSQL can have different releases of the time zone database. Zone-dependent expressions fall back to
// PostgreSQL unless both agree on the offsets at every noon and midnight UTC from 1840 to 2058. An unknown zone name
// yields NULL, because an error would abort the client's transaction.
const (
	zonesSQL = `SELECT pg_catalog.sum((i * i % 1000003) 
 * extract(epoch FROM pg_catalog.timezone($1::text, t) - pg_catalog.timezone('UTC', t))::bigint)::text
 FROM (SELECT i::bigint, pg_catalog.to_timestamp(i * 43200::bigint - 4102444800) AS t
 FROM pg_catalog.generate_series(1, 160000) i) x
 WHERE (SELECT EXISTS (SELECT FROM pg_catalog.pg_timezone_names
 WHERE pg_catalog.lower(name) = pg_catalog.lower($1::text)))`
	zonesDuckSQL = `SELECT CAST(sum((i * i % 1000003)
 * ((epoch_us(timezone($1, t)) - epoch_us(t)) // 1000000)) AS VARCHAR)
 FROM (SELECT i, make_timestamptz((i * 43200 - 4102444800) * 1000000) AS t FROM range(1, 160001) r(i))`
)

// sameZoneRules reports whether DuckDB and the mirror have the same rules for a zone. The result is cached.
func (s *querySession) sameZoneRules(ctx context.Context, zone string) bool {
	if isUTC(zone) {
		return true
	}
	if known, ok := s.e.zones.Load(zone); ok {
		return known.(bool)
	}
	rows, err := s.source.Shadow.Query(ctx, history.Query{SQL: zonesDuckSQL, Params: []*string{&zone},
		Fields: []result.Field{{Name: "sum", TypeOID: types.Text, TypMod: -1}}})
	if err != nil {
		return false
	}
	defer rows.Close()
	b, err := rows.Next(ctx)
	if err != nil || b.Len != 1 {
		return false
	}
	want, err := s.mirror.Query(ctx, zonesSQL, zone)
	if err != nil || len(want) != 1 {
		return false
	}
	same := text(want[0][0]) == string(b.Columns[0].Bytes[0])
	s.e.zones.Store(zone, same)
	if !same {
		s.e.o.Log.Warn("DuckDB has different rules for this time zone; "+
			"statements that compute with it fall back to PostgreSQL", "zone", zone)
	}
	return same
}

func isUTC(zone string) bool { return zone == "UTC" || zone == "Etc/UTC" }
