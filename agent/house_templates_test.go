package agent

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	namedField     = regexp.MustCompile(`\{([A-Za-z_]\w*)\}`)
	commentedField = regexp.MustCompile(`-- .*` + namedField.String())
	otherField     = regexp.MustCompile(`%[-+#.\d]*\[\d+\]|/\*\w+\*/`)

	// namedFieldsOnly matches the directories in which only quote.Fill may fill SQL templates.
	namedFieldsOnly = regexp.MustCompile(`^agent/(orchestrator|rehearsal|successor)/`)
	// messageFunction matches the functions whose format is not SQL.
	messageFunction = regexp.MustCompile(`(\.WithHint|\.WithDetail|^sqlerr\.New|^fmt\.Errorf)$`)
)

// The compiler cannot see a misspelled field, and some templates run only on rare schemas.
func TestHouseSQLTemplatesMatchTheirFields(t *testing.T) {
	t.Parallel()
	for _, problem := range templateProblems(t, os.DirFS("..")) {
		t.Error(problem)
	}
}

func TestHouseRulesRejectWrongTemplates(t *testing.T) {
	t.Parallel()
	const declarations = "package p\n//go:embed sql/a.sql\nvar embedded string\nconst constant = `{a}` + `{b}`\n"
	for _, c := range []struct{ code, sql, want string }{
		{`quote.Fill(sqlFile("a"), quote.Fields{"a": 1})`, "{a}, {a}, '{}', '{1}'", ""},
		{`const constant = "{c}"; quote.Fill(constant, quote.Fields{"c": 1})`, "", ""},
		{`err.WithHint("%s %[1]s", 1)`, "", ""},
		{`quote.Fill(sqlFile("a"), quote.Fields{"b": 1})`, "{a}", "got the keys [b], want [a]"},
		{`quote.Fill(embedded, quote.Fields{"a": 1, "b": 1})`, "{a}", "got the keys [a b], want [a]"},
		{`quote.Fill(constant, quote.Fields{"a": 1})`, "", "got the keys [a], want [a b]"},
		{`quote.Fill("{a}"+name, quote.Fields{"a": 1})`, "", "name is not a constant"},
		{`quote.Fill("{a}", fields)`, "", "not a literal"},
		{`quote.Fill(embedded, quote.Fields{"a": 1})`, "-- about {a}", "comment"},
		{`fmt.Sprintf("SELECT %s, %[1]s", 1)`, "", "%[1]"},
		{`fmt.Sprintf(sqlFile("a"), 1)`, "%s", "formats a file"},
		{"", "SELECT /*key*/", "/*key*/"},
	} {
		got := strings.Join(templateProblems(t, fstest.MapFS{
			"agent/rehearsal/p.go":      {Data: []byte(declarations + "func f() {" + c.code + "}")},
			"agent/rehearsal/sql/a.sql": {Data: []byte(c.sql)},
		}), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s with %q: problems = %q, want %q", c.code, c.sql, got, c.want)
		}
	}
}

