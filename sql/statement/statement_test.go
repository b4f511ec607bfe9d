package statement

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"

	"github.com/cockroachdb/datadriven"
	"github.com/jackc/pgx/v5/pgconn"
)

func TestParsedStatementsPrepareWithTheGoldenTypes(t *testing.T) {
	t.Parallel()
	schema, err := os.ReadFile("testdata/schema.sql")
	if err != nil {
		t.Fatal(err)
	}

	server := pgtest.Start(t)
	server.Exec(t, "postgres", string(schema))
	conn := server.Conn(t, "postgres").PgConn()
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		if filepath.Ext(path) != ".test" {
			return
		}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s, err := Parse(d.Input)
			if d.Cmd == "ahead" {
				s, err = ParseAhead(d.Input, 90*24*time.Hour)
			}
			if err != nil {
				return err.Error() + "\n"
			}
			var types []uint32
			if s.Kind == Read || s.Kind == Write {
				prepared, err := conn.Prepare(context.Background(), "", s.SQL, nil)
				if err != nil {
					t.Errorf("%s: %v\n%s", d.Pos, err, s.SQL)
					return "\n"
				}
				types = prepared.ParamOIDs
			}
			return shown(t, server, s, types)
		})
	})
}

// shown prints a statement, and each parameter with the type that the server infers.
func shown(t *testing.T, server *pgtest.Server, s Statement, types []uint32) string {
	var out strings.Builder
	fmt.Fprintf(&out, "%s %s: %s\n", s.Kind, s.Command, s.SQL)
	for _, j := range s.Joins {
		fmt.Fprintf(&out, "%s#%d.%s = %s#%d.%s\n", s.Relations[j.Left].Name, j.Left, j.LeftColumn, s.Relations[j.Right].Name,
			j.Right, j.RightColumn)
	}

	for _, p := range s.Parameters {
		typ := server.Query(t, "postgres", "SELECT $1::oid::regtype", types[p.Number-1])[0][0]
		fmt.Fprintf(&out, "$%d %s: %s", p.Number, typ, p.Place)
		if p.Operator != "" {
			fmt.Fprintf(&out, " %s", p.Operator)
		}

		var of []string
		for _, i := range p.Relations {
			of = append(of, fmt.Sprint(s.Relations[i].Name, "#", i))
		}
		if len(of) > 0 {
			fmt.Fprintf(&out, " %s.%s", strings.Join(of, "|"), p.Column)
		}

		for _, part := range []struct {
			set  bool
			text string
		}{{p.Expression != "", "as " + p.Expression}, {p.Ordinal > 0, fmt.Sprint("column ", p.Ordinal)},
			{p.Element > 0, fmt.Sprint("element ", p.Element)}, {p.List, "list"}, {p.Distance != "", "distance " + p.Distance},
			{p.Negated, "negated"}} {
			if part.set {
				fmt.Fprintf(&out, ", %s", part.text)
			}
		}
		fmt.Fprintln(&out)
	}
	return out.String()
}

func TestTextContainsNoConstants(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"SELECT  *\n FROM t /* by alice */ WHERE email = 'a@example.org' -- x\n AND id IN (1,2);": "SELECT * FROM t WHERE email = $1 AND id IN ($2,$3)",
		"ALTER ROLE x PASSWORD 'secret'": "ALTER ROLE x PASSWORD $1",
		"SET search_path = 'me'":         "SET search_path = $1",
	} {
		s, err := Parse(in)
		if err != nil || s.Text != want {
			t.Errorf("%s: got %q, %v; want %q", in, s.Text, err, want)
		}
	}
	if _, err := Parse("SELECT 'secret' 'secret2'"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("syntax error = %v, want one without the constants", err)
	}
}

func TestCompleteTextOfAnyLengthIsParsed(t *testing.T) {
	t.Parallel()
	for _, length := range []int{1023, 2047, 32767, 32768, 65535} {
		if _, err := Parse(fmt.Sprintf("%*s", length, "DELETE FROM t")); err != nil {
			t.Errorf("a text of %d bytes: %v", length, err)
		}
	}
}

// ambiguous are parts of statements whose functions or joins differ by a type that only the constant had.
var ambiguous = []string{"pg_get_viewdef(", "AS attnum UNION ALL"}

func TestNormalizedApplicationQueriesCanBePrepared(t *testing.T) {
	t.Parallel()
	schema, err := os.ReadFile("testdata/schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	constants, err := os.ReadFile("testdata/constants.sql")
	if err != nil {
		t.Fatal(err)
	}
	runnable(t, string(schema), strings.SplitAfter(string(constants), ";\n"))
}

// runnable runs statements with their constants, and prepares them as pg_stat_statements of this server keeps them.
func runnable(t *testing.T, schema string, texts []string) {
	t.Helper()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", "CREATE EXTENSION pg_stat_statements; "+schema)
	conn := server.Conn(t, "postgres").PgConn()
	for _, text := range texts {
		err := conn.Exec(context.Background(), text).Close()
		if err != nil && code(err) != "0A000" { // another database
			t.Logf("%v: %s", err, text)
		}
	}

	entries := server.Query(t, "postgres", "SELECT query FROM pg_stat_statements WHERE toplevel")
	if len(entries) < len(texts)/2 {
		t.Fatalf("only %d statements were kept", len(entries))
	}
	for _, entry := range entries {
		text := entry[0]
		s, err := Parse(text)
		if err != nil {
			t.Errorf("%v: %s", err, text)
		} else if s.Kind == Read || s.Kind == Write {
			_, err := conn.Prepare(context.Background(), "", s.SQL, nil)
			if err != nil && !slices.ContainsFunc(ambiguous, func(part string) bool { return strings.Contains(text, part) }) {
				t.Errorf("%v: %s", err, s.SQL)
			}
		}
	}
}

func code(err error) string {
	var e *pgconn.PgError
	errors.As(err, &e)
	return e.Code
}

// FuzzParse checks that no text makes the reader panic.
func FuzzParse(f *testing.F) {
	for _, s := range []string{"select $1", "select $1\n", "insert into t values ($1), ($2)", "select * from a where (x, y) in (($1, $2))",
		"prepare p as select extract($1 from x)", "select array[$1]::int[], interval $2 day, x not in ($3)", "merge into a using b on a.x = b.x when matched then delete"} {
		f.Add(s)
	}
	f.Fuzz(func(_ *testing.T, s string) { _, _ = Parse(s) })
}

func TestReadableTextHidesConstantsOfUtilityStatements(t *testing.T) {
	t.Parallel()
	const want = "COMMENT ON TABLE orders IS '...'"
	if got := readable("COMMENT ON TABLE orders IS 'secret'", "COMMENT"); got != want {
		t.Errorf("readable text = %q, want %q", got, want)
	}
}
