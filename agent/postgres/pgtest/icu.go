package pgtest

import (
	"regexp"
	"strings"
	"testing"
)

// HasICU reports whether the server was built with ICU. From version 16, the collation "unicode" exists even without it.
func (s *Server) HasICU(t testing.TB) bool {
	t.Helper()
	return s.Query(t, "postgres", "SELECT count(*) > 0 FROM pg_collation WHERE collname = 'und-x-icu'")[0][0] == "t"
}

var icuCollation = regexp.MustCompile(`(?i)\(provider = icu, [^)]*\)`)

// Collations replaces the ICU collations in sql with libc collations if the server lacks ICU.
func (s *Server) Collations(t testing.TB, sql string) string {
	t.Helper()
	without := strings.ReplaceAll(icuCollation.ReplaceAllString(sql, "(locale = 'C.utf8')"), `"en-x-icu"`, `"C.utf8"`)
	if without == sql || s.HasICU(t) {
		return sql
	}
	t.Log("SKIPPED: collations of ICU, which this server lacks")
	return without
}
