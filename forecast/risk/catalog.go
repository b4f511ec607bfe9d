package risk

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/sqlerr"
)

// CatalogSQL returns a Catalog as JSON. Its parameters are the three lists of a script's Names.
//
//go:embed catalog.sql
var CatalogSQL string

// Catalog describes everything that a script names, with related objects.
type Catalog struct {
	Version      int               `json:"version"` // the server's major
	TimeZone     string            `json:"time_zone"`
	AccessMethod string            `json:"access_method"` // of new tables
	Named        map[string]uint32 `json:"names"`
	Relations    []*Relation       `json:"relations"`
	TypeNames    map[string]uint32 `json:"type_names"`
	Types        []Type            `json:"types"`
	Casts        [][2]uint32       `json:"casts"`    // pairs of types with the same bytes
	Volatile     []string          `json:"volatile"` // functions that give another value for each row
	Hidden       []uint32          `json:"hidden"`   // relations that the role who asked may not read
}

// Relation is a table, view, sequence, index or composite type. Of an index only the name and the table are known.
type Relation struct {
	OID          uint32       `json:"oid"`
	Name         string       `json:"name"` // schema.name
	Kind         string       `json:"kind"` // as in pg_class.relkind
	Persistence  string       `json:"persistence"`
	Identity     string       `json:"replica_identity"` // as in pg_class.relreplident
	Readable     bool         `json:"readable"`         // by the role that asked
	AccessMethod string       `json:"access_method"`
	Tablespace   string       `json:"tablespace"`
	Grants       []Grant      `json:"grants"`
	Columns      []Column     `json:"columns"`
	Indexes      []Index      `json:"indexes"`
	Constraints  []Constraint `json:"constraints"`
	Views        []ViewUse    `json:"views"`
	Sequences    []Sequence   `json:"sequences"`
	Triggers     []string     `json:"triggers"` // that every UPDATE fires
	Strategy     string       `json:"strategy"` // of a partitioned table: r, l or h
	Key          []int16      `json:"key"`      // its columns
	Default      uint32       `json:"default"`  // its default partition
	Parents      []uint32     `json:"parents"`
	Children     []uint32     `json:"children"`
	Table        *Relation    `json:"-"` // of an index
	Unread       string       `json:"-"` // why its rows could not be copied to try a script on
	Copied       int          `json:"-"` // how many were, of a table that has more; otherwise 0
	Filled       int          `json:"-"` // how many were in any case
	// how many it has at least, if those that the script updates and deletes were all copied
	Least int `json:"-"`
}

// Column is a column as pg_attribute has it.
type Column struct {
	Number    int16  `json:"number"`
	Name      string `json:"name"`
	Type      uint32 `json:"type"`
	Mod       int32  `json:"mod"`
	NotNull   bool   `json:"not_null"`
	Generated bool   `json:"generated"`
	Feeds     string `json:"feeds"` // the generated columns that are computed from it
	Default   string `json:"default"`
	// more stands on it than its default, its sequence, keys and indexes, such as foreign keys, policies and privileges
	Bound bool `json:"bound"`
}

// Grant has privileges on a relation or on some of its columns.
type Grant struct {
	What string `json:"what"`
	Whom string `json:"whom"`
}

// Index is one index of a table; Columns has 0 for an expression.
type Index struct {
	OID         uint32  `json:"oid"`
	Name        string  `json:"name"`
	Columns     []int16 `json:"columns"`
	Uses        []int16 `json:"uses"` // also in expressions and the predicate
	Unique      bool    `json:"unique"`
	Primary     bool    `json:"primary"`
	Identity    bool    `json:"identity"` // it was made the replica identity
	Valid       bool    `json:"valid"`
	Whole       bool    `json:"whole"`       // not partial
	Expressions bool    `json:"expressions"` // in its key or its predicate
	Parent      uint32  `json:"parent"`
	Definition  string  `json:"definition"` // as CREATE INDEX
}

// using is what an index's definition says after the table: the access method, the columns and the rest.
func (i Index) using() string {
	_, text, _ := strings.Cut(i.Definition, " USING ")
	return text
}

// method is the access method.
func (i Index) method() string {
	method, _, _ := strings.Cut(i.using(), " ")
	return method
}

