package dataset

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// Table is a table with all its partitions. It holds only what several steps of a build need.
type Table struct {
	Schema, Name string
	number       int // in Schema.Tables
	Partitioned  bool
	PartitionKey string
	bounds       []string // partition bounds, as PostgreSQL prints them
	Columns      []*Column
	Keys         []*Key
	ForeignKeys  []*ForeignKey
	Exclusions   []*Key
	Lookups      []string // columns with a single-column index
	Indexes      int      // their number

	Configuration bool // an extension's configuration table, which is never sampled
	HasExcluded   bool // some columns are hidden until their placeholders are written
	RandomSeed    int64
	Estimate      Estimate

	// Set by loading.
	SourceRows int64 // rows that were loaded
	Sampled    bool  // only a sample is loaded
	TotalRows  int64 // for a sample: source rows at the seed LSN

	// HasSteadySize means that the primary drops old partitions as new ones fill.
	HasSteadySize bool

	// Set by package inspect.
	Time         *Column    // the row's creation time, or else that of its last change; may be nil
	Derived      []*Derived // columns that aggregate other tables
	DeletedShare float64    // the share of inserted rows that are eventually deleted

	// Maintained by package generate.
	Rows         int64   // existing rows
	NewRows      int64   // planned new rows
	Target       int64   // projected rows; -1 keeps the row count
	FullRows     int64   // for a sample: rows that a full instance would have
	CountFollows *Table  // the parent to whose new rows the number of new rows was fitted
	State        *Column // the status that existing rows change as they age; may be nil
	FirstXID     int64   // rows from this transaction onward are new; 0 before growth
	updatedXID   int64   // an exception: the transaction in which Update changed existing rows
	Shrunk       bool    // rows were deleted
	Moved        bool    // all rows were shifted in time, because few of today's would remain
	Grown        bool    // new rows were inserted
}

// Key is a unique index. Predicate is set for a partial one.
type Key struct {
	Name                string
	primary, Expression bool
	Predicate           string
	Columns             []string
	Deferrable          bool
	NullsEqual          bool     // NULLS NOT DISTINCT
	Terms               []string // indexed columns and expressions
}

// Label returns "schema.table", as reports and options name the table.
func (t *Table) Label() string { return t.Schema + "." + t.Name }

// Ident returns the quoted name.
func (t *Table) Ident() string { return quote.Qualified(t.Schema, t.Name) }

// Support returns the qualified name of a support object that belongs to the table.
func (t *Table) Support(purpose string) string {
	return fmt.Sprintf("foreshadow_seed.%s_%d", purpose, t.number)
}

// From returns the table's FROM item, which excludes inheritance children.
func (t *Table) From() string {
	if t.Partitioned {
		return t.Ident()
	}
	return "ONLY " + t.Ident()
}

// String returns From, so that a table can be a field of an SQL template.
func (t *Table) String() string { return t.From() }

// Stored returns the columns that are not generated.
func (t *Table) Stored() []*Column {
	return Filter(t.Columns, func(c *Column) bool { return !c.Generated })
}

// StoredList returns the quoted names of the stored columns, separated by commas.
func (t *Table) StoredList() string { return quote.List(t.Stored(), (*Column).Ident) }

// InKey reports whether a unique key or an exclusion constraint includes a column.
func (t *Table) InKey(name string) bool {
	return slices.ContainsFunc(slices.Concat(t.Keys, t.Exclusions), func(k *Key) bool {
		return slices.Contains(k.Columns, name)
	})
}

// IsUnique reports whether a unique key without a predicate consists of exactly the named columns.
func (t *Table) IsUnique(columns ...string) bool {
	return slices.ContainsFunc(t.Keys, func(k *Key) bool { return slices.Equal(k.Columns, columns) && k.Predicate == "" })
}

// PrimaryKey returns the column of a single-column primary key, or nil.
func (t *Table) PrimaryKey() *Column {
	if len(t.Keys) == 0 || !t.Keys[0].primary || len(t.Keys[0].Columns) != 1 {
		return nil
	}
	return t.Column(t.Keys[0].Columns[0])
}

// Identifier returns the column by which other tables can refer to a row, or nil: the primary key, without a partition key
// that it has to include.
func (t *Table) Identifier() *Column {
	if len(t.Keys) == 0 || !t.Keys[0].primary || t.PrimaryKey() != nil {
		return t.PrimaryKey()
	}
	if own := Filter(t.Keys[0].Columns, func(name string) bool { return name != t.PartitionColumn() }); len(own) == 1 {
		return t.Column(own[0])
	}
	return nil
}

// upperBound matches the bounds of a single-column range partition.
var upperBound = regexp.MustCompile(`^FOR VALUES FROM \('([^']+)'\) TO \('([^']+)'\)$`)

