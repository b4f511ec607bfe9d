//go:build regress

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"foreshadow/sql/lexer"
)

// This file turns a script of PostgreSQL's regression suite into steps for TestRegress.

type stepKind int

const (
	queryStep   stepKind = iota // compared
	sessionStep                 // changes neither rows nor schema
	dataStep
	schemaStep
)

type regressStep struct {
	kind     stepKind
	line     int
	sql      string
	written  string // sql as the file has it
	data     string // rows for COPY FROM STDIN
	lifted   bool   // a query without tables, which was changed to read runner.constants
	settings string // a statement that restores the settings at the time of a query
}

func pattern(alternatives ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?is)` + strings.Join(alternatives, "|"))
}

var (
	// Transaction control is omitted because the agent sees only what is committed.
	omittedStatement = pattern(`^(begin|start|commit|end|rollback|abort|savepoint|release|prepare\s+transaction)\b`,
		`^(explain|show|declare|fetch|move|close|lock|load|checkpoint|discard|reassign|vacuum|reindex|comment|grant|revoke)\b`,
		`^(create|alter|drop)\s+(role|user|group|database|tablespace|system|subscription|publication|event|owned)\b`,
		`^(re)?set\s+(local\s+|session\s+)?(role|authorization|transaction|constraints|client_encoding)`,
		`language\s+'?c\b`, `^(update|delete\s+from|insert\s+into)\s+(pg_catalog\.)?pg_`, `allow_system_table_mods`,
		`^copy\b.*\b(to|program)\b`, `\b(lo_import|lo_export|pg_terminate_backend|pg_cancel_backend|pg_sleep)\b`)
	// The answer of such a query differs between two sessions of the same server, or describes the server itself.
	unstableQuery = pattern(`\b(random|now|(clock|statement|transaction)_timestamp|timeofday|current_\w+|localtime\w*)\b`,
		`\b(session_user|currval|lastval|txid_\w+|gen_random_uuid|information_schema|ctid|xmin|xmax|cmin|cmax)\b`,
		`\bpg_(class|attr\w+|index\w*|constraint|depend|shdepend|trigger|proc|type|stat\w*|locks|rewrite|rules|views)\b`,
		`\bpg_(get_\w+|\w*relation_\w+|\w+_size|settings|namespace|inherits|description|sequences?|enum|operator)\b`,
		`\b(pg_my_temp_schema|pg_cursors|explain_\w+)\b`) // the suite's explain_ functions return plans
	queryStatement   = pattern(`^[(\s]*(select|values|with|table)\b`)
	writingQuery     = pattern(`\b(insert|update|delete|merge|into|nextval|setval|set_config|share)\b`)
	sessionStatement = pattern(`^(set|reset|analyze|prepare|deallocate)\b`)
	dataStatement    = pattern(`^[(\s]*(insert|update|delete|merge|copy|with|execute|select|values)\b`)
	selectInto       = pattern(`^select\b.*\binto\b`)
	temporaryObject  = pattern(`^(create\s+(?:or\s+replace\s+)?)(?:global\s+|local\s+)?(?:temp|temporary|unlogged)\s`)
	localSetting     = pattern(`^set\s+local\b`)
	sendsQuery       = regexp.MustCompile(`\\(;|(g|gx|gset|gexec|gdesc)\b.*)`)
	dataFile         = regexp.MustCompile(`^\\set filename :abs_srcdir '(.*)'`)
	copyIn           = pattern(`^\s*copy\b.*\bfrom\s+(stdin|stdout|:'filename')`)
)