// Constraint is one constraint of a table; Type is as in pg_constraint.contype.
type Constraint struct {
	Name       string  `json:"name"`
	Type       string  `json:"type"`
	Columns    []int16 `json:"columns"`
	Valid      bool    `json:"valid"`
	References uint32  `json:"references"`
	Referenced []int16 `json:"referenced"`
	Index      uint32  `json:"index"`
	Check      string  `json:"check"`    // the expression of a CHECK
	Foreign    string  `json:"foreign"`  // the definition of a foreign key, but for those that others bring along
	Deferral   string  `json:"deferral"` // such as DEFERRABLE INITIALLY DEFERRED
}

// ViewUse is a view that reads a column, or with 0 any part of the table.
type ViewUse struct {
	OID    uint32 `json:"oid"`
	Column int16  `json:"column"`
}

// Sequence belongs to a column.
type Sequence struct {
	OID      uint32 `json:"oid"`
	Name     string `json:"name"`
	Column   int16  `json:"column"`
	Identity bool   `json:"identity"`
}

// Type is a data type; Base and Mod are a domain's.
type Type struct {
	OID         uint32 `json:"oid"`
	Name        string `json:"name"`
	Kind        string `json:"kind"`
	Base        uint32 `json:"base"`
	Mod         int32  `json:"mod"`
	Constrained bool   `json:"constrained"`
}

// querier runs a query and gives its rows as texts.
type querier func(ctx context.Context, sql string, args ...string) ([][]*string, error)

// Catalog reads the catalog for a script, which must have a change to assess.
func (s *Script) Catalog(ctx context.Context,
	query func(ctx context.Context, sql string, args ...string) ([][]*string, error)) (*Catalog, error) {
	if err := s.assessable(); err != nil {
		return nil, err
	}
	return s.facts(ctx, query, s.searchPath())
}

// facts are what the catalog says of all that the script names, which are looked for in the schemas of path first.
// Relations mentioned only in code within it have no names, because it is not known whether the code means them.
func (s *Script) facts(ctx context.Context, query querier, path []string) (*Catalog, error) {
	relations, types, functions := s.Names()
	names := slices.Concat(relations, s.spoken())
	for _, name := range names[:len(names):len(names)] {
		for _, schema := range path {
			names = append(names, within(schema, name))
		}
	}
	rows, err := query(ctx, CatalogSQL, array(names), array(types), array(functions))
	if err != nil {
		return nil, fmt.Errorf("ask for the catalog: %w", err)
	}
	c, err := ReadCatalog(*rows[0][0])
	if err != nil {
		return nil, err
	}
	for _, name := range relations {
		for _, schema := range slices.Backward(path) {
			if oid := c.Named[within(schema, name)]; oid != 0 {
				c.Named[name] = oid
			}
		}
	}
	maps.DeleteFunc(c.Named, func(name string, _ uint32) bool { return !slices.Contains(relations, name) })
	c.forgetSystem(s.onlyRead())
	return c, nil
}

// onlyRead lists the relations that the script names in FROM clauses and nowhere else.
func (s *Script) onlyRead() map[string]bool {
	read, other := map[*pg.RangeVar]bool{}, map[string]bool{}
	from := func(items ...*pg.Node) {
		for _, item := range items {
			read[item.GetRangeVar()] = true
		}
	}
	for _, st := range s.statements {
		walk(st.node, func(m any) { // it visits a node before its children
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
				for _, o := range m.Objects {
					for _, name := range dropped(m.RemoveType, o) {
						other[name] = true
					}
				}
			}
		})
	}
	names := map[string]bool{}
	for name, is := range other {
		names[name] = !is
	}
	return names
}

// forgetSystem removes system catalogs that are only read. The copy has its own, and reading them blocks nobody.
func (c *Catalog) forgetSystem(onlyRead map[string]bool) {
	maps.DeleteFunc(c.Named, func(name string, oid uint32) bool { return onlyRead[name] && c.relation(oid).system() })
	named := slices.Collect(maps.Values(c.Named))
	c.Relations = slices.DeleteFunc(c.Relations, func(r *Relation) bool {
		return r.system() && !slices.Contains(named, r.OID)
	})
}

func (r *Relation) system() bool {
	return r != nil && (strings.HasPrefix(r.Name, "pg_catalog.") || strings.HasPrefix(r.Name, "information_schema."))
}

