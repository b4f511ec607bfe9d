package rewrite

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/ast"
	"foreshadow/sql/catalog"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Column is a relation's column as described by the mirror. Generated columns are not replicated. Kept columns are
// stored as text, because DuckDB's type cannot hold one of their values.
type Column struct {
	Name            string
	OID             uint32
	TypMod          int32
	Generated, Kept bool
	TextDomain      bool // the type may be the mirror's substitute for any type that it lacks
	Substitute      bool // the type is known to be based on such a substitute
	Collation
}

// ColumnsOf returns the result columns of a function of schema foreshadow.
func ColumnsOf(f catalog.Function) (columns []Column) {
	for _, c := range f.Columns {
		columns = append(columns, Column{Name: c.Name, OID: c.OID(), TypMod: -1})
	}
	return columns
}

// Relation is a resolved relation.
type Relation struct {
	OID     uint32
	Schema  string
	Name    string
	Columns []Column
	Key     []string // names of the primary key's columns
	// Numbers has the attribute numbers of Columns in the table and in each partition or child table, by OID.
	Numbers map[uint32][]int16
	// Hidden maps the columns that the login may not see to the SQL condition under which they are NULL.
	Hidden     map[string]string
	Parent     bool      // partitioned or has child tables
	Bare       bool      // partitioned, without partitions
	Sequence   bool      // not stored in the shadow
	Default    Collation // the database default
	Historical bool      // Columns are those at the queried time
}

// Input is the translator's input from the mirror. Values holds the texts of Plan.Constants, which start with
// Constants. It is nil at prepare time, when the plan serves only as a check.
type Input struct {
	Relations  map[string]*Relation
	Types      map[uint32]Type   // column types that package types does not list
	Historical map[int]*Relation // relations read at a past time, by name location
	Fields     []result.Field    // PostgreSQL's result columns; nil uses the inferred types
	Formats    []int16           // result formats: 1 is binary; nil means all text
	Constants  []Constant
	Values     []*string
	ISODates   bool // DateStyle is ISO, so casts of dates to text match DuckDB's
	// Plain means that all output settings match those with which the primary sent values.
	Plain bool
	// Dollars means the same for lc_monetary.
	Dollars bool
	// Alike reports whether DuckDB has PostgreSQL's rules for a zone ("" is the session's). It is nil at prepare time.
	Alike    func(zone string) bool
	UTC      bool // the session's time zone is UTC
	Fallback bool // the rows go to PostgreSQL, which can parse Kept columns
	// Own lists functions and operators that may be user-defined overloads. = stands for all comparisons, and :: for
	// casts.
	Own map[string]bool
	// Gathering lists the aggregate, window and set-returning functions.
	Gathering map[string]bool
	Wide      bool // forbids a Narrow plan
	// Interrupted returns an error once the statement is canceled or has timed out; it may be nil.
	Interrupted func() error
}

// relation returns the shadow relation that a name refers to, or nil.
func (in *Input) relation(rv *pg.RangeVar) *Relation {
	if rel := in.Historical[int(rv.Location)]; rel != nil {
		return rel
	}
	return in.Relations[nameOf(rv).Key()]
}

// Use is one relation that the plan reads, from the shadow or from memory.
type Use struct {
	CTE      string
	Relation *Relation  // nil for a function
	Period   ast.Period // zero for the session's time
	Only     bool       // exclude partitions and child tables
	Columns  []string
	Read     []bool // which columns the statement references
	Function string // of schema foreshadow
	Args     []*string
	bounds   *bounds // nil for a function
}

// Unread returns the names of the unreferenced columns.
func (u *Use) Unread() (names []string) {
	for i, read := range u.Read {
		if !read {
			names = append(names, u.Relation.Columns[i].Name)
		}
	}
	return names
}

// Expected describes the referenced columns as the mirror has them.
func (u *Use) Expected() history.Expected {
	e := history.Expected{Types: map[string]types.Class{}, Places: map[string]int{}, Numbers: u.Relation.Numbers}
	for i, c := range u.Relation.Columns {
		if u.Read[i] {
			e.Places[c.Name] = i
		}
		if u.Read[i] && !c.TextDomain {
			e.Types[c.Name] = types.ClassOf(c.OID, c.TypMod)
		}
	}
	return e
}

// Plan is a translated statement that still lacks the definitions of Uses.
type Plan struct {
	body      string
	Uses      []Use
	Constants []Constant // those of Input, followed by those that the translation added
	// Narrow means that the plan computes numerics with reduced precision, which is much faster. After an overflow
	// error, retry with Input.Wide. Only aggregating queries are narrow, since others may already have sent rows.
	Narrow bool
}

// FirstUserOID is the first OID that PostgreSQL assigns to user objects.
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

	refuseIf(q.inlined, -1, "functions that read tables are not supported by the shadow")
	asked := &constants{list: slices.Clone(in.Constants), places: map[string]int{}, values: in.Values, printed: q.printed}
	for i, c := range in.Constants {
		asked.places[c.SQL] = i
	}

	convert := &converter{in: &in, constants: asked}
	for _, r := range in.Relations {
		convert.collation = convert.collation.with(r.Default)
	}

	sel, names := q.stmt.GetSelectStmt(), new(aliases)
	exprs := &expressions{convert: convert, filters: map[*pg.BoolExpr]bool{}, constantNodes: constantCache{},
		conditions: map[*pg.Node]string{}, candidates: map[*pg.SelectStmt]string{}}
	from := &sources{q: q, in: &in, exprs: exprs, aliases: names,
		inOrder: sync.OnceValue(func() bool { return dependsOnInputOrder(sel) })}
	t := &translator{from: from, exprs: exprs, convert: convert, aliases: names,
		mayFail: sync.OnceValue(func() bool { return mayFail(sel) }),
		limited: sync.OnceValue(func() bool { return hasLimit(sel) })}
	exprs.query = t.query
	body := convert.outermost(t.query(sel, nil), in.Fields)
	convert.spend(body)
	checkPlannable(body)
	return &Plan{body: body, Uses: from.uses, Constants: asked.list, Narrow: convert.numerics.narrowed}, nil
}

// place converts a refusal's byte offset to an error position.
func (q *Query) place(r refusal) *sqlerr.Error {
	if r.at > 0 && int(r.at) <= len(q.sql) {
		return r.err.At(utf8.RuneCountInString(q.sql[:r.at]) + 1)
	}
	return r.err
}

// inlined reports whether the definition is substituted at every reference instead of being a CTE. DuckDB would
// materialize a CTE that is read several times. Computed relations and tables with many partitions remain CTEs, so that
// they are computed or planned once.
func (u *Use) inlined() bool {
	r := u.Relation
	return r != nil && r.Schema != "foreshadow" && (u.Only || !r.Parent)
}

// place returns the relation's name or placeholder in the body. Client text cannot contain a zero byte.
func (u *Use) place() string {
	if u.inlined() {
		return "\x00" + u.CTE + "\x00"
	}
	return u.CTE
}

// query selects the referenced columns from the relation's definition.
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

// SQL combines the body with the relations' definitions, given in the order of Uses. A definition must return the
// columns by name.
func (p *Plan) SQL(definitions []string) string {
	var with, places []string
	for i, u := range p.Uses {
		query := u.query(definitions[i])
		if u.inlined() {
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
