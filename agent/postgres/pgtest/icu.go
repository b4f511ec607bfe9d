package pgtest

import (
	"regexp"
	"strings"
	"testing"
)

// HasICU says whether the server was built with ICU, as not every build before PostgreSQL 16 is.
func (s *Server) HasICU(t testing.TB) bool {
	t.Helper()
	return s.Query(t, "postgres", "SELECT count(*) > 0 FROM pg_collation WHERE collprovider = 'i'")[0][0] == "t"
}

var icuCollation = regexp.MustCompile(`(?i)\(provider = icu, [^)]*\)`)

// Collations gives SQL the C library's collations in the place of ICU's, if the server lacks these.
func (s *Server) Collations(t testing.TB, sql string) string {
	t.Helper()
	without := strings.ReplaceAll(icuCollation.ReplaceAllString(sql, "(locale = 'C.utf8')"), `"en-x-icu"`, `"C.utf8"`)
	if without == sql || s.HasICU(t) {
		return sql
	}
	t.Log("SKIPPED: collations of ICU, which this server lacks")
	return without
}
