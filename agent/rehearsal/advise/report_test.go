package advise

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/sqlerr"
)

func TestLongStatementsShowConditions(t *testing.T) {
	long := "SELECT " + strings.Repeat("e.title, ", 20) + "e.id FROM entries e\nWHERE e.feed_id = $1"
	for text, want := range map[string]string{
		long: "buffers 9 -> 3: SELECT e.title, e.title, ... WHERE e.feed_id = $1",
		"SELECT id, title, author FROM entries WHERE id = $1": "buffers 9 -> 3: SELECT id, title, author FROM entries WHERE id = $1",
	} {
		q := &query{}
		q.Text = text
		if got := shorten(effect{q, 9, 3}.String("buffers")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestErrorsDoNotRepeatTheSeverity(t *testing.T) {
	err := fmt.Errorf("build: %w", &pgconn.PgError{Severity: "ERROR", Code: sqlerr.OutOfMemory, Message: "out of memory"})
	if e := sqlerr.From(userError(err)); e.Code != sqlerr.OutOfMemory || e.Message != "could not compute index advice: out of memory" {
		t.Errorf("error = %v, want SQLSTATE 53200 without the severity in its message", e)
	}
}
