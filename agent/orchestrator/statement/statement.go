// Package statement reads the texts of pg_stat_statements, in which $1, $2 stand for constants. It makes them
// acceptable to PREPARE, and tells what each parameter is for, so that predictive instances can run and explain them.
// It knows no server: what only a catalog can tell is left to its callers.
package statement

import (
	"errors"
	"fmt"
	"math/bits"
	"regexp"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"
	"github.com/pganalyze/pg_query_go/v6/parser"

	"foreshadow/sql/pgquery"
)

// Kind says how a statement can be run.
type Kind int

const (
	Read        Kind = iota // SELECT; it may lock rows, or call functions that write
	Write                   // INSERT, UPDATE, DELETE, MERGE, also within WITH
	Transaction             // BEGIN, COMMIT, SAVEPOINT and the like
	Session                 // SET, DISCARD, DEALLOCATE and the like: it concerns its own session only
	Utility                 // all else that PREPARE does not accept
)

func (k Kind) String() string {
	return [...]string{"read", "write", "transaction", "session", "utility"}[k]
}

// Place is where in a statement a parameter stands.
type Place int

const (
	Other    Place = iota // the text does not tell
	Equal                 // = column
	Range                 // <, <=, > or >= column; BETWEEN gives two of them
	Pattern               // LIKE, ILIKE, SIMILAR TO, ~ and their negations
	In                    // an element of IN (...), or an array of any length if List is set
	Limit                 // LIMIT
	Offset                // OFFSET
	Insert                // a value of a new row
	Set                   // a new value of a column
	Field                 // a field of a time, such as 'month', for extract or date_trunc
	Part                  // a part of the column's value, such as a key, an element or a word, or an operand beside the column
	Wildcard              // the first or last of the strings that are concatenated to a pattern
)

func (p Place) String() string {
	return [...]string{"other", "equal", "range", "pattern", "in", "limit", "offset", "insert", "set", "field", "part",
		"wildcard"}[p]
}

// Relation is one mention of a table or view. A table that is joined to itself has two.
type Relation struct {
	Schema  string // empty where the text has none: search_path decides
	Name    string
	Written bool
}

// Parameter is what the text tells about $Number. A parameter that is used twice has the use that tells more.
type Parameter struct {
	Number   int
	Place    Place
	Operator string // of Equal, Range and Pattern, as if the column stood on its left side: <, >=, LIKE, !~*; of Part: @>, ->>
	// Column is what it is compared with or stored into; empty if that is not known. Relations has the indexes in
	// Statement.Relations of those that may have this column: one where the text tells, else all in question.
	Column    string
	Relations []int
	// Expression over Column is compared, such as lower(email); empty for the column itself.
	Expression string
	// Ordinal is the place in the table, from 1, where an INSERT has no list of columns.
	Ordinal int
	// Element counts the elements of IN (...) and the rows of VALUES, from 0. Of a key in a document it is the depth.
	Element int
	// List is set where an array is wanted.
	List bool
	// Distance is the operator where the value is not compared or stored itself, but added to something or subtracted:
	// - in created > now() - $1 and in stock = stock - $1.
	Distance string
	// Negated is set where rows are found that do not have the value: behind <>, NOT IN, NOT LIKE, or within NOT (...).
	Negated bool
	// Optional is set if the parameter is tested for NULL, InArray if it is an element of ARRAY[...].
	Optional, InArray bool
}

// Join is the condition that a column of one relation equals that of another one. Both are indexes in
// Statement.Relations.
type Join struct {
	Left, Right             int
	LeftColumn, RightColumn string
}

// Statement is a text that was understood.
type Statement struct {
	// Text is for people and reports: without constants and comments.
	Text string
	// SQL is accepted by PREPARE on PostgreSQL 14 to 18 if Kind is Read or Write. Its parameters have the numbers of
	// the original text.
	SQL        string
	Kind       Kind
	Command    string // SELECT, INSERT, SET; behind WITH it is that of the main statement
	Relations  []Relation
	Joins      []Join
	Parameters []Parameter // by number
	Upsert     bool        // INSERT ... ON CONFLICT
	Aggregate  bool        // it returns one row of aggregates, whether or not it finds any
}

// ErrCut is the error of a text that does not go on to its end.
var ErrCut = errors.New("the statement's text was cut off (track_activity_query_size limits it)")

// ErrHidden is the error of a text that the role that read pg_stat_statements may not see.
var ErrHidden = errors.New("the statement's text is hidden (the role that reads it needs pg_read_all_stats)")

// glued finds a parameter that stands for a constant right behind a word: ELSE'x' becomes ELSE$1.
var glued = regexp.MustCompile(`(?i)\b(select|when|then|else|and|or|not|in|like|ilike|between|by|limit|offset|returning)(\$\d)`)

// Parse reads one statement. PREPARE and DECLARE CURSOR give the statement within. The errors hold no part of the text.
func Parse(text string) (Statement, error) { return ParseAhead(text, 0) }