// readRegressScript reads a file of the suite. Its temporary objects become permanent objects of the schema.
func readRegressScript(t *testing.T, suite, name, schema string) (steps []regressStep) {
	script, data := extractCopyData(t, suite, readText(t, filepath.Join(suite, "sql", name+".sql")))
	line := 1
	for before, sql := range lexer.Statements(script) {
		line += strings.Count(before, "\n")
		s := regressStep{line: line, written: strings.TrimSuffix(sql, ";"), data: data[line], kind: schemaStep}
		line += strings.Count(sql, "\n")
		s.sql = localSetting.ReplaceAllString(temporaryObject.ReplaceAllString(s.written, "$1"), "SET")
		s.sql = strings.ReplaceAll(s.sql, "pg_temp.", schema+".")
		switch {
		case s.sql == "" || omittedStatement.MatchString(s.sql):
			continue
		case queryStatement.MatchString(s.sql) && !writingQuery.MatchString(s.sql):
			s.kind = queryStep
			if unstableQuery.MatchString(s.sql) {
				continue
			}
		case sessionStatement.MatchString(s.sql):
			s.kind = sessionStep
		case dataStatement.MatchString(s.sql) && !selectInto.MatchString(s.sql):
			s.kind = dataStep
		}
		steps = append(steps, s)
	}
	return steps
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// extractCopyData removes what only psql understands, and returns the rows of each COPY by its line number.
func extractCopyData(t *testing.T, suite, script string) (string, map[int]string) {
	lines, data, file := strings.Split(script, "\n"), map[int]string{}, ""
	for i, line := range lines {
		if m := dataFile.FindStringSubmatch(line); m != nil {
			file = filepath.Join(suite, m[1])
		}
		lines[i] = sendsQuery.ReplaceAllString(lines[i], ";")
		switch {
		case !copyIn.MatchString(lines[i]):
		case strings.Contains(line, ":'filename'") && file != "":
			lines[i], data[i+1] = strings.Replace(line, ":'filename'", "STDIN", 1), readText(t, file)
		default:
			rest := lines[i+1:]
			// A COPY that is expected to fail has no rows, and the next statement follows at once.
			end := slices.IndexFunc(rest, func(l string) bool { return l == `\.` || strings.HasSuffix(l, ";") })
			if end >= 0 && rest[end] == `\.` {
				data[i+1] = strings.Join(rest[:end], "\n")
				clear(rest[:end+1])
			}
		}
	}
	return strings.Join(lines, "\n"), data
}

// identifiers are the names in a statement that are not keywords.
func identifiers(sql string) (names []string) {
	scanned, _ := pg.Scan(sql) // a statement that cannot be scanned changes nothing
	for _, token := range scanned.GetTokens() {
		if token.Token == pg.Token_IDENT {
			names = append(names, strings.ToLower(sql[token.Start:token.End]))
		}
	}
	return names
}

// walkTree calls f for each node, and descends while f returns true.
func walkTree(tree *pg.ParseResult, f func(node any, path protopath.Path) bool) {
	_ = protorange.Options{Stable: true}.Range(tree.ProtoReflect(), func(v protopath.Values) error {
		last := v.Index(-1).Value.Interface()
		if m, ok := last.(protoreflect.Message); ok && !f(m.Interface(), v.Path) {
			return protorange.Break
		}
		return nil
	}, nil)
}

// readsTable reports whether a query names a relation other than its own WITH queries.
func readsTable(tree *pg.ParseResult) bool {
	var named, defined []string
	walkTree(tree, func(node any, _ protopath.Path) bool {
		switch n := node.(type) {
		case *pg.RangeVar:
			named = append(named, n.Relname)
		case *pg.CommonTableExpr:
			defined = append(defined, n.Ctename)
		}
		return true
	})
	return slices.ContainsFunc(named, func(name string) bool { return !slices.Contains(defined, name) })
}

// maxLifted is the number of constants of a query that are moved into a table.
const maxLifted = 3

// literalOnly matches the places in a tree where a subquery cannot replace a constant.
var literalOnly = regexp.MustCompile(`typmods|array_bounds|sort_clause|group_clause|distinct_clause|cycle_clause|limit_|_offset`)

// liftConstants makes a query without tables read its constants from a captured table. Otherwise the private PostgreSQL
// would answer it unchanged, and nothing would be tested. store returns a subquery that yields a constant, or "".
func liftConstants(sql string, store func(constant, typ string) string) string {
	tree, err := pg.Parse(sql)
	if err != nil {
		return sql
	}

	lifted := 0
	walkTree(tree, func(node any, path protopath.Path) bool {
		n, _ := node.(*pg.Node)
		if n.GetAConst() == nil && n.GetTypeCast().GetArg().GetAConst().GetSval() == nil {
			return true
		}
		if lifted == maxLifted || literalOnly.MatchString(path.String()) {
			return false
		}

		typ := "integer"
		switch c := n.GetAConst(); {
		case c == nil:
			null := &pg.Node{Node: &pg.Node_AConst{AConst: &pg.A_Const{Isnull: true}}}
			cast := &pg.Node{Node: &pg.Node_TypeCast{TypeCast: &pg.TypeCast{Arg: null, TypeName: n.GetTypeCast().TypeName}}}
			typ = strings.TrimPrefix(deparseExpression(cast), "NULL::")
		case c.GetFval() != nil:
			typ = "numeric"
		case c.GetIval() == nil:
			return false
		}

		if query, err := pg.Parse("SELECT " + store(deparseExpression(n), typ)); err == nil {
			for _, target := range query.Stmts[0].Stmt.GetSelectStmt().TargetList {
				n.Node = target.GetResTarget().Val.Node
				lifted++
			}
		}
		return false
	})

	if text, err := pg.Deparse(tree); err == nil && lifted > 0 {
		return text
	}
	return fmt.Sprintf("SELECT q.* FROM (%s\n) q, runner.constants c WHERE c.id = 0", strings.TrimSuffix(sql, ";"))
}
