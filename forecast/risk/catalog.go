package risk

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/online"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// CatalogSQL returns a Catalog as JSON. Its parameters are the three lists of a script's Names.
//
//go:embed catalog.sql
var CatalogSQL string

// Catalog describes every object that a script names, and related objects.
type Catalog struct {
	Version      int               `json:"version"` // major version
	TimeZone     string            `json:"time_zone"`
	AccessMethod string            `json:"access_method"` // default for new tables
	Named        map[string]uint32 `json:"names"`
	Relations    []*Relation       `json:"relations"`
	TypeNames    map[string]uint32 `json:"type_names"`
	Types        []Type            `json:"types"`
	Casts        [][2]uint32       `json:"casts"`    // binary-coercible type pairs
	Volatile     []string          `json:"volatile"` // volatile functions
	Hidden       []uint32          `json:"hidden"`   // relations that the role may not read

	unverified map[string]bool // statements with a RowCheck that only the trial run can decide

	// writeTypeChange queries the session that the catalog came from. It is nil if there is none.
	writeTypeChange func(change online.TypeChange, label string) (typeScript, error)
}

// Relation is a table, view, sequence, index or composite type. For an index, only the name and the table are known.
type Relation struct {
	OID          uint32       `json:"oid"`
	Name         string       `json:"name"` // schema.name
	Kind         RelationKind `json:"kind"`
	Persistence  string       `json:"persistence"`
	Identity     string       `json:"replica_identity"` // as in pg_class.relreplident
	Readable     bool         `json:"readable"`         // by the requesting role
	AccessMethod string       `json:"access_method"`
	Tablespace   string       `json:"tablespace"`
	Grants       []Grant      `json:"grants"`
	Columns      []Column     `json:"columns"`
	Indexes      []Index      `json:"indexes"`
	Constraints  []Constraint `json:"constraints"`
	Views        []ViewUse    `json:"views"`
	Sequences    []Sequence   `json:"sequences"`
	Triggers     []string     `json:"triggers"` // triggers that every UPDATE fires
	Strategy     string       `json:"strategy"` // partitioning strategy: r, l or h
	Key          []int16      `json:"key"`      // partition key columns
	Default      uint32       `json:"default"`  // default partition
	Parents      []uint32     `json:"parents"`
	Children     []uint32     `json:"children"`
	Table        *Relation    `json:"-"` // the table of an index or sequence
	Unread       string       `json:"-"` // why its rows could not be copied for the trial run
	Copied       int          `json:"-"` // rows copied if only a part was copied; otherwise 0
	Filled       int          `json:"-"` // rows copied
	// Least is a lower bound on the row count. It is set only if all rows that the script updates or deletes were
	// copied.
	Least int `json:"-"`

	freed []string // names of constraints and indexes that earlier statements drop
}

// Column is a row of pg_attribute.
type Column struct {
	Number    int16  `json:"number"`
	Name      string `json:"name"`
	Type      uint32 `json:"type"`
	Mod       int32  `json:"mod"`
	NotNull   bool   `json:"not_null"`
	Generated bool   `json:"generated"`
	Feeds     string `json:"feeds"` // generated columns that depend on it
}

// Grant is a set of privileges on a relation or its columns.
type Grant struct {
	What string `json:"what"`
	Whom string `json:"whom"`
}

// Index is one index of a table; Columns has 0 for an expression.
type Index struct {
	OID         uint32  `json:"oid"`
	Name        string  `json:"name"`
	Columns     []int16 `json:"columns"`
	Uses        []int16 `json:"uses"` // includes expressions and the predicate
	Unique      bool    `json:"unique"`
	Primary     bool    `json:"primary"`
	Identity    bool    `json:"identity"` // is the replica identity
	Valid       bool    `json:"valid"`
	Whole       bool    `json:"whole"`       // not partial
	Expressions bool    `json:"expressions"` // has expressions in its key or predicate
	Parent      uint32  `json:"parent"`
	Definition  string  `json:"definition"` // as CREATE INDEX
}

