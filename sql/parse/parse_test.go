package parse

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"foreshadow/sql/ast"
	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// Each input is a statement, or under "split" a query string.
func TestParsedStatementsMatchGoldenFiles(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "statement":
				st, err := Statement(d.Input)
				if err != nil {
					return errorText(err)
				}
				return statementText(st)
			case "split":
				texts, err := Split(d.Input, d.Input)
				if err != nil {
					return errorText(err)
				}
				var b strings.Builder
				for _, x := range texts {
					fmt.Fprintf(&b, "%d %q\n", x.Offset, x.SQL)
				}
				return b.String()
			case "weight":
				weight, listed := Weight(d.Input)
				return fmt.Sprintln(weight, listed)
			case "conforming":
				out := lexer.Conforming(d.Input)
				if len(out) != len(d.Input) {
					return "another length"
				}
				return out + "|\n"
			case "systemtime":
				p, err := takeSystemTime(d.Input, d.Input)
				if err != nil {
					return errorText(err)
				}
				out := strings.TrimRight(p.SQL, " ") + "|\n"
				var at []int
				for k := range p.Periods {
					at = append(at, k)
				}
				slices.Sort(at)
				for _, k := range at {
					out += fmt.Sprintf("%d: %s\n", k, periodText(p.Periods[k]))
				}
				return out
			}
			return "unknown command " + d.Cmd
		})
	})
}

func periodText(p ast.Period) string {
	switch p.Kind {
	case ast.Between:
		return "between " + p.From + " and " + p.To
	case ast.FromTo:
		return "from " + p.From + " to " + p.To
	case ast.AsOf:
	}
	return p.To
}

// statementText gives a statement's parts, and below them the condition that a policy's points to.
func statementText(st ast.Statement) string {
	var when *ast.Condition
	switch s := st.(type) {
	case ast.CreatePolicy:
		when, s.When = s.When, nil
		st = s
	case ast.AlterPolicy:
		when, s.When = s.When, nil
		st = s
	}
	out := fmt.Sprintf("%T%+v\n", st, st)
	if when != nil {
		out += fmt.Sprintf("when %+v\n", *when)
	}
	return out
}

func errorText(err error) string {
	e := sqlerr.From(err)
	out := fmt.Sprintf("%s at %d: %s\n", e.Code, e.Position, e.Message)
	if e.Hint != "" {
		out += "hint: " + e.Hint + "\n"
	}
	return out
}

// FuzzSplit checks that the splitter never panics, and that each statement's offset is correct.
func FuzzSplit(f *testing.F) {
	for _, s := range []string{"", ";", "select 1;", "create predictive instance x at horizon '1 day'", "select $$;$$", "/* ; */", "approve request 1 hash e'\\'", "select * from t for system_time as of ("} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		texts, err := Split(s, s)
		if err != nil {
			return
		}
		runes := []rune(s)
		for _, x := range texts {
			if got := string(runes[x.Offset : x.Offset+len([]rune(x.SQL))]); got != x.SQL {
				t.Fatalf("text at offset %d = %q, want %q", x.Offset, got, x.SQL)
			}
		}
	})
}
