package engine

import (
	"strconv"
	"testing"

	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Without one, a stack overflow would end the agent.
func TestNestedExecuteHasADepthLimit(t *testing.T) {
	t.Parallel()
	e, _, _ := newTestEngine(t)
	s, err := e.session(t.Context(), session.Startup{User: "alice", Database: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	sent := map[string]session.Statement{}
	s.OnExecute(func(name string) session.Statement { return sent[name] })
	sql := "SELECT 1"
	for i := range maxExecutes + 2 {
		name := "s" + strconv.Itoa(i)
		if sent[name], err = s.Prepare(t.Context(), session.Text{SQL: sql}, nil); err != nil {
			break
		}
		sql = "EXECUTE " + name
	}
	if len(sent) != maxExecutes+2 || sqlerr.Code(err) != "54001" {
		t.Errorf("%d statements, %v, want %d and SQLSTATE 54001", len(sent), err, maxExecutes+2)
	}
}
