package engine

import (
	"reflect"
	"testing"

	"foreshadow/sql/ast"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// TestRun holds what a policy's run gets from a statement: its request, with the text that was approved, or its error.
func TestRun(t *testing.T) {
	t.Parallel()
	e, _, _ := newTestEngine(t)
	alice := session.Startup{User: "alice", Database: "shop"}
	st := ast.CreateInstance{Name: "bigger", Horizon: "90 days"}
	a, err := e.Run(t.Context(), alice, st, "Create Predictive Instance bigger")
	if err != nil {
		t.Fatal(err)
	}
	want := [][]any{{int64(7), "PENDING", "abc", `{"horizon":"2160h0m0s","lsn":0,"source":"shop"}`,
		"ast.CreateInstance: Create Predictive Instance bigger", "horizon: 2160h0m0s / lsn: 0 / source: shop"}}
	if !reflect.DeepEqual(a.Rows, want) || len(a.Columns) != len(want[0]) || a.Columns[0] != "request_id" {
		t.Errorf("%q of %q", a.Rows, a.Columns)
	}

	st = ast.CreateInstance{Name: "future", IfNotExists: true}
	if a, err := e.Run(t.Context(), alice, st, ""); err != nil || len(a.Rows) != 0 || len(a.Notices) != 1 {
		t.Errorf("one that exists: %+v, %v", a, err)
	}
	for name, c := range map[string]struct {
		database string
		st       ast.Statement
		code     string
	}{
		"its own error":          {"shop", ast.CreateInstance{Name: "future"}, sqlerr.DuplicateObject},
		"PostgreSQL's statement": {"shop", ast.Postgres{Text: "DROP TABLE orders"}, sqlerr.FeatureNotSupported},
		"an instance":            {"future", ast.VerifyAudit{}, sqlerr.ProtocolViolation},
		"no database":            {"nowhere", ast.VerifyAudit{}, sqlerr.InvalidCatalogName},
	} {
		if a, err := e.Run(t.Context(), session.Startup{User: "alice", Database: c.database}, c.st, ""); sqlerr.Code(err) != c.code {
			t.Errorf("%s: %+v, %v", name, a, err)
		}
	}
}
