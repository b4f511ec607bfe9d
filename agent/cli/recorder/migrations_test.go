package recorder

import (
	"strings"
	"testing"
)

func TestOnlyMigrationsAreLeftOut(t *testing.T) {
	t.Parallel()
	expander := strings.NewReplacer("READ", "TABLE alembic_version", "WRITE", "UPDATE public.alembic_version SET v = v")

	// A bar ends a transaction, and a plus selects another session of the pool. Only queries of a must be written.
	for name, script := range map[string]string{
		"outside transactions": "TABLE a1|CREATE TABLE alembic_version ()|TABLE m1|WRITE|TABLE m2|BEGIN;WRITE;END|TABLE a2",
		"also in a test":       "READ|TABLE a1|WRITE|TABLE a1",
		"between two runs":     "WRITE|TABLE a1|READ|TABLE m1|WRITE",
		"pooled second run":    "WRITE|TABLE a1|+READ|WRITE",
		"restored fixtures":    "WRITE|TABLE a1|TRUNCATE t, alembic_version|WRITE",
		"rolled back":          "READ|TABLE a1|BEGIN;TABLE a2;WRITE;ROLLBACK|TABLE a3|WRITE",
		"name of a column":     "BEGIN;UPDATE a1 SET schema_version = v;COMMIT",
		"temporary index":      "BEGIN;CREATE TEMP TABLE t (v int);CREATE INDEX ON t (v);TABLE a1;COMMIT",
	} {
		recorded := newRecording()
		first, second := newSession(recorded, "pool"), newSession(recorded, "pool")
		for text := range strings.SplitSeq(expander.Replace(script), "|") {
			s := first
			if rest, ok := strings.CutPrefix(text, "+"); ok {
				s, text = second, rest
			}
			for _, statement := range s.split(text + "\x00") {
				s.execute(statement)
			}
			s.becomeReady(true)
		}
		first.migrations.finish()

		file := textOf(t, recorded)
		for _, table := range []string{" a1", " a2", " a3", " m1", " m2"} {
			if want := table[1] == 'a' && strings.Contains(script, table); strings.Contains(file, table) != want {
				t.Errorf("%s: got:%s\nwant%s to be written: %v", name, file, table, want)
			}
		}
	}
}
