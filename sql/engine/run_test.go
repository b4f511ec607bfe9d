package engine

import (
	"reflect"
	"testing"

	"foreshadow/sql/ast"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Policies call Run, and their requests must have the approved text.
func TestRunReturnsAStatementsResultOrError(t *testing.T) {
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
		t.Errorf("rows = %q with columns %q, want %q", a.Rows, a.Columns, want)
	}

	st = ast.CreateInstance{Name: "future", IfNotExists: true}
	if a, err := e.Run(t.Context(), alice, st, ""); err != nil || len(a.Rows) != 0 || len(a.Notices) != 1 {
		t.Errorf("IF NOT EXISTS for an existing instance = %+v, %v, want only a notice", a, err)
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
			t.Errorf("%s: %+v, %v, want SQLSTATE %s", name, a, err, c.code)
		}
	}
}
