package rewrite

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/ast"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// Column is one column of a relation as the mirror describes it. Generated marks one that replication leaves out,
// Kept one that the shadow keeps as PostgreSQL's text because it holds a value that DuckDB's type cannot.
type Column struct {
	Name            string
	OID             uint32
	TypMod          int32
	Generated, Kept bool
	Collation
}

// Relation is what a name of the statement stands for.
type Relation struct {
	OID     uint32
	Schema  string
	Name    string
	Columns []Column
	Key     []string // names of the primary key's columns
	// columns that this login may not see: name -> the SQL condition under which they are NULL
	Hidden     map[string]string
	Parent     bool      // it is partitioned or has child tables
	Bare       bool      // it is partitioned and has no partitions
	Sequence   bool      // the shadow has nothing of it
	Default    Collation // the database's
	Historical bool      // the columns are those of the time that the relation is read at, not today's
}

// Input is what the mirror said. Values are the constants' texts in the order of Constants followed by those of
// Plan.Constants; nil while a statement is only prepared, when the plan is good for its checks alone.
type Input struct {
	Relations  map[string]*Relation
	Types      map[uint32]Type   // of columns, but for those of package types
	Historical map[int]*Relation // those of a time in the past, by the location of their names
	Fields     []result.Field    // as announced; nil takes our own idea of the types
	Formats    []int16           // in which the client asks for them: 1 is binary; nil is text for all
	Constants  []Constant
	Values     []*string
	ISODates   bool // the session's DateStyle is ISO, so that dates cast to text look alike
	// all settings that change the text of values are those with which the primary wrote it
	Plain bool
	// so is lc_monetary
	Dollars bool
	// DuckDB counts in a time zone as PostgreSQL does, "" being the session's; nil before it runs
	Alike    func(zone string) bool
	UTC      bool // the session's time zone is that
	Fallback bool // the rows go to PostgreSQL, which reads the text of columns that are kept as text
	// functions and operators that may stand for versions of the primary's users: = for all comparisons, :: for casts
	Own map[string]bool
	// functions that may not give one row for each, such as aggregates
	Gathering map[string]bool
	Wide      bool // the plan must not be narrow
	// Interrupted returns an error once the statement is canceled or has timed out; it may be nil.
	Interrupted func() error
}

// relation is what a name stands for; nil if that is nothing of the shadow's.
func (in *Input) relation(rv *pg.RangeVar) *Relation {
	if rel := in.Historical[int(rv.Location)]; rel != nil {
		return rel
	}
	return in.Relations[nameOf(rv).Key()]
}

// Use is one relation that the plan reads: from the shadow or from memory.
type Use struct {
	CTE      string
	Relation *Relation  // nil for a function
	Period   ast.Period // zero for the session's
	Only     bool       // without the rows of its partitions and child tables
	Columns  []string
	Read     []bool // which of the relation's columns the statement names
	Function string // of schema foreshadow
	Args     []*string
	times    *times // nil for a function
}

// Unread names the relation's columns that the statement does not.
func (u *Use) Unread() (names []string) {
	for i, read := range u.Read {
		if !read {
			names = append(names, u.Relation.Columns[i].Name)
		}
	}
	return names
}

// Plan is the translated statement. SQL lacks only the definitions of Uses.
type Plan struct {
	body      string
	Uses      []Use
	Constants []Constant // those of Input, and then what the translation added
	// It computes with numerics in fewer digits than they can have. That is much faster, and an overflow is an error, after
	// which Input.Wide helps. Only queries with aggregates are narrow, since others may have sent rows by then.
	Narrow bool
}

// maxRelations bounds what DuckDB's planner is asked to join.
const maxRelations = 200

// FirstUserOID is the first that PostgreSQL gives to what users make.
const FirstUserOID = 16384

// Translate prints the statement for DuckDB or refuses it.
func (q *Query) Translate(in Input) (plan *Plan, err error) {
	defer func() {
		if r := recover(); r != nil {
			plan, err = nil, sqlerr.New(sqlerr.Internal, "the statement could not be translated: %v", r)
			if refused, ok := r.(refusal); ok {
				err = q.place(refused)
			}
		}
	}()
	if len(q.names) > maxRelations {
		raise(sqlerr.StatementTooComplex, fmt.Sprintf("the statement names more than %d relations", maxRelations))
	}
	asked := &constants{list: slices.Clone(in.Constants), places: map[string]int{}, values: in.Values, printed: q.printed}
	for i, c := range in.Constants {
		asked.places[c.SQL] = i
	}
	convert := &converter{in: &in, constants: asked}
	for _, r := range in.Relations {
		convert.collation = convert.collation.with(r.Default)
	}
	sel, names := q.stmt.GetSelectStmt(), new(aliases)
	exprs := &expressions{convert: convert, filters: map[*pg.BoolExpr]bool{}, folder: folder{}}
	from := &sources{q: q, in: &in, exprs: exprs, aliases: names,
		inOrder: sync.OnceValue(func() bool { return showsOrder(sel) })}
	t := &translator{from: from, exprs: exprs, convert: convert, aliases: names,
		mayFail: sync.OnceValue(func() bool { return mayFail(sel) }),
		limited: sync.OnceValue(func() bool { return hasLimit(sel) })}
	exprs.query = t.query
	body := convert.outermost(t.query(sel, nil), in.Fields)
	convert.spend(body)
	checkPlannable(body)
	return &Plan{body: body, Uses: from.uses, Constants: asked.list, Narrow: convert.narrowed}, nil
}

// place points a refusal at a character of the statement.
func (q *Query) place(r refusal) *sqlerr.Error {
	if r.at > 0 && int(r.at) <= len(q.sql) {
		return r.err.At(utf8.RuneCountInString(q.sql[:r.at]) + 1)
	}
	return r.err
}

// inlined says that the relation's definition stands wherever the body reads it, marked as place does. Of a table that is
// read several times DuckDB would otherwise make a copy first, with all rows that any place needs; what the agent computes
// is better computed once, and many partitions are better planned once.
func (u *Use) inlined() bool {
	r := u.Relation
	return r != nil && r.Schema != "foreshadow" && (u.Only || !r.Parent)
}

// place is how the body names the relation. Nothing of the client's has a zero byte.
func (u *Use) place() string {
	if u.inlined() {
		return "\x00" + u.CTE + "\x00"
	}
	return u.CTE
}

// query gives the columns that the body reads, by the relation's definition.
func (u *Use) query(definition string) string {
	columns := u.Columns
	if u.Relation != nil {
		columns = nil
		for i, read := range u.Read {
			if read {
				columns = append(columns, u.Columns[i])
			}
		}
		if columns == nil {
			columns = []string{"1 AS c0"}
		}
	}
	return "(SELECT " + strings.Join(columns, ", ") + " FROM (" + definition + ") AS s)"
}

// SQL joins the body with the definitions of its relations, in the order of Uses. A definition must yield the columns
// by name.
func (p *Plan) SQL(definitions []string) string {
	var with, places []string
	for i, u := range p.Uses {
		if query := u.query(definitions[i]); u.inlined() {
			places = append(places, u.place(), query)
		} else {
			with = append(with, u.CTE+" AS "+query)
		}
	}
	body := strings.NewReplacer(places...).Replace(p.body)
	if len(with) == 0 {
		return body
	}
	return "WITH " + strings.Join(with, ",\n") + "\n" + body
}