// within is a relation's name as to_regclass reads it, in a schema if it has none.
func within(schema, name string) string {
	if strings.Contains(name, `"."`) {
		return name
	}
	return quote(schema) + "." + name
}

// searchPath are the schemas that the script sets search_path to.
func (s *Script) searchPath() (out []string) {
	for _, st := range s.statements {
		if set := st.node.GetVariableSetStmt(); set.GetName() == "search_path" {
			for _, arg := range set.Args {
				if schema := arg.GetAConst().GetSval().GetSval(); schema != "" && schema != "$user" {
					out = append(out, schema)
				}
			}
		}
	}
	return out
}

// array writes a text[] as PostgreSQL reads it.
func array(items []string) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(item) + `"`
	}
	return "{" + strings.Join(quoted, ",") + "}"
}

// ReadCatalog reads the answer to CatalogSQL.
func ReadCatalog(text string) (*Catalog, error) {
	var c Catalog
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return nil, fmt.Errorf("read catalog: %w", err)
	}
	for _, r := range c.Relations[:len(c.Relations):len(c.Relations)] {
		kind := "i"
		if r.Kind == "p" {
			kind = "I"
		}
		for _, i := range r.Indexes {
			c.Relations = append(c.Relations, &Relation{OID: i.OID, Name: i.Name, Kind: kind, Table: r})
		}
		for _, s := range r.Sequences {
			if c.relation(s.OID) == nil {
				c.Relations = append(c.Relations, &Relation{OID: s.OID, Name: s.Name, Kind: "S", Table: r})
			}
		}
	}
	return &c, nil
}

// hidden stands for a relation that the role may not read.
const hidden = "another relation"

