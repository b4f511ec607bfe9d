package pgquery

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// shape is SELECT, then before n times, core, and after n times.
type shape struct{ before, core, after string }

func (s shape) text(n int) string {
	return "select " + strings.Repeat(s.before, n) + s.core + strings.Repeat(s.after, n)
}

// deep are shapes whose trees get deeper with every repetition. Some spell the chain so that it is easy to overlook.
var deep = []shape{
	{"", "1", "+n"}, {"", "a", " || a"}, {"(", "1", ")"}, {"f(", "1", ")"}, {"(select ", "1", ")"}, {"not ", "a", ""},
	{"+-", "a", ""}, {"", "a", "::int"}, {"", "a", " isnull"}, {"", "a", " is null"}, {"", "a", ` collate "C"`},
	{"", "a", " at time zone 'UTC'"}, {"", "a", " at local"}, {"", "a", " in (1, 2)"}, {"", "a", " = any(b)"},
	{"", "a", " operator(pg_catalog.+) a"}, {"", "a", " between 1 and 2 is true"}, {"array[", "1", "]"},
	{"", "1, 2", " union all select 1, 2"}, {"", "1 from t", " join t on a and b"}, {"", "1 from t", " cross join t"},
	{"case when a then ", "1", " end"}, {"", "1", " + case when a and b then 1 else 2 end"}, {"", "1", " + t.and"},
	{"", "1", " + t./**/or"}, {"", "1 case", " union select 1 end union select 1 case"}, {"", "1", "+0X1E"},
	{"", "e''\n'\\''", "+n"}, {"", "$1", "union select $1"}, {"f(a or b and ", "1", ")"},
	{"f() over (order by a or b and ", "1", ")"}, {"* from (with a as (select ", "1", ") table a) t"},
	{"json_object(1: a or b and ", "1", ")"},
}

// TestDeepStatementsAreRefused also runs the C code on the deepest text of each shape that Check accepts.
func TestDeepStatementsAreRefused(t *testing.T) {
	t.Parallel()
	for _, s := range deep {
		for _, n := range []int{MaxDepth + 1, 100_000} {
			text := s.text(n)
			_, parseErr := Parse(text)
			_, scanErr := Scan(text)
			_, splitErr := Split(text)
			_, normalizeErr := Normalize(text)
			for _, err := range []error{parseErr, scanErr, splitErr, normalizeErr} {
				if sqlerr.Code(err) != sqlerr.StatementTooComplex {
					t.Errorf("%s, %d times: got %v, want SQLSTATE 54001", s.text(1), n, err)
				}
			}
		}

		n := MaxDepth
		for Check(s.text(n)) != nil {
			n -= 1 + n/50
		}
		if n < 200 {
			t.Errorf("%s is accepted only %d times, want at least 200", s.text(1), n)
		}

		tree, err := Parse(s.text(n))
		if err == nil {
			_, err = Normalize(s.text(n))
		}
		if err != nil {
			t.Logf("%s, %d times: %v", s.text(1), n, err) // the grammar has its own limit
			continue
		}
		if _, err := Deparse(tree); err != nil && sqlerr.Code(err) != sqlerr.StatementTooComplex {
			t.Errorf("%s, %d times: %v", s.text(1), n, err)
		}
	}
}

func TestListsAreNotDeep(t *testing.T) {
	t.Parallel()
	for _, s := range []shape{
		{"", "1", ", -a + 1"}, {"", "a = 1", " or (a = 1 and b between 2 and 3)"}, {"", "a", " and not a is null"},
		{"", "1", "; select 1 + 1 union select 2 from a join b on true"}, {"", "1", " /* + ( */"},
		{"", "1", ", '((' as case"}, {"", "case when a then 1", " when a = 1 then b + 1"}, {"", "1", ", ($1::int, $2)"},
	} {
		if err := Check(s.text(10_000)); err != nil {
			t.Errorf("%s: %v", s.text(1), err)
		}
	}
}

func TestLongTextsAreRefused(t *testing.T) {
	t.Parallel()
	for _, s := range []shape{{"", "1", ",1"}, {"", "1", "/**/"}, {"/*", "", "*/"}} {
		if err := Check(s.text(maxTokens / 2)); sqlerr.Code(err) != sqlerr.StatementTooComplex {
			t.Errorf("%s: got %v, want SQLSTATE 54001", s.text(1), err)
		}
	}
}

func TestCostlyPlansAreRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		limit int
		shape
	}{
		{maxWindows, shape{"", "1", ", rank() over (order by a)"}},
		{maxOperators, shape{"", "1", ", -a::int + 1"}},
		{maxWithQueries, shape{"(with q as (select 1) ", "select 1", ")"}},
		{maxNestedTests, shape{"(", "a", ") between b and c"}},
		{maxNestedTests, shape{"(", "a", ")::int not in (b, c)"}},
	} {
		if err := Check(c.text(c.limit) + ";" + c.text(c.limit)); err != nil {
			t.Errorf("%s: %v", c.text(1), err)
		}
		if err := Check(c.text(c.limit + 1)); sqlerr.Code(err) != sqlerr.StatementTooComplex {
			t.Errorf("%s: got %v, want SQLSTATE 54001", c.text(1), err)
		}
	}

	for _, s := range []shape{{"a in (select ", "a", ")"}, {"", "a", " or (a in (1)) and b in (2)"},
		{"a from (select ", "a", ") t where b in (1, 2)"}} {
		if err := Check(s.text(100)); err != nil {
			t.Errorf("%s: %v", s.text(1), err)
		}
	}
}

func TestDeepTreesAreNotPrinted(t *testing.T) {
	t.Parallel()
	tree, err := Parse("select 1")
	if err != nil {
		t.Fatal(err)
	}
	target := tree.Stmts[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget()
	for range 30_000 {
		target.Val = pg.MakeBoolExprNode(pg.BoolExprType_NOT_EXPR, []*pg.Node{target.Val}, 0)
	}
	if _, err := Deparse(tree); sqlerr.Code(err) != sqlerr.StatementTooComplex {
		t.Errorf("Deparse = %v, want SQLSTATE 54001", err)
	}
}

// TestLexerAgreesWithScanner checks that no parenthesis of PostgreSQL's is part of a string or comment for Check.
func TestLexerAgreesWithScanner(t *testing.T) {
	t.Parallel()
	parts := []string{"(", "(", "'", "'", "e'", "b'", "u&'", `"`, `\'`, `\\`, "\n", "\r", " ", "--", "/*", "*/", "$", "$$",
		"$a$", "$1", "a", "e", "1", ".", "0x1e", "+", "é"}
	r := rand.New(rand.NewPCG(1, 2))
next:
	for range 50_000 {
		text := ""
		for range 2 + r.IntN(9) {
			text += parts[r.IntN(len(parts))]
		}
		scan, err := Scan(text)
		if err != nil {
			continue
		}

		open := 0
		for _, token := range scan.Tokens {
			switch {
			case token.Token == pg.Token_ASCII_40:
				open++
			case token.Token == pg.Token_ASCII_92 || text[token.Start:token.End] == "$": // always a syntax error
				continue next
			}
		}

		for token := range lexer.Tokens(text) {
			if token.Is("(") {
				open--
			}
		}
		if open != 0 {
			t.Errorf("the lexer and the scanner disagree on %q", text)
		}
	}
}

// TestNoOtherPackageCallsTheParser is a house rule: outside this package, pg_query supplies only types and constructors.
func TestNoOtherPackageCallsTheParser(t *testing.T) {
	t.Parallel()
	imported := regexp.MustCompile(`(?m)^(?:import)?\s*(\S*) ?"github.com/pganalyze/pg_query_go/v6(/parser)?"`)
	const functions = `\.(Parse|Scan|Deparse|Normalize|Fingerprint|Split|Summary|IsUtility)\w*\(`
	importers := 0
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") ||
			filepath.Dir(path) == "../../sql/pgquery" {
			return err
		}
		source, err := os.ReadFile(path)
		for _, m := range imported.FindAllStringSubmatch(string(source), -1) {
			importers++
			if name := m[1] + m[2]; name != "pg" && name != "/parser" {
				t.Errorf("%s must import pg_query as pg, and its parser without a name", path)
			}
			if call := regexp.MustCompile(`\b(pg|parser)` + functions).Find(source); call != nil {
				t.Errorf("%s calls %s...); use package sql/pgquery", path, call)
			}
		}
		return err
	})
	if err != nil || importers == 0 {
		t.Fatalf("found %d importers: %v", importers, err)
	}
}