// using returns the part of the index definition after USING.
func (i Index) using() string {
	_, text, _ := strings.Cut(i.Definition, " USING ")
	return text
}

func (i Index) method() string {
	method, _, _ := strings.Cut(i.using(), " ")
	return method
}

// Constraint is one constraint of a table.
type Constraint struct {
	Name       string         `json:"name"`
	Type       ConstraintType `json:"type"`
	Columns    []int16        `json:"columns"`
	Valid      bool           `json:"valid"`
	Temporal   bool           `json:"temporal"` // WITHOUT OVERLAPS or PERIOD
	Unenforced bool           `json:"unenforced"`
	References uint32         `json:"references"`
	Referenced []int16        `json:"referenced"`
	Index      uint32         `json:"index"`
	Check      string         `json:"check"`    // the expression of a CHECK
	Foreign    string         `json:"foreign"`  // definition of a foreign key; empty for derived ones
	Deferral   string         `json:"deferral"` // such as DEFERRABLE INITIALLY DEFERRED
}

// ViewUse is a view that reads a column or, if Column is 0, any part of the table.
type ViewUse struct {
	OID    uint32 `json:"oid"`
	Column int16  `json:"column"`
}

// Sequence is a sequence owned by a column.
type Sequence struct {
	OID      uint32 `json:"oid"`
	Name     string `json:"name"`
	Column   int16  `json:"column"`
	Identity bool   `json:"identity"`
}

// Type is a data type. Base and Mod apply to domains.
type Type struct {
	OID         uint32 `json:"oid"`
	Name        string `json:"name"`
	Kind        string `json:"kind"`
	Base        uint32 `json:"base"`
	Mod         int32  `json:"mod"`
	Constrained bool   `json:"constrained"`
}

type querier = func(ctx context.Context, sql string, args ...string) ([][]*string, error)

// Catalog reads the catalog for a script. It fails if the script has no change to assess.
func (s *Script) Catalog(ctx context.Context, query querier) (*Catalog, error) {
	if err := s.assessable(); err != nil {
		return nil, err
	}
	return s.readCatalog(ctx, query, s.searchPath())
}

// readCatalog reads the catalog entries for everything that the script names, searching the schemas in path first. Relations
// that appear only inside procedural code are left out of Named, because the words may not refer to them.
func (s *Script) readCatalog(ctx context.Context, query querier, path []string) (*Catalog, error) {
	relations, types, functions := s.Names()
	names := slices.Concat(relations, s.namesInCode())
	for _, name := range names[:len(names):len(names)] {
		for _, schema := range path {
			names = append(names, qualify(schema, name))
		}
	}

	rows, err := query(ctx, CatalogSQL, quote.Array(names), quote.Array(types), quote.Array(functions))
	if err != nil {
		return nil, fmt.Errorf("ask for the catalog: %w", err)
	}
	c, err := ReadCatalog(*rows[0][0])
	if err != nil {
		return nil, err
	}

	for _, name := range relations {
		for _, schema := range slices.Backward(path) {
			if oid := c.Named[qualify(schema, name)]; oid != 0 {
				c.Named[name] = oid
			}
		}
	}

	c.writeTypeChange = func(change online.TypeChange, label string) (typeScript, error) {
		return writeTypeChange(ctx, query, change, label)
	}
	maps.DeleteFunc(c.Named, func(name string, _ uint32) bool { return !slices.Contains(relations, name) })
	c.forgetSystem(s.targets())
	return c, nil
}

