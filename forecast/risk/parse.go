package risk

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"
	"github.com/pganalyze/pg_query_go/v6/parser"
	"google.golang.org/protobuf/reflect/protoreflect"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/sqlerr"
)

// Script is a parsed migration.
type Script struct {
	statements []*statement
	psql       bool // it is written for psql, which sends statement after statement
}

// statement is one statement with its place in the script; offset counts characters.
type statement struct {
	text   string
	offset int
	node   *pg.Node
	newer  newer
	end    int    // in bytes, where its text ends in the script
	data   string // the rows that follow COPY ... FROM STDIN
}

// Parse reads a script. It fails for syntax errors, with their position, and for scripts without any statement. psql's
// own commands and COPY data are only recognized where PostgreSQL's parser fails.
func Parse(sql string) (*Script, error) {
	s, err := parse(sql)
	if err != nil {
		if plain, rows, ok := forPsql(sql); ok {
			if s, err = parse(plain); err == nil {
				err = s.take(sql, rows)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	if len(s.statements) == 0 {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "the script has no statement")
	}
	return s, nil
}

// assessable refuses scripts that change nothing by what they say. To run one is another matter: a SELECT may call a
// function that fills a column.
func (s *Script) assessable() error {
	if slices.ContainsFunc(s.statements, func(st *statement) bool { return !companion(st.node) }) {
		return nil
	}
	return sqlerr.New(sqlerr.FeatureNotSupported, "there is no schema change to assess").
		WithHint("Give ALTER, CREATE, DROP and the like; UPDATE, DELETE and INSERT of a migration may stand among them.")
}

// parse reads statements as PostgreSQL does.
func parse(sql string) (*Script, error) {
	pieces, err := pgquery.Split(sql)
	if err != nil {
		return nil, syntaxError(sql, 0, err)
	}
	s := &Script{}
	from, counted, offset := 0, 0, 0 // offset characters stand before the byte counted
	for _, text := range pieces {
		if text == "" {
			continue
		}
		at := from + strings.Index(sql[from:], text)
		if err := nothing(sql, from, at); err != nil {
			return nil, err
		}
		from = at + len(text)
		text = text[comments(text):]
		at = from - len(text)
		counted, offset = at, offset+utf8.RuneCountInString(sql[counted:at])
		st := &statement{text: text, offset: offset, end: from}
		if st.node, st.newer, err = read(text); err != nil {
			return nil, syntaxError(text, st.offset, err)
		}
		if st.node != nil { // a comment
			s.statements = append(s.statements, st)
		}
	}
	return s, nothing(sql, from, len(sql))
}

// comments is where a statement begins behind the comments in front of it, which would stand for it in a report.
func comments(text string) int {
	if !strings.HasPrefix(text, "--") && !strings.HasPrefix(text, "/*") {
		return 0
	}
	if scan, err := pgquery.Scan(text); err == nil {
		for _, t := range scan.Tokens {
			if t.Token != pg.Token_SQL_COMMENT && t.Token != pg.Token_C_COMMENT {
				return int(t.Start)
			}
		}
	}
	return 0
}

// nothing holds that there is no statement between two places. The scanner passes over those without any key word, such
// as one whose first word is misspelt.
func nothing(sql string, from, to int) error {
	between := sql[from:to]
	if strings.Trim(between, "; \t\r\n") == "" {
		return nil
	}
	if _, err := pgquery.Parse(between); err != nil {
		return syntaxError(between, utf8.RuneCountInString(sql[:from]), err)
	}
	return nil
}

// read parses one statement, in the grammar of PostgreSQL 17 or else with what 18 added.
func read(text string) (*pg.Node, newer, error) {
	tree, err := pgquery.Parse(text)
	var n newer
	if err != nil {
		plain, found, ok := older(text)
		if !ok {
			return nil, n, err
		}
		again, errAgain := pgquery.Parse(plain)
		if errAgain != nil {
			return nil, n, err
		}
		tree, n = again, found
	}
	if len(tree.Stmts) == 0 {
		return nil, n, nil
	}
	return tree.Stmts[0].Stmt, n, nil
}

// companion reports whether a statement accompanies changes without being one.
func companion(n *pg.Node) bool {
	switch n.Node.(type) {
	case *pg.Node_TransactionStmt, *pg.Node_VariableSetStmt, *pg.Node_VariableShowStmt, *pg.Node_SelectStmt,
		*pg.Node_ExplainStmt:
		return true
	}
	return false
}

// syntaxError words an error of PostgreSQL's parser.
func syntaxError(text string, offset int, err error) error {
	if sqlerr.Code(err) == sqlerr.StatementTooComplex {
		return err
	}
	e := sqlerr.New(sqlerr.SyntaxError, "%s", err.Error())
	var pe *parser.Error
	if errors.As(err, &pe) {
		e = sqlerr.New(sqlerr.SyntaxError, "%s", pe.Message)
		if at := pe.Cursorpos - 1; at >= 0 && at <= len(text) {
			return e.At(offset + utf8.RuneCountInString(text[:at]) + 1)
		}
	}
	return e
}

// at puts an error at a place of the statement, which the parser gives in bytes.
func (s *statement) at(e *sqlerr.Error, location int32) *sqlerr.Error {
	if s.newer.any() || location < 0 || int(location) > len(s.text) {
		return e
	}
	return e.At(s.offset + utf8.RuneCountInString(s.text[:location]) + 1)
}

// changed is the statement after a change of its tree, for a safer way; nothing if it is of 18's grammar.
func (s *statement) changed(change func(n *pg.Node)) []string {
	tree, err := pgquery.Parse(s.text)
	if err != nil {
		return nil
	}
	change(tree.Stmts[0].Stmt)
	return deparsed(tree.Stmts[0].Stmt)
}

// Names are what the script calls relations, types and functions, as CatalogSQL wants them.
func (s *Script) Names() (relations, types, functions []string) {
	for _, st := range s.statements {
		walk(st.node, func(m any) {
			switch m := m.(type) {
			case *pg.RangeVar:
				relations = append(relations, key(m))
			case *pg.TypeName:
				types = append(types, typeKey(m))
			case *pg.FuncCall:
				functions = append(functions, last(m.Funcname))
			case *pg.DropStmt:
				for _, o := range m.Objects {
					relations = append(relations, dropped(m.RemoveType, o)...)
				}
			case *pg.CommentStmt:
				relations = append(relations, dropped(m.Objtype, m.Object)...)
			case *pg.AlterDomainStmt:
				types = append(types, quoted(m.TypeName))
			case *pg.Constraint:
				if m.Indexname != "" {
					relations = append(relations, quote(m.Indexname))
				}
			}
		})
	}
	for _, l := range []*[]string{&relations, &types, &functions} {
		slices.Sort(*l)
		*l = slices.DeleteFunc(slices.Compact(*l), func(n string) bool { return n == "" })
	}
	return relations, types, functions
}

// spoken returns words in DO blocks and function bodies that may be names of relations.
func (s *Script) spoken() (out []string) {
	for _, st := range s.statements {
		n := st.node
		if n.GetDoStmt() == nil && n.GetCreateFunctionStmt() == nil {
			continue
		}
		walk(n, func(m any) {
			if body, ok := m.(*pg.String); ok && strings.ContainsAny(body.Sval, " \n") {
				out = append(out, words(body.Sval, maxQuoting)...)
			}
		})
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// maxQuoting is the depth of nested string constants up to which they are searched for names.
const maxQuoting = 5

// unquoted is the text of a string constant. Backslash escapes stay as they are.
func unquoted(constant string) string {
	if constant[0] == '$' {
		tag := strings.IndexByte(constant[1:], '$') + 2
		return constant[tag : len(constant)-tag]
	}
	_, text, _ := strings.Cut(constant, "'")
	return strings.ReplaceAll(strings.TrimSuffix(text, "'"), "''", "'")
}

// words are the names in a piece of code, each as it is and with the one before it as its schema; those of the system
// are left out.
func words(code string, depth int) (out []string) {
	scan, err := pgquery.Scan(code)
	if err != nil || depth == 0 {
		return nil
	}
	before, dot := "", false
	for _, t := range scan.Tokens {
		word := code[t.Start:t.End]
		switch {
		case t.Token == pg.Token_ASCII_46:
			dot = true
			continue
		case t.Token == pg.Token_SCONST: // dynamic SQL
			out = append(out, words(unquoted(word), depth-1)...)
			word = ""
		case strings.HasPrefix(word, `"`):
		case t.Token == pg.Token_IDENT || t.KeywordKind == pg.KeywordKind_UNRESERVED_KEYWORD:
			word = quote(strings.ToLower(word))
		default:
			word = ""
		}
		if word != "" && !strings.HasPrefix(word, `"pg_`) && before != `"information_schema"` &&
			before != `"pg_catalog"` {
			out = append(out, word)
			if dot && before != "" {
				out = append(out, before+"."+word)
			}
		}
		before, dot = word, false
	}
	return out
}

// dropped names the relations that an object of DROP or COMMENT stands for: its own name, or the one of the table that
// it is on.
func dropped(kind pg.ObjectType, object *pg.Node) []string {
	items := object.GetList().GetItems()
	switch kind {
	case pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_INDEX, pg.ObjectType_OBJECT_VIEW,
		pg.ObjectType_OBJECT_MATVIEW, pg.ObjectType_OBJECT_SEQUENCE,
		pg.ObjectType_OBJECT_FOREIGN_TABLE:
		return []string{quoted(items)}
	case pg.ObjectType_OBJECT_TRIGGER, pg.ObjectType_OBJECT_POLICY, pg.ObjectType_OBJECT_RULE,
		pg.ObjectType_OBJECT_COLUMN, pg.ObjectType_OBJECT_TABCONSTRAINT:
		if len(items) > 1 {
			return []string{quoted(items[:len(items)-1])}
		}
	}
	return nil
}

// walk calls f for every message of a tree.
func walk(m protoreflect.ProtoMessage, f func(any)) {
	f(m)
	m.ProtoReflect().Range(func(d protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case d.Kind() != protoreflect.MessageKind:
		case d.IsList():
			for i := range v.List().Len() {
				walk(v.List().Get(i).Message().Interface(), f)
			}
		default:
			walk(v.Message().Interface(), f)
		}
		return true
	})
}