// Restrict rejects relations that the role may not read or that belong to the system, and hides the names of related
// ones.
func (c *Catalog) Restrict() error {
	for _, name := range slices.Sorted(maps.Keys(c.Named)) {
		r := c.relation(c.Named[name]).owner()
		var schema, short string
		if r != nil {
			schema, short, _ = strings.Cut(r.Name, ".")
		}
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

// first is the first item for which a condition holds.
func first[T any](items []T, is func(T) bool) (item T, ok bool) {
	if i := slices.IndexFunc(items, is); i >= 0 {
		return items[i], true
	}
	return item, false
}

// relation finds a relation by its OID; nil when it is not known.
func (c *Catalog) relation(oid uint32) *Relation {
	r, _ := first(c.Relations, func(r *Relation) bool { return r.OID == oid })
	return r
}

// named finds the relation that a statement names; nil when there is none.
func (c *Catalog) named(rv *pg.RangeVar) *Relation { return c.relation(c.Named[key(rv)]) }

// mentioned are the relations that are named anywhere in a statement; nil stands for one that is not known.
func (c *Catalog) mentioned(n *pg.Node) (out []*Relation) {
	walk(n, func(m any) {
		if rv, ok := m.(*pg.RangeVar); ok {
			out = append(out, c.named(rv))
		}
	})
	return out
}

func (c *Catalog) typ(oid uint32) Type {
	t, _ := first(c.Types, func(t Type) bool { return t.OID == oid })
	return t
}

// reach is a relation with those that next names for it, and for each of them in turn.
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

// tree is a relation and, unless only is set, all below it.
func (c *Catalog) tree(r *Relation, only bool) []*Relation {
	if only {
		return []*Relation{r}
	}
	return c.reach(r, func(o *Relation) []uint32 { return o.Children })
}

// partitions are a relation itself and its partitions, without tables that inherit from it; none of nil.
func (c *Catalog) partitions(r *Relation) []*Relation {
	if r == nil {
		return nil
	}
	return c.tree(r, r.Kind != "p")
}

// ancestors are all tables above a relation.
func (c *Catalog) ancestors(r *Relation) []*Relation {
	return c.reach(r, func(o *Relation) []uint32 { return o.Parents })[1:]
}

// What follows takes the number of a column, or 0 for the whole table. A relation that is not known is nil.

// readers are the views that read a column, and the views of those.
func (c *Catalog) readers(r *Relation, column int16) []*Relation {
	return c.reach(r, func(o *Relation) []uint32 {
		if o == r {
			return o.readBy(column)
		}
		return o.readBy(0)
	})[1:]
}

// readBy are the views that read a column themselves.
func (r *Relation) readBy(column int16) (out []uint32) {
	for _, use := range r.Views {
		if column == 0 || use.Column == column {
			out = append(out, use.OID)
		}
	}
	return out
}

// viewsOf names the views that read a column themselves.
func (c *Catalog) viewsOf(r *Relation, column int16) string {
	var out []string
	for _, oid := range r.readBy(column) {
		if v := c.relation(oid); v != nil {
			out = append(out, v.Name)
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), ", ")
}

// references are the tables that foreign keys with a column refer to.
func (c *Catalog) references(r *Relation, column int16) (out []*Relation) {
	for _, f := range r.Constraints {
		if f.Type == "f" && (column == 0 || slices.Contains(f.Columns, column)) {
			out = append(out, c.relation(f.References))
		}
	}
	return out
}

// referring are the tables with a foreign key that refers to a column.
func (c *Catalog) referring(r *Relation, column int16) (out []*Relation) {
	for _, o := range c.Relations {
		if slices.ContainsFunc(o.Constraints, func(f Constraint) bool {
			return f.Type == "f" && f.References == r.OID && (column == 0 || slices.Contains(f.Referenced, column))
		}) {
			out = append(out, o)
		}
	}
	return out
}

func (c *Catalog) indexes(tables ...*Relation) (out []*Relation) {
	for _, t := range tables {
		for _, i := range t.Indexes {
			out = append(out, c.relation(i.OID))
		}
	}
	return out
}

// withIndexes are tables together with their indexes.
func (c *Catalog) withIndexes(tables ...*Relation) []*Relation {
	return slices.Concat(tables, c.indexes(tables...))
}

// sequences are those that belong to columns of some tables.
func (c *Catalog) sequences(tables ...*Relation) (out []*Relation) {
	for _, t := range tables {
		for _, s := range t.Sequences {
			out = append(out, c.relation(s.OID))
		}
	}
	return out
}

// identity is the sequence of an identity column.
func (c *Catalog) identity(r *Relation, column int16) *Relation {
	s, _ := first(r.Sequences, func(s Sequence) bool { return s.Identity && s.Column == column })
	return c.relation(s.OID)
}

// owner is the table of an index or a sequence, and any other relation itself.
func (r *Relation) owner() *Relation {
	if r != nil && r.Table != nil {
		return r.Table
	}
	return r
}

func (r *Relation) stored() bool { return r.Kind == "r" || r.Kind == "m" }

func (r *Relation) column(name string) (Column, bool) {
	return first(r.Columns, func(c Column) bool { return c.Name == name })
}

func (r *Relation) index(name string) (Index, bool) {
	return first(r.Indexes, func(i Index) bool { return strings.HasSuffix(i.Name, "."+name) })
}

func (r *Relation) constraint(name string) (Constraint, bool) {
	return first(r.Constraints, func(c Constraint) bool { return c.Name == name })
}

// keyOf is the primary key or unique constraint that an index belongs to; nil if there is none.
func (r *Relation) keyOf(i Index) *Constraint {
	for _, c := range r.Constraints {
		if c.Index == i.OID && (c.Type == "p" || c.Type == "u") {
			return &c
		}
	}
	return nil
}

// key is what kind of key a constraint is, as SQL.
func (c *Constraint) key() string {
	return map[string]string{"p": "PRIMARY KEY", "u": "UNIQUE"}[c.Type]
}

// neverNull reports whether the catalog proves that a column has no NULLs.
func (r *Relation) neverNull(name string) bool {
	col, ok := r.column(name)
	if ok && col.NotNull && !slices.ContainsFunc(r.Constraints, func(c Constraint) bool {
		return c.Type == "n" && !c.Valid && slices.Contains(c.Columns, col.Number)
	}) {
		return true
	}
	return slices.ContainsFunc(r.checked(), func(p predicate) bool { return p.column == name && p.notNull })
}

// checked is what valid CHECKs prove of every row.
func (r *Relation) checked() (out []predicate) {
	for _, c := range r.Constraints {
		if c.Type == "c" && c.Valid {
			out = append(out, conjuncts(c.Check)...)
		}
	}
	return out
}
