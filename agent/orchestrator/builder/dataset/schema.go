// Package dataset holds what the steps of a build share: the model of the tables, and the sessions that work on them.
// It makes no decisions about rows.
package dataset

import (
	"iter"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
)

// Schema is the schema, with partitions grouped under their root tables.
type Schema struct {
	Tables    []*Table            // sorted by name
	Relations map[string]Relation // COPY target of every table and partition, by schema.name
	Post      []restore.Entry     // indexes, constraints, triggers
	Owners    map[string]*Table   // tables of index and check entries, by entry head
	// Secured is true if any table has row security. Any reference may then control row visibility.
	Secured bool

	Catalog  []catalog.Table // the definitions of all tables and partitions
	Excluded []ExcludedObject

	AddedPartitions []string // those that the primary does not have yet, as schema.name
}

// Relation is a table or partition into which rows can be loaded.
type Relation struct {
	Root    *Table
	Name    pgx.Identifier
	Whole   bool // the partitioned table itself
	Default bool // a default partition
	Columns map[string]*Column
	Options []string // storage parameters
	Indexes []catalog.Index
}

// ExcludedObject is a table or column that source.exclude keeps out of the instance.
type ExcludedObject struct {
	OID           uint32 // in the instance
	Number        int32
	Table, Column string
	Empty         bool
	Inherited     bool // it is excluded only in some partitions or children
	Identity      bool
}

func (e ExcludedObject) String() string { return strings.TrimSuffix(e.Table+"."+e.Column, ".") }

// NewSchema builds the model from the catalog and the entries of the post-data dump.
func NewSchema(all []catalog.Table, post []restore.Entry, randomSeed int64) *Schema {
	sh := &Schema{Relations: map[string]Relation{}, Post: post, Owners: map[string]*Table{}}
	all = slices.DeleteFunc(all, func(c catalog.Table) bool { return c.Schema == "foreshadow" })
	sh.Catalog = all

	roots := map[uint32]*Table{}
	for _, c := range all {
		sh.Secured = sh.Secured || c.RowSecurity
		if c.OID == c.Root {
			roots[c.OID] = &Table{Schema: c.Schema, Name: c.Name, Partitioned: c.Kind == "p", PartitionKey: c.PartitionKey,
				Configuration: c.Configuration, RandomSeed: randomSeed, number: len(sh.Tables)}
			sh.Tables = append(sh.Tables, roots[c.OID])
		}
	}

	for _, c := range all {
		t := roots[c.Root]
		if t == nil {
			continue
		}
		place := Relation{Root: t, Name: pgx.Identifier{c.Schema, c.Name}, Whole: c.Kind == "p", Default: c.Bound == "DEFAULT",
			Columns: map[string]*Column{}, Options: c.Options, Indexes: c.Indexes}
		sh.Relations[c.Label()] = place
		for _, a := range c.Columns {
			place.Columns[a.Name] = &Column{Name: a.Name, TypeName: a.Type, Base: a.BaseOID, BaseName: a.BaseName,
				TypMod: a.BaseMod, Enum: a.Enum && a.Category != "A", NotNull: a.NotNull, Generated: a.Generated,
				InPolicy: a.InPolicy, InView: a.InView, Expression: a.Expression}
		}

		for _, x := range c.Indexes {
			sh.Owners[place.Head(x)] = t
		}
		if c.OID == c.Root {
			t.define(c, place, roots)
		} else {
			t.bounds = append(t.bounds, c.Bound)
		}
	}
	return sh
}

func (t *Table) define(c catalog.Table, place Relation, roots map[uint32]*Table) {
	for _, a := range c.Columns {
		t.Columns = append(t.Columns, place.Columns[a.Name])
		place.Columns[a.Name].Checked = slices.ContainsFunc(c.Checks, func(check catalog.Check) bool {
			return check.DomainColumn == a.Name || strings.Contains(check.Expression, a.Name)
		})
	}

	t.Indexes = len(c.Indexes)
	for _, x := range c.Indexes {
		k := &Key{Name: x.Name, primary: x.Primary, Expression: slices.Contains(x.KeyColumns, ""),
			Predicate: x.Predicate, Columns: x.Columns, NullsEqual: x.NullsEqual, Terms: x.Terms, Deferrable: x.Deferrable}
		if slices.ContainsFunc(x.Operators, func(operator string) bool { return operator != "=" }) {
			t.Exclusions = append(t.Exclusions, k)
		} else if x.Unique || x.Exclusion {
			t.Keys = append(t.Keys, k)
		} else if len(x.Columns) == 1 && !k.Expression {
			t.Lookups = append(t.Lookups, x.Columns[0])
		}
	}

	for _, f := range c.ForeignKeys {
		if parent := roots[f.Parent]; parent != nil {
			t.ForeignKeys = append(t.ForeignKeys, &ForeignKey{Name: f.Name, Parent: parent, Columns: f.Columns,
				RefColumns: f.ParentColumns, Indexed: c.Indexed(f.Columns), Period: f.Period})
		}
	}
}

// IsExcluded reports whether source.exclude excludes the named column.
func (p Relation) IsExcluded(name string) bool {
	return p.Columns[name] != nil && p.Columns[name].Excluded
}

// Head returns the head of the dump entry that creates an index.
func (p Relation) Head(x catalog.Index) string {
	if x.Constraint == "" {
		return x.Name + "; Type: INDEX; Schema: " + p.Name[0]
	}
	return p.Name[1] + " " + x.Constraint + "; Type: CONSTRAINT; Schema: " + p.Name[0]
}

// ReferencesTo yields the references to a table, each with the table that holds it.
func (sh *Schema) ReferencesTo(t *Table) iter.Seq2[*Table, *ForeignKey] {
	return func(yield func(*Table, *ForeignKey) bool) {
		for _, child := range sh.Tables {
			for _, f := range child.ForeignKeys {
				if f.Parent == t && !yield(child, f) {
					return
				}
			}
		}
	}
}

// Projected returns a table's entry in figures, or else the sum of its partitions' entries.
func (sh *Schema) Projected(figures map[string]int64, t *Table) (sum int64, ok bool) {
	if n, ok := figures[t.Label()]; ok || !t.Partitioned {
		return n, ok
	}
	for name, place := range sh.Relations {
		if n, found := figures[name]; found && place.Root == t {
			sum += n
			ok = true
		}
	}
	return sum, ok
}

// IsReferenced reports whether a reference, declared or inferred, leads to a column.
func (sh *Schema) IsReferenced(t *Table, c *Column) bool {
	for _, f := range sh.ReferencesTo(t) {
		if slices.Contains(f.RefColumns, c.Name) {
			return true
		}
	}
	return false
}