// listFiles returns the files of a source tree, without the results of builds.
func listFiles(t *testing.T, tree fs.FS) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", ".demo", "bin", "dist"}, name):
			return fs.SkipDir
		case entry.Type().IsRegular():
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func readText(t *testing.T, tree fs.FS, name string) string {
	t.Helper()
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func parseGo(t *testing.T, positions *token.FileSet, tree fs.FS, name string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(positions, name, readText(t, tree, name), parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func templateProblems(t *testing.T, tree fs.FS) []string {
	t.Helper()
	var problems []string
	positions := token.NewFileSet()
	packages := map[string][]ast.Decl{}
	for _, name := range listFiles(t, tree) {
		switch {
		case strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/"):
		case path.Ext(name) == ".go":
			dir := path.Dir(name)
			packages[dir] = append(packages[dir], parseGo(t, positions, tree, name).Decls...)
		case path.Ext(name) == ".sql" && namedFieldsOnly.MatchString(name):
			if err := requireNamedFields(readText(t, tree, name)); err != nil {
				problems = append(problems, fmt.Sprintf("%s: %v", name, err))
			}
		}
	}

	for dir, declarations := range packages {
		var globals []*ast.GenDecl
		for _, declaration := range declarations {
			if global, ok := declaration.(*ast.GenDecl); ok {
				globals = append(globals, global)
			}
		}
		for _, declaration := range declarations {
			scope := templateScope{tree: tree, dir: dir, visible: slices.Clip(globals)}
			ast.PreorderStack(declaration, nil, func(node ast.Node, parents []ast.Node) bool {
				if err := scope.visit(node, parents); err != nil {
					problems = append(problems, fmt.Sprintf("%s: %v", positions.Position(node.Pos()), err))
				}
				return true
			})
		}
	}
	slices.Sort(problems)
	return problems
}

func requireNamedFields(sql string) error {
	if field := otherField.FindString(sql); field != "" {
		return fmt.Errorf("got %s, want a named field of quote.Fill", field)
	}
	return nil
}

// A templateScope checks the templates of one declaration.
type templateScope struct {
	tree    fs.FS
	dir     string
	visible []*ast.GenDecl // a later one hides an earlier one
}

func (s *templateScope) visit(node ast.Node, parents []ast.Node) error {
	switch node := node.(type) {
	case *ast.GenDecl:
		s.visible = append(s.visible, node)
	case *ast.BasicLit:
		err := requireNamedFields(node.Value)
		if err != nil && namedFieldsOnly.MatchString(s.dir+"/") && !slices.ContainsFunc(parents, isMessage) {
			return err
		}
	case *ast.CallExpr:
		switch types.ExprString(node.Fun) {
		case "quote.Fill":
			return s.checkFill(node.Args[0], node.Args[1])
		case "fmt.Sprintf":
			if namedFieldsOnly.MatchString(s.dir+"/") && strings.Contains(types.ExprString(node.Args[0]), "sqlFile(") {
				return fmt.Errorf("fmt.Sprintf formats a file, want quote.Fill")
			}
		}
	}
	return nil
}

func isMessage(node ast.Node) bool {
	call, ok := node.(*ast.CallExpr)
	return ok && messageFunction.MatchString(types.ExprString(call.Fun))
}

func (s *templateScope) checkFill(template, fields ast.Expr) error {
	sql, err := s.evaluate(template)
	if err != nil {
		return err
	}
	if comment := commentedField.FindString(sql); comment != "" {
		return fmt.Errorf("the comment %q has a field; a line break in its value would end the comment", comment)
	}
	var want []string
	for _, match := range namedField.FindAllStringSubmatch(sql, -1) {
		want = append(want, match[1])
	}
	slices.Sort(want)
	want = slices.Compact(want)

	literal, ok := fields.(*ast.CompositeLit)
	if !ok {
		return fmt.Errorf("%s is not a literal of quote.Fields", types.ExprString(fields))
	}
	var got []string
	for _, element := range literal.Elts {
		key, err := s.evaluate(element.(*ast.KeyValueExpr).Key)
		if err != nil {
			return err
		}
		got = append(got, key)
	}
	slices.Sort(got)

	if !slices.Equal(got, want) {
		return fmt.Errorf("got the keys %v, want %v", got, want)
	}
	return nil
}

// evaluate returns the value of a string that is known at compile time.
func (s *templateScope) evaluate(expr ast.Expr) (string, error) {
	switch expr := ast.Unparen(expr).(type) {
	case *ast.BasicLit:
		return strconv.Unquote(expr.Value)
	case *ast.Ident:
		return s.lookUp(expr.Name)
	case *ast.BinaryExpr:
		left, err := s.evaluate(expr.X)
		if err != nil {
			return "", err
		}
		right, err := s.evaluate(expr.Y)
		return left + right, err
	case *ast.CallExpr:
		if types.ExprString(expr.Fun) == "sqlFile" {
			name, err := s.evaluate(expr.Args[0])
			if err != nil {
				return "", err
			}
			return s.read("sql/" + name + ".sql")
		}
	}
	return "", fmt.Errorf("%s is not a constant or a call of sqlFile", types.ExprString(expr))
}

func (s *templateScope) lookUp(name string) (string, error) {
	for _, declaration := range slices.Backward(s.visible) {
		for _, spec := range declaration.Specs {
			value, ok := spec.(*ast.ValueSpec)
			if !ok || value.Names[0].Name != name {
				continue
			}
			if declaration.Tok == token.CONST {
				return s.evaluate(value.Values[0])
			}
			if file := embeddedFile(value.Doc) + embeddedFile(declaration.Doc); file != "" {
				return s.read(file)
			}
		}
	}
	return "", fmt.Errorf("%s is not a constant or an embedded file", name)
}

func embeddedFile(doc *ast.CommentGroup) string {
	if doc == nil {
		return ""
	}
	_, file, _ := strings.Cut(doc.List[len(doc.List)-1].Text, "//go:embed ")
	return file
}

func (s *templateScope) read(name string) (string, error) {
	text, err := fs.ReadFile(s.tree, path.Join(s.dir, name))
	return string(text), err
}
