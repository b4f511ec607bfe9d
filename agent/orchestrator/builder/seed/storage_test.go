package seed

import (
	"testing"

	"foreshadow/agent/postgres/catalog"
)

func TestWithFillfactor(t *testing.T) {
	const with = " WITH (fillfactor = 70)"
	for _, c := range []struct{ before, after, predicate, added string }{
		{"-- Name: a\nCREATE INDEX a ON t USING btree (x)", ";\nALTER TABLE t CLUSTER ON a;\n", "", with},
		{"CREATE INDEX a ON t USING btree (x)", " WHERE (x > 0);\n", "(x > 0)", with},
		{"ALTER TABLE ONLY t\n    ADD CONSTRAINT k UNIQUE (x)", ";\n", "", with},
		{"ALTER TABLE ONLY t\n    ADD CONSTRAINT k UNIQUE (x)", " DEFERRABLE;\n", "", ""},
		{"CREATE INDEX a ON t USING btree ((x || ' WHERE '))", " WHERE (y > 0);\n", "(y > 0)", ""},
	} {
		if got := withFillfactor(c.before+c.after, catalog.Index{Predicate: c.predicate},
			70); got != c.before+c.added+c.after {
			t.Errorf("got %q", got)
		}
	}
}