// LastRange returns the bounds of the last range partition. ok is false if there is no upper limit or the table is not
// range-partitioned.
func (t *Table) LastRange() (from, to string, ok bool) {
	for _, b := range t.bounds {
		if b == "DEFAULT" || strings.Contains(b, "MAXVALUE") {
			return "", "", false
		}
		if m := upperBound.FindStringSubmatch(b); m != nil && m[2] > to {
			from = m[1]
			to = m[2]
		}
	}
	return from, to, to != ""
}

// PartitionColumn returns the column of a single-column range partition key, or "".
func (t *Table) PartitionColumn() string {
	name, ok := strings.CutPrefix(t.PartitionKey, "RANGE (")
	if !ok || strings.ContainsAny(name, ",(") {
		return ""
	}
	return strings.Trim(strings.TrimSuffix(name, ")"), `"`)
}

// Reference returns the first foreign key that includes a column, or nil.
func (t *Table) Reference(column string) *ForeignKey {
	return Find(t.ForeignKeys, func(f *ForeignKey) bool { return slices.Contains(f.Columns, column) })
}

// Inheritance returns the reference that is also the table's primary key, or nil.
func (t *Table) Inheritance() *ForeignKey {
	if k := t.PrimaryKey(); k != nil {
		return Find(t.ForeignKeys, func(f *ForeignKey) bool {
			return f.Parent != t && f.Tag == "" && slices.Equal(f.Columns, []string{k.Name})
		})
	}
	return nil
}

// PointsToChild reports whether a reference leads to a larger table that refers back, as a page's revisions do.
func (t *Table) PointsToChild(f *ForeignKey) bool {
	refersBack := slices.ContainsFunc(f.Parent.ForeignKeys, func(back *ForeignKey) bool { return back.Parent == t })
	return refersBack && f.IsPlain() && f.Parent.Rows > t.Rows
}

// InPredicate reports whether a partial key depends on a column.
func (t *Table) InPredicate(c *Column) bool {
	return slices.ContainsFunc(slices.Concat(t.Keys, t.Exclusions), func(k *Key) bool {
		return strings.Contains(k.Predicate, c.Name)
	})
}

// Updatable reports whether a column can change without affecting a key, a foreign key, the row's partition or row
// security.
func (t *Table) Updatable(c *Column) bool {
	return !c.Generated && !c.InPolicy && !t.InKey(c.Name) && t.Reference(c.Name) == nil &&
		!strings.Contains(t.PartitionKey, c.Name)
}

// HasCreationTime reports whether a table's time is that of its rows' creation.
func (t *Table) HasCreationTime() bool { return t.Time != nil && !t.Time.LastModified }

// Expires reports whether the primary eventually deletes most rows of a table.
func (t *Table) Expires() bool { return t.DeletedShare >= 0.5 }

// IsAggregate reports whether a column exactly equals an aggregate of other rows.
func (t *Table) IsAggregate(c *Column) bool {
	return slices.ContainsFunc(t.Derived, func(d *Derived) bool { return d.Column == c && !d.Bound })
}

// IsNew returns the SQL condition that a row was generated.
func (t *Table) IsNew(row string) string {
	if t.FirstXID == 0 {
		return "false"
	}
	return quote.Fill("(age({row}.xmin) <= age('{first}'::xid) AND {row}.xmin <> '{updated}'::xid)",
		quote.Fields{"row": row, "first": t.FirstXID, "updated": t.updatedXID})
}

// KeyOrder returns an ORDER BY list for the rows t: the first key, and then the physical position.
func (t *Table) KeyOrder(direction string) string {
	var by []string
	if len(t.Keys) > 0 {
		for _, name := range t.Keys[0].Columns {
			by = append(by, "t."+quote.Ident(name)+direction)
		}
	}
	return strings.Join(append(by, "t.tableoid"+direction, "t.ctid"+direction), ", ")
}

// The approximate numbers of rows that are read from a large table.
const (
	SampleRows      = 100_000 // to find rare values and duplicates
	SmallSampleRows = 20_000  // to estimate a share
)

// Sample returns a FROM item for a repeatable sample of a table, or for all rows of a small table.
func (t *Table) Sample() string { return t.sample(SampleRows) }

// SmallSample is like Sample, with fewer rows.
func (t *Table) SmallSample() string { return t.sample(SmallSampleRows) }

// IsSmallSamplePartial reports whether SmallSample leaves out rows.
func (t *Table) IsSmallSamplePartial() bool { return t.Rows > 2*SmallSampleRows }

// SampleOf returns a sample in which enough rows have a reference.
func (t *Table) SampleOf(f *ForeignKey) string {
	if f.Tag == "" && t.Column(f.Columns[0]).NotNull {
		return t.SmallSample()
	}
	return t.Sample()
}

func (t *Table) sample(rows int64) string {
	if t.Rows <= 2*rows {
		return t.From() + " t"
	}
	return fmt.Sprintf("%s t TABLESAMPLE SYSTEM (%g) REPEATABLE (%d)", t, 100*float64(rows)/float64(t.Rows), t.RandomSeed)
}
