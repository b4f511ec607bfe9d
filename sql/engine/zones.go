package engine

import (
	"context"

	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// DuckDB and PostgreSQL can have different releases of the time zone database. Zone-dependent expressions fall back to
// PostgreSQL unless both compute the same checksum of the zone's offsets.

// sameZoneRules reports whether DuckDB and the mirror have the same rules for a zone. The result is cached.
func (s *querySession) sameZoneRules(ctx context.Context, zone string) bool {
	if isUTC(zone) {
		return true
	}
	if known, ok := s.e.zones.Load(zone); ok {
		return known.(bool)
	}

	got, err := queryShadow(ctx, s.source.Shadow, history.Query{SQL: zonesDuckSQL, Params: []*string{&zone},
		Fields: []result.Field{{Name: "sum", TypeOID: types.Text, TypMod: -1}}})
	if err != nil || len(got) != 1 {
		return false
	}
	want, err := s.mirror.Query(ctx, zonesSQL, zone)
	if err != nil || len(want) != 1 {
		return false
	}

	same := text(want[0][0]) == text(got[0][0])
	s.e.zones.Store(zone, same)
	if !same {
		s.e.o.Log.Warn("DuckDB has different rules for this time zone; "+
			"statements that compute with it fall back to PostgreSQL", "zone", zone)
	}
	return same
}

func isUTC(zone string) bool { return zone == "UTC" || zone == "Etc/UTC" }
