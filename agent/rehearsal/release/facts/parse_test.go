package facts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// describe lists the facts about rows.
func describe(s Step) string {
	parts := []string{fmt.Sprint("uses ", slices.Sorted(maps.Keys(s.UsedTables)))}
	if s.IsOpaque {
		parts = []string{fmt.Sprint("opaque, names a: ", s.UsedTables["a"])}
	}
	for _, w := range s.Writes {
		parts = append(parts, fmt.Sprintf("%s: inserts %t, deletes %t, assigns %v by %v", w.Table, w.Inserts, w.Deletes,
			w.Assigned, slices.Sorted(maps.Keys(w.SelectsBy))))
	}
	return strings.Join(parts, "; ")
}

func TestStatementsHaveTheSameFactsInsideCode(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]string{
		"UPDATE s.a SET x = y WHERE z > 0":    "uses [a]; a: inserts false, deletes false, assigns [x] by [z]",
		"INSERT INTO a VALUES (1)":            "uses []; a: inserts true, deletes false, assigns [] by []",
		"INSERT INTO a SELECT * FROM b":       "uses [b]; a: inserts true, deletes false, assigns [] by []",
		"ALTER TABLE a ADD x int DEFAULT f()": "uses []",
		"CLUSTER a":                           "uses [a cluster]",
		"CALL p(1)":                           "opaque, names a: false",
		"UPDATE a SET x = f()":                "opaque, names a: true; a: inserts false, deletes false, assigns [x] by []",
		"WITH d AS (DELETE FROM a WHERE x = 1 RETURNING *) INSERT INTO b TABLE d": "uses [a d]; " +
			"b: inserts true, deletes false, assigns [] by []; a: inserts false, deletes true, assigns [] by [x]",
	} {
		for _, form := range []string{
			"%s",
			"-- COMMIT;\n/* DELETE FROM c; */ %s -- end\n;",
			"DO $$BEGIN %s; END$$",
			"DO 'DECLARE n int := 1; m text; BEGIN n := 2; RAISE NOTICE ''x; y''; %s; END'",
			"DO $$BEGIN EXECUTE $x$%s$x$; EXCEPTION WHEN others THEN NULL; END$$",
			"DO $$BEGIN IF (SELECT CASE WHEN true THEN true END) THEN NULL; ELSIF true THEN %s; ELSE NULL; END IF; END$$",
		} {
			text := fmt.Sprintf(form, sql)
			if got := describe(Parse(text, Names{"f": true})); got != want {
				t.Errorf("%s: got %q, want %q", text, got, want)
			}
		}
	}
}

func TestUnknownCodeMayUseAllTablesThatItNames(t *testing.T) {
	t.Parallel()
	deep := "DELETE FROM a"
	for i := range 3 {
		deep = fmt.Sprintf("DO $d%d$BEGIN EXECUTE $e%[1]d$%s$e%[1]d$; END$d%[1]d$", i, deep)
	}

	for _, sql := range []string{
		"DO $$BEGIN EXECUTE 'DELETE FROM a WHERE ' || condition; END$$",
		"DO $$BEGIN UPDATE a SET x = 1 RETURNING x INTO n; END$$",
		"DO LANGUAGE plpython3u $$plpy.execute(a)$$",
		deep,
	} {
		if got := describe(Parse(sql, nil)); got != "opaque, names a: true" {
			t.Errorf("%s: got %q, want opaque code that names a", sql, got)
		}
	}
}

func TestOnlyKnownKindsOfStatementsAreConfinedToTheirRelations(t *testing.T) {
	t.Parallel()
	for sql, isConfined := range map[string]bool{
		"BEGIN; SET lock_timeout = 5; ALTER TABLE t ADD n int; COMMIT": true,
		"DO $$BEGIN DROP INDEX i; END$$":                               true,
		"GRANT SELECT ON t TO web":                                     true,
		"ANALYZE t":                                                    true,
		"ANALYZE":                                                      false,
		"REVOKE readers FROM web":                                      false,
		"DROP OPERATOR === (int, int)":                                 false,
		"ALTER SCHEMA a RENAME TO b":                                   false,
		"ALTER SEQUENCE s RESTART":                                     false,
		"SELECT f()":                                                   false,
		"DO $$BEGIN EXECUTE format('DROP %s', 'CAST (a AS b)'); END$$": false,
	} {
		if got := !Parse(sql, Names{"f": true}).IsUnconfined; got != isConfined {
			t.Errorf("%s: is confined = %t, want %t", sql, got, isConfined)
		}
	}
}