// targets returns the relations that the script names outside FROM clauses.
func (s *Script) targets() map[string]bool {
	read, other := map[*pg.RangeVar]bool{}, map[string]bool{}
	from := func(items ...*pg.Node) {
		for _, item := range items {
			read[item.GetRangeVar()] = true
		}
	}

	for _, st := range s.statements {
		pgquery.Each(st.node, func(m any) { // parents are visited before their children
			switch m := m.(type) {
			case *pg.SelectStmt:
				from(m.FromClause...)
			case *pg.UpdateStmt:
				from(m.FromClause...)
			case *pg.DeleteStmt:
				from(m.UsingClause...)
			case *pg.MergeStmt:
				from(m.SourceRelation)
			case *pg.JoinExpr:
				from(m.Larg, m.Rarg)
			case *pg.RangeVar:
				other[key(m)] = other[key(m)] || !read[m]
			case *pg.DropStmt:
				for _, name := range dropped(m.RemoveType, m.Objects...) {
					other[name] = true
				}
			}
		})
	}
	return other
}

// forgetSystem removes system catalogs that are only read. The copy has its own, and reading them blocks no clients.
func (c *Catalog) forgetSystem(targets map[string]bool) {
	maps.DeleteFunc(c.Named, func(name string, oid uint32) bool {
		target, named := targets[name]
		return named && !target && c.relation(oid).system()
	})
	named := slices.Collect(maps.Values(c.Named))
	c.Relations = slices.DeleteFunc(c.Relations, func(r *Relation) bool {
		return r.system() && !slices.Contains(named, r.OID)
	})
}

func (r *Relation) system() bool {
	return r != nil && (strings.HasPrefix(r.Name, "pg_catalog.") || strings.HasPrefix(r.Name, "information_schema."))
}

// qualify qualifies a to_regclass name with a schema, unless it has one.
func qualify(schema, name string) string {
	if strings.Contains(name, `"."`) {
		return name
	}
	return quote.Ident(schema) + "." + name
}

// searchPath returns the schemas that the script sets search_path to.
func (s *Script) searchPath() (out []string) {
	for _, st := range s.statements {
		if set := st.node.GetVariableSetStmt(); set.GetName() == "search_path" {
			out = append(out, collect(nodes[*pg.String](set), (*pg.String).GetSval)...)
		}
	}
	return where(out, func(schema string) bool { return schema != "" && schema != "$user" })
}

func ReadCatalog(text string) (*Catalog, error) {
	var c Catalog
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return nil, fmt.Errorf("read catalog: %w", err)
	}
	for _, r := range c.Relations[:len(c.Relations):len(c.Relations)] {
		kind := kindIndex
		if r.Kind == kindPartitionedTable {
			kind = kindPartitionedIndex
		}
		for _, i := range r.Indexes {
			c.Relations = append(c.Relations, &Relation{OID: i.OID, Name: i.Name, Kind: kind, Table: r})
		}
		for _, s := range r.Sequences {
			if c.relation(s.OID) == nil {
				c.Relations = append(c.Relations, &Relation{OID: s.OID, Name: s.Name, Kind: kindSequence, Table: r})
			}
		}
	}
	return &c, nil
}

// hidden replaces the name of a relation that the role may not read.
const hidden = "another relation"

// Restrict rejects relations that the role may not read or that belong to the system, and hides the names of related
// ones.
func (c *Catalog) Restrict() error {
	for _, name := range slices.Sorted(maps.Keys(c.Named)) {
		r := c.relation(c.Named[name]).owner()
		schema, short, _ := strings.Cut(cmp.Or(r, &Relation{}).Name, ".")
		switch {
		case r.system():
			return sqlerr.New(sqlerr.WrongObjectType, "changes of the system catalog %s cannot be assessed", r.Name).
				WithHint("A script may read system catalogs, but not change or lock them.")
		case r == nil || schema == "foreshadow" || strings.HasPrefix(schema, "pg_"):
			return sqlerr.New(sqlerr.WrongObjectType, "\"%s\" is not a relation of the primary",
				strings.ReplaceAll(name, `"`, ""))
		case !r.Readable:
			return sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for table %s", short)
		}
	}
	for _, r := range c.Relations {
		if !r.owner().Readable {
			r.Name = hidden
		}
	}
	return nil
}

