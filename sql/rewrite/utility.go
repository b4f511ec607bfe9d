package rewrite

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
)

// The directions of FETCH and MOVE. Any other is forward.
const (
	Backward = pg.FetchDirection_FETCH_BACKWARD
	Absolute = pg.FetchDirection_FETCH_ABSOLUTE
	Relative = pg.FetchDirection_FETCH_RELATIVE
)

// All is the count of FETCH ALL.
const All = int64(1<<63 - 1)

// Fetch is a FETCH or a MOVE.
type Fetch struct {
	Cursor    string
	Move      bool
	Direction pg.FetchDirection
	Count     int64
}

// Fetch reads a FETCH or MOVE; ok is false for any other statement.
func (q *Query) Fetch() (f Fetch, ok bool) {
	n := q.stmt.GetFetchStmt()
	return Fetch{n.GetPortalname(), n.GetIsmove(), n.GetDirection(), n.GetHowMany()}, n != nil
}

// Declared is a DECLARE CURSOR.
type Declared struct {
	Cursor                   string
	Binary, Scroll, NoScroll bool
}

// Cursor option bits, as set by PostgreSQL's parser.
const (
	optionBinary   = 1
	optionScroll   = 2
	optionNoScroll = 4
	optionHold     = 32
)

// Declared reads a DECLARE CURSOR; ok is false for any other statement.
func (q *Query) Declared() (d Declared, ok bool) {
	n := q.stmt.GetDeclareCursorStmt()
	is := func(option int32) bool { return n.GetOptions()&option != 0 }
	return Declared{n.GetPortalname(), is(optionBinary), is(optionScroll), is(optionNoScroll)}, n != nil
}

// MayCloseCursors reports whether the statement may close cursors.
func (q *Query) MayCloseCursors() bool {
	return q.stmt.GetTransactionStmt() != nil || q.stmt.GetDiscardStmt() != nil || q.stmt.GetClosePortalStmt() != nil
}

// Notified returns the channel of a NOTIFY, or "" for any other statement.
func (q *Query) Notified() string { return q.stmt.GetNotifyStmt().GetConditionname() }

// Listened returns the channel of a LISTEN, or "" for any other statement.
func (q *Query) Listened() string { return q.stmt.GetListenStmt().GetConditionname() }

// Listens reports whether the statement may change the set of LISTEN channels.
func (q *Query) Listens() bool {
	return q.stmt.GetListenStmt() != nil || q.stmt.GetUnlistenStmt() != nil || q.stmt.GetDiscardStmt() != nil
}

// PreparedName returns the name that a PREPARE defines, or "" for any other statement.
func (q *Query) PreparedName() string { return q.stmt.GetPrepareStmt().GetName() }

// Arguments returns the argument expressions of an EXECUTE or, for a PREPARE, a NULL of each declared type.
func (q *Query) Arguments() (out []string, _ error) {
	args := slices.Clone(q.stmt.GetExecuteStmt().GetParams())
	for _, t := range q.stmt.GetPrepareStmt().GetArgtypes() {
		args = append(args, castNode(&pg.Node{Node: &pg.Node_AConst{AConst: &pg.A_Const{Isnull: true}}}, t.GetTypeName()))
	}
	for _, arg := range args {
		text, err := deparse(arg)
		if err != nil {
			return nil, err
		}
		out = append(out, text)
	}
	return out, nil
}

// Executed returns the statement name of an EXECUTE or EXPLAIN EXECUTE; ok is false for any other statement.
func (q *Query) Executed() (name string, explained, ok bool) {
	inner := q.stmt.GetExplainStmt().GetQuery().GetExecuteStmt()
	n := cmp.Or(inner, q.stmt.GetExecuteStmt())
	return n.GetName(), inner != nil, n != nil
}

// ExplainOptions returns an EXPLAIN's options by name.
func (q *Query) ExplainOptions() map[string]string {
	options := map[string]string{}
	for _, o := range q.stmt.GetExplainStmt().GetOptions() {
		options[o.GetDefElem().Defname] = optionText(o.GetDefElem().Arg)
	}
	return options
}

// Inner returns the query inside a COPY, DECLARE, PREPARE or EXPLAIN, and its byte range. It rebases the tree's
// locations in place, so it can be called only once.
func (q *Query) Inner() (inner *pg.ParseResult, start, end int) {
	var query *pg.Node
	begin, end := 0, len(q.sql)
	tokens, depth := q.tokens()
	switch n := pgquery.Content(q.stmt).(type) {
	case *pg.CopyStmt:
		query, begin = n.Query, 1+index(tokens, pg.Token_ASCII_40)
		end = int(tokens[begin+slices.Index(depth[begin:], 0)].Start)
	case *pg.ExplainStmt:
		query, begin = n.Query, explainPrefixLength(tokens)
	case *pg.DeclareCursorStmt: // FOR and AS are reserved, so no earlier name can match
		query, begin = n.Query, 1+index(tokens, pg.Token_FOR)
	case *pg.PrepareStmt:
		query, begin = n.Query, 1+index(tokens, pg.Token_AS)
	}

	start = int(tokens[begin-1].End)
	relocate(query, func(at int32) int32 {
		if at >= int32(start) {
			return at - int32(start)
		}
		return at
	})
	return tree(query), start, end
}

// explainPrefixLength counts the tokens of EXPLAIN and its options. A parenthesis can open either an option list or the
// query.
func explainPrefixLength(tokens []*pg.ScanToken) int {
	i := 1
	for i < len(tokens) && (tokens[i].Token == pg.Token_ANALYZE || tokens[i].Token == pg.Token_ANALYSE ||
		tokens[i].Token == pg.Token_VERBOSE) {
		i++
	}
	if i == 1 && len(tokens) > 2 && tokens[1].Token == pg.Token_ASCII_40 && !beginsQuery(tokens[2].Token) {
		return index(tokens, pg.Token_ASCII_41) + 1
	}
	return i
}

func beginsQuery(t pg.Token) bool {
	return t == pg.Token_SELECT || t == pg.Token_WITH || t == pg.Token_VALUES || t == pg.Token_TABLE ||
		t == pg.Token_ASCII_40
}