// ParseAhead reads a statement that is to run as if the server's clock were ahead: now() - $1 becomes
// (now() + '90 days') - $1. A predictive instance has rows up to its horizon, and is to be asked for the newest of them.
func ParseAhead(text string, ahead time.Duration) (Statement, error) {
	if strings.TrimSpace(text) == "<insufficient privilege>" {
		return Statement{}, ErrHidden
	}
	tree, err := pgquery.Parse(text)
	if spaced := glued.ReplaceAllString(text, "$1 $2"); err != nil && spaced != text {
		return ParseAhead(spaced, ahead)
	}
	switch {
	case cut(text, err):
		return Statement{}, ErrCut
	case err != nil:
		return Statement{}, fmt.Errorf("read statement: %w", anonymous(err))
	case len(tree.Stmts) != 1:
		return Statement{}, fmt.Errorf("read statement: there are %d statements in one text", len(tree.Stmts))
	}
	scanned, err := pgquery.Scan(text)
	if err != nil {
		return Statement{}, fmt.Errorf("read statement: %w", anonymous(err))
	}
	sql := &editor{text: text, ahead: ahead}
	for _, t := range scanned.Tokens {
		if t.Token != pg.Token_SQL_COMMENT && t.Token != pg.Token_C_COMMENT {
			sql.tokens = append(sql.tokens, t)
		}
	}
	node := tree.Stmts[0].Stmt
	switch node.Node.(type) {
	case *pg.Node_PrepareStmt:
		return ParseAhead(sql.after(pg.Token_AS), ahead)
	case *pg.Node_DeclareCursorStmt:
		return ParseAhead(sql.after(pg.Token_FOR), ahead)
	}
	return (&reader{sql: sql, version: tree.Version, params: map[int32]*Parameter{}}).read(node)
}

// read gives what is known of a parsed statement.
func (r *reader) read(node *pg.Node) (Statement, error) {
	r.out.Kind, r.out.Command = kind(node)
	if r.out.Command == "" {
		r.out.Command = strings.ToUpper(r.sql.word(0))
	}
	r.out.Text = readable(r.sql.text, r.out.Command)
	r.out.SQL = strings.TrimRight(strings.TrimSpace(r.sql.text), "; \n\t")
	if r.out.Kind != Read && r.out.Kind != Write {
		return r.out, nil
	}
	r.query(node, nil, nil)
	if s := node.GetSelectStmt(); len(s.GetTargetList()) > 0 && len(s.GroupClause) == 0 {
		f := s.TargetList[0].GetResTarget().GetVal().GetFuncCall()
		r.out.Aggregate = slices.Contains(aggregates, name(f.GetFuncname())) && f.Over == nil
	}
	r.typeNullTests()
	r.sql.separate()
	if slices.ContainsFunc(r.out.Relations, func(rel Relation) bool { return rel.Written }) {
		r.out.Kind = Write
	}
	r.out.SQL = strings.TrimRight(strings.TrimSpace(r.sql.edited()), "; \n\t")
	for _, p := range r.params {
		r.out.Parameters = append(r.out.Parameters, *p)
	}
	slices.SortFunc(r.out.Parameters, func(a, b Parameter) int { return a.Number - b.Number })
	if _, err := pgquery.Parse(r.out.SQL); err != nil {
		return Statement{}, fmt.Errorf("make statement runnable: %w", anonymous(err))
	}
	return r.out, nil
}

// kind tells statements apart. The command is empty where it is the first word.
func kind(node *pg.Node) (Kind, string) {
	switch n := node.Node.(type) {
	case *pg.Node_SelectStmt:
		if n.SelectStmt.IntoClause != nil {
			return Utility, ""
		}
		return Read, "SELECT"
	case *pg.Node_InsertStmt:
		return Write, "INSERT"
	case *pg.Node_UpdateStmt:
		return Write, "UPDATE"
	case *pg.Node_DeleteStmt:
		return Write, "DELETE"
	case *pg.Node_MergeStmt:
		return Write, "MERGE"
	case *pg.Node_TransactionStmt:
		return Transaction, ""
	case *pg.Node_VariableSetStmt, *pg.Node_VariableShowStmt, *pg.Node_DiscardStmt, *pg.Node_DeallocateStmt,
		*pg.Node_ConstraintsSetStmt, *pg.Node_ClosePortalStmt, *pg.Node_FetchStmt, *pg.Node_ListenStmt,
		*pg.Node_UnlistenStmt:
		return Session, ""
	}
	return Utility, ""
}

// cut reports whether a text ends too early: in the middle of a sentence, or where a limit in bytes ends it, which
// could leave an UPDATE without its WHERE.
func cut(text string, err error) bool {
	var e *parser.Error
	if errors.As(err, &e) {
		return strings.HasSuffix(e.Message, "at end of input") || strings.HasPrefix(e.Message, "unterminated ")
	}
	const smallest = 1024 // the default of track_activity_query_size; one byte of it ends the string
	return len(text) >= smallest-1 && bits.OnesCount(uint(len(text)+1)) == 1
}

// anonymous removes what PostgreSQL's parser quotes, which may be a constant.
func anonymous(err error) error {
	message, _, _ := strings.Cut(err.Error(), ` at or near "`)
	message, _, _ = strings.Cut(message, `: "`)
	return errors.New(message)
}