func (c *Catalog) relation(oid uint32) *Relation {
	r, _ := first(c.Relations, func(r *Relation) bool { return r.OID == oid })
	return r
}

// named returns the relation that a statement names, or nil.
func (c *Catalog) named(rv *pg.RangeVar) *Relation { return c.relation(c.Named[key(rv)]) }

// mentioned returns all relations named in a statement, with nil for unknown ones.
func (c *Catalog) mentioned(n *pg.Node) []*Relation { return collect(nodes[*pg.RangeVar](n), c.named) }

func (c *Catalog) typ(oid uint32) Type {
	t, _ := first(c.Types, func(t Type) bool { return t.OID == oid })
	return t
}

// reach returns the transitive closure of next, starting with r.
func (c *Catalog) reach(r *Relation, next func(*Relation) []uint32) []*Relation {
	out := []*Relation{r}
	for i := 0; i < len(out); i++ {
		for _, oid := range next(out[i]) {
			if o := c.relation(oid); o != nil && !slices.Contains(out, o) {
				out = append(out, o)
			}
		}
	}
	return out
}

// tree returns a relation and, unless only is set, its descendants.
func (c *Catalog) tree(r *Relation, only bool) []*Relation {
	if only {
		return []*Relation{r}
	}
	return c.reach(r, func(o *Relation) []uint32 { return o.Children })
}

// partitions returns a relation and its partitions, but not inheritance children. r may be nil.
func (c *Catalog) partitions(r *Relation) []*Relation {
	if r == nil {
		return nil
	}
	return c.tree(r, r.Kind != kindPartitionedTable)
}

func (c *Catalog) ancestors(r *Relation) []*Relation {
	return c.reach(r, func(o *Relation) []uint32 { return o.Parents })[1:]
}

// The following methods take a column number, or 0 for the whole table. Unknown relations are nil.

// readers returns the views that read a column, directly or through other views.
func (c *Catalog) readers(r *Relation, column int16) []*Relation {
	return c.reach(r, func(o *Relation) []uint32 {
		if o == r {
			return o.readBy(column)
		}
		return o.readBy(0)
	})[1:]
}

// readBy returns the views that read a column directly.
func (r *Relation) readBy(column int16) []uint32 {
	uses := where(r.Views, func(use ViewUse) bool { return column == 0 || use.Column == column })
	return collect(uses, func(use ViewUse) uint32 { return use.OID })
}

// viewsOf names the views that read a column directly.
func (c *Catalog) viewsOf(r *Relation, column int16) string {
	name := func(oid uint32) string { return cmp.Or(c.relation(oid), &Relation{}).Name }
	return strings.Join(distinct(collect(r.readBy(column), name)), ", ")
}

// references returns the tables referenced by foreign keys that include a column.
func (c *Catalog) references(r *Relation, column int16) []*Relation {
	keys := where(r.Constraints, func(f Constraint) bool {
		return f.Type == foreignKeyConstraint && covers(f.Columns, column)
	})
	return collect(keys, func(f Constraint) *Relation { return c.relation(f.References) })
}

func covers(columns []int16, column int16) bool {
	return column == 0 || slices.Contains(columns, column)
}

// referring returns the tables with a foreign key that references a column.
func (c *Catalog) referring(r *Relation, column int16) []*Relation {
	return c.withForeignKey(func(f Constraint) bool { return f.References == r.OID && covers(f.Referenced, column) })
}

// needing returns the tables with a foreign key that depends on an index of r.
func (c *Catalog) needing(r *Relation, index uint32) []*Relation {
	return c.withForeignKey(func(f Constraint) bool { return f.References == r.OID && f.Index == index })
}

