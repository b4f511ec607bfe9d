package workload

import (
	"context"
	"testing"
	"time"
)

func TestGuessedValuesAreValidForEveryType(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	server.Exec(t, "postgres", `CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE TYPE pair AS (a int, b int);
		CREATE TYPE span AS RANGE (subtype = float8)`)
	o.Duration = time.Second
	for _, name := range []string{"mood", "pair", "span", "tstzrange", "int4multirange", "point", "box", "circle", "line",
		"polygon", "macaddr", "bit(8)", "varbit", "pg_lsn", "jsonpath", "money", "xml", "regclass", "int[]", "mood[]",
		"interval", "timetz", "oid", "tsquery", "bytea", `"char"`, "name", "inet"} {
		o.Statements = append(o.Statements, Statement{Text: "SELECT $1::" + name, Rate: 5})
	}

	r, err := Run(context.Background(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.Statements {
		if len(s.Errors) > 0 {
			t.Errorf("%s: %v, want no errors", s.Text, s.Errors)
		}
	}
	if len(r.Skipped) > 0 || len(r.Statements) != len(o.Statements) {
		t.Errorf("%d of %d statements ran: %+v", len(r.Statements), len(o.Statements), r.Skipped)
	}
}