func (c *Catalog) withForeignKey(is func(Constraint) bool) []*Relation {
	return where(c.Relations, func(r *Relation) bool {
		return slices.ContainsFunc(r.Constraints, func(f Constraint) bool {
			return f.Type == foreignKeyConstraint && is(f)
		})
	})
}

func (c *Catalog) indexes(tables ...*Relation) (out []*Relation) {
	for _, t := range tables {
		out = append(out, collect(t.Indexes, c.index)...)
	}
	return out
}

func (c *Catalog) index(i Index) *Relation { return c.relation(i.OID) }

// indexesOn returns the indexes that use a column.
func (r *Relation) indexesOn(column int16) []Index {
	return where(r.Indexes, func(i Index) bool { return slices.Contains(i.Uses, column) })
}

func (r *Relation) sequencesOf(column int16) []Sequence {
	return where(r.Sequences, func(s Sequence) bool { return s.Column == column })
}

func (c *Catalog) withIndexes(tables ...*Relation) []*Relation {
	return slices.Concat(tables, c.indexes(tables...))
}

// sequences returns the sequences owned by the tables' columns.
func (c *Catalog) sequences(tables ...*Relation) (out []*Relation) {
	for _, t := range tables {
		for _, s := range t.Sequences {
			out = append(out, c.relation(s.OID))
		}
	}
	return out
}

// identity returns the sequence of an identity column.
func (c *Catalog) identity(r *Relation, column int16) *Relation {
	s, _ := first(r.Sequences, func(s Sequence) bool { return s.Identity && s.Column == column })
	return c.relation(s.OID)
}

// owner returns the table of an index or sequence, or else the relation itself.
func (r *Relation) owner() *Relation {
	if r != nil && r.Table != nil {
		return r.Table
	}
	return r
}

func (r *Relation) stored() bool { return r.Kind.storesRows() }

func (r *Relation) column(name string) (Column, bool) {
	return first(r.Columns, func(c Column) bool { return c.Name == name })
}

func (r *Relation) index(name string) (Index, bool) {
	return first(r.Indexes, func(i Index) bool { return strings.HasSuffix(i.Name, "."+name) })
}

func (r *Relation) constraint(name string) (Constraint, bool) {
	return first(r.Constraints, func(c Constraint) bool { return c.Name == name })
}

func (r *Relation) primaryKey() (Index, bool) {
	return first(r.Indexes, func(i Index) bool { return i.Primary })
}

// keyOf returns the primary key or unique constraint that an index backs, or nil.
func (r *Relation) keyOf(i Index) *Constraint {
	for _, c := range r.Constraints {
		if c.Index == i.OID && (c.Type == primaryKeyConstraint || c.Type == uniqueConstraint) {
			return &c
		}
	}
	return nil
}

// usingIndex returns a statement that adds a key like c to a table. The arguments are SQL.
func (c *Constraint) usingIndex(table, name, index string) string {
	kind := map[ConstraintType]string{primaryKeyConstraint: "PRIMARY KEY", uniqueConstraint: "UNIQUE"}[c.Type]
	return "ALTER TABLE " + table + " ADD CONSTRAINT " + name + " " + kind + " USING INDEX " + index + c.Deferral + ";"
}

// neverNull reports whether the catalog proves that a column has no NULLs.
func (r *Relation) neverNull(name string) bool {
	col, ok := r.column(name)
	if ok && col.NotNull && !slices.ContainsFunc(r.Constraints, func(c Constraint) bool {
		return c.Type == notNullConstraint && !c.Valid && slices.Contains(c.Columns, col.Number)
	}) {
		return true
	}
	return slices.ContainsFunc(r.checked(), func(p predicate) bool { return p.column == name && p.op == isNotNull })
}

// checked returns the predicates that valid CHECK constraints guarantee.
func (r *Relation) checked() (out []predicate) {
	for _, c := range r.Constraints {
		if c.Type == checkConstraint && c.Valid {
			out = append(out, conjuncts(c.Check)...)
		}
	}
	return out
}
