package seed

import (
	"context"
	"fmt"
	"iter"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

// shapeDatabase is a temporary database with the complete schema. The keys are read from it because the real database
// has no indexes yet.
const shapeDatabase = "foreshadow_shape"

// shape is the schema, with partitions grouped under their root tables.
type shape struct {
	tables []*table          // sorted by name
	loads  map[string]target // COPY target of every table and partition, by schema.name
	post   []restore.Entry   // indexes, constraints, triggers
	owners map[string]*table // tables of index and check entries, by entry head
	// secured is true if any table has row security. Any reference may then control row visibility.
	secured bool

	withExcluded []*table // the tables with excluded columns, parents first
}

// isPlain reports whether a reference is one column that can hold any key of the parent as it is.
func (f *foreignKey) isPlain() bool { return len(f.columns) == 1 && f.tag == "" && !f.asText }

type target struct {
	root    *table
	name    pgx.Identifier
	whole   bool // the partitioned table itself
	columns map[string]*column
	options []string // storage parameters
	indexes []catalog.Index
}

type table struct {
	schema, name string
	partitioned  bool
	partitionKey string
	bounds       []string // partition bounds, as PostgreSQL prints them
	columns      []*column
	keys         []*key
	fks          []*foreignKey
	exclusions   []*key
	lookups      []string // columns with a single-column index and no check constraint
	indexes      []string // dump entry heads of the indexes without dependencies

	configuration bool              // an extension's configuration table, which is never sampled
	placeholders  *placeholderRules // nil without excluded columns

	growth
}

type column struct {
	name, typeName   string
	base             uint32
	baseName         string
	typmod           int32
	enum             bool
	notNull          bool
	generated        bool
	excluded         bool  // by source.exclude
	numbered         bool  // an excluded identity column, which its sequence fills
	inPolicy, inView bool  // the column may control row visibility
	isKind           bool  // the column tells what kind of thing or event a row is
	past             bool  // a time that is never in the future
	lastModified     bool  // a past time that is updated repeatedly, such as updated_at
	ahead            bool  // a non-NULL time that can be in the future, such as expires_at
	pinned           bool  // a time that must not change, because row security may compare it with the clock
	ticks            int64 // for a Unix timestamp: units per second

	part *datePart // may be nil
}

// key is a unique index. Predicate is set for a partial one.
type key struct {
	name                string
	primary, expression bool
	predicate           string
	columns             []string
	nulls               bool     // NULLS NOT DISTINCT
	terms               []string // indexed columns and expressions
	spare               *fresh   // a text that may be changed if no free parent exists
	words               bool     // that text has few distinct values, such as names of settings
	number              *column  // a counter within each parent, such as an order's line number
}

// foreignKey is a reference to another table, declared or inferred.
type foreignKey struct {
	name       string
	parent     *table
	columns    []string
	refColumns []string
	indexed    bool // an index begins with the columns
	inferred   bool // no constraint declares it
	asText     bool // the column holds a number or UUID as text

	// A polymorphic reference applies only to rows in which the column tag equals tagValue.
	tag, tagValue string
	onlyTag       bool // no other value was found

	shared []string // columns shared with another reference
	frozen bool     // new rows keep the donor's parent
}

func (t *table) label() string { return t.schema + "." + t.name }

func (t *table) ident() string { return quote.Qualified(t.schema, t.name) }

// from returns the table's FROM item, which excludes inheritance children.
func (t *table) from() string {
	if t.partitioned {
		return t.ident()
	}
	return "ONLY " + t.ident()
}

func (t *table) column(name string) *column {
	return find(t.columns, func(c *column) bool { return c.name == name })
}

// stored returns the columns that are not generated.
func (t *table) stored() []*column {
	return filter(t.columns, func(c *column) bool { return !c.generated })
}

func (c *column) ident() string { return quote.Ident(c.name) }

// is reports whether a column has one of the given base types.
func (c *column) is(oids ...uint32) bool { return slices.Contains(oids, c.base) }

// filter returns the matching elements.
func filter[T any](list []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !matches(v) })
}

// find returns the first matching element, or nil.
func find[T any](list []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return nil
}

// readShape loads the complete schema into a temporary database and reads its keys. An entry that fails without rows
// needs something that this host lacks, so it is reported and skipped.
func readShape(ctx context.Context, o Options, report *Report) (*shape, error) {
	var post []restore.Entry
	if o.Post != "" {
		dump, err := os.ReadFile(o.Post)
		if err != nil {
			return nil, err
		}
		post = restore.Entries(string(dump))[1:] // skip the dump's SET statements
	}

	admin, err := o.Server.Connect(ctx, "postgres")
	if err != nil {
		return nil, err
	}
	defer admin.Close(context.WithoutCancel(ctx))

	strategy := " STRATEGY FILE_COPY" // about four times faster than WAL_LOG; the only strategy before PostgreSQL 15
	if strings.HasPrefix(admin.PgConn().ParameterStatus("server_version"), "14") {
		strategy = ""
	}
	if _, err := admin.Exec(ctx, "CREATE DATABASE "+shapeDatabase+" TEMPLATE "+quote.Ident(o.Database)+strategy); err != nil {
		return nil, fmt.Errorf("copy schema: %w", err)
	}

	sh, err := scanCopy(ctx, o, post, report)
	if err != nil {
		return nil, fmt.Errorf("read schema: %w", err)
	}
	return sh, nil
}

// dropShapeDatabase mostly waits for the file system, so the build continues meanwhile.
func dropShapeDatabase(ctx context.Context, server Server) error {
	admin, err := server.Connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer admin.Close(context.WithoutCancel(ctx))
	if _, err := admin.Exec(ctx, "DROP DATABASE "+shapeDatabase+" WITH (FORCE)"); err != nil {
		return fmt.Errorf("drop schema copy: %w", err)
	}
	return nil
}

// scanCopy restores the post-data entries into the temporary database and reads its catalog.
func scanCopy(ctx context.Context, o Options, post []restore.Entry, report *Report) (*shape, error) {
	db, err := connect(ctx, o.Server, shapeDatabase)
	if err != nil {
		return nil, err
	}
	defer db.close(ctx)

	r := restore.Run{Conn: db.admin.PgConn(), Ordinary: db.PgConn(), SearchPath: o.SearchPath, BatchSize: 100,
		Replaced: report.Omit}
	failed, err := r.Do(ctx, post)
	if err != nil {
		return nil, err
	}

	for _, f := range failed {
		n := f.Note()
		post = slices.DeleteFunc(post, func(e restore.Entry) bool { return e == f.Entry })
		if closed, ok := f.Closed(); ok {
			post, n.Text = append(post, closed), n.Text+"; it lets no row through"
		}
		report.Omit(n.Object, n.Text)
	}

	// Make all names schema-qualified.
	if _, err := db.admin.Exec(ctx, "SET search_path = pg_catalog"); err != nil {
		return nil, err
	}
	tables, err := catalog.Tables(ctx, catalog.On(db.admin))
	if err != nil {
		return nil, err
	}
	sh := newShape(tables, post)
	if len(report.excluded) > 0 {
		sh.setAsideExcluded(tables, report.excluded)
	}
	return sh, nil
}

func newShape(all []catalog.Table, post []restore.Entry) *shape {
	sh := &shape{loads: map[string]target{}, post: post, owners: map[string]*table{}}
	all = slices.DeleteFunc(all, func(c catalog.Table) bool { return c.Schema == "foreshadow" })
	roots := map[uint32]*table{}
	for _, c := range all {
		sh.secured = sh.secured || c.RowSecurity
		if c.OID == c.Root {
			roots[c.OID] = &table{schema: c.Schema, name: c.Name, partitioned: c.Kind == "p", partitionKey: c.PartitionKey,
				configuration: c.Configuration}
			sh.tables = append(sh.tables, roots[c.OID])
		}
	}

	for _, c := range all {
		t := roots[c.Root]
		if t == nil {
			continue
		}
		place := target{root: t, name: pgx.Identifier{c.Schema, c.Name}, whole: c.Kind == "p",
			columns: map[string]*column{}, options: c.Options, indexes: c.Indexes}
		sh.loads[c.Label()] = place
		for _, a := range c.Columns {
			place.columns[a.Name] = &column{name: a.Name, typeName: a.Type, base: a.BaseOID, baseName: a.BaseName,
				typmod: a.BaseMod, enum: a.Enum && a.Category != "A", notNull: a.NotNull, generated: a.Generated,
				inPolicy: a.InPolicy, inView: a.InView}
		}

		for _, x := range c.Indexes {
			head := place.head(x)
			if sh.owners[head] = t; !x.Dependent {
				t.indexes = append(t.indexes, head)
			}
		}
		if c.OID == c.Root {
			t.define(c, place, roots)
		} else {
			t.bounds = append(t.bounds, c.Bound)
		}
	}
	return sh
}

func (p target) isExcluded(name string) bool {
	return p.columns[name] != nil && p.columns[name].excluded
}

func (p target) head(x catalog.Index) string {
	if x.Constraint == "" {
		return x.Name + "; Type: INDEX; Schema: " + p.name[0]
	}
	return p.name[1] + " " + x.Constraint + "; Type: CONSTRAINT; Schema: " + p.name[0]
}

func (t *table) define(c catalog.Table, place target, roots map[uint32]*table) {
	for _, a := range c.Columns {
		t.columns = append(t.columns, place.columns[a.Name])
	}
	for _, x := range c.Indexes {
		k := &key{name: x.Name, primary: x.Primary, expression: slices.Contains(x.KeyColumns, ""),
			predicate: x.Predicate, columns: x.Columns, nulls: x.NullsEqual, terms: x.Terms}
		if x.Exclusion {
			t.exclusions = append(t.exclusions, k)
		} else if x.Unique {
			t.keys = append(t.keys, k)
		} else if len(x.Columns) == 1 && !k.expression && !slices.ContainsFunc(c.Checks, func(check catalog.Check) bool {
			return check.DomainColumn == x.Columns[0] || strings.Contains(check.Expression, x.Columns[0])
		}) {
			t.lookups = append(t.lookups, x.Columns[0])
		}
	}

	for _, f := range c.ForeignKeys {
		if parent := roots[f.Parent]; parent != nil {
			t.fks = append(t.fks, &foreignKey{name: f.Name, parent: parent, columns: f.Columns,
				refColumns: f.ParentColumns, indexed: c.Indexed(f.Columns)})
		}
	}
}

func (t *table) inKey(name string) bool {
	return slices.ContainsFunc(slices.Concat(t.keys, t.exclusions), func(k *key) bool {
		return slices.Contains(k.columns, name)
	})
}

func (t *table) primaryKey() *column {
	if len(t.keys) == 0 || !t.keys[0].primary || len(t.keys[0].columns) != 1 {
		return nil
	}
	return t.column(t.keys[0].columns[0])
}

// upperBound matches the bounds of a single-column range partition.
var upperBound = regexp.MustCompile(`^FOR VALUES FROM \('([^']+)'\) TO \('([^']+)'\)$`)

// lastRange returns the bounds of the last range partition. ok is false if there is no upper limit or the table is not
// range-partitioned.
func (t *table) lastRange() (from, to string, ok bool) {
	for _, b := range t.bounds {
		if b == "DEFAULT" || strings.Contains(b, "MAXVALUE") {
			return "", "", false
		}
		if m := upperBound.FindStringSubmatch(b); m != nil && m[2] > to {
			from, to = m[1], m[2]
		}
	}
	return from, to, to != ""
}

// partitionColumn returns the column of a single-column range partition key, or "".
func (t *table) partitionColumn() string {
	name, ok := strings.CutPrefix(t.partitionKey, "RANGE (")
	if !ok || strings.ContainsAny(name, ",(") {
		return ""
	}
	return strings.Trim(strings.TrimSuffix(name, ")"), `"`)
}

// referencesTo yields the references to a table, each with the table that holds it.
func (sh *shape) referencesTo(t *table) iter.Seq2[*table, *foreignKey] {
	return func(yield func(*table, *foreignKey) bool) {
		for _, child := range sh.tables {
			for _, f := range child.fks {
				if f.parent == t && !yield(child, f) {
					return
				}
			}
		}
	}
}

// columnList returns the named columns of a row, separated by commas.
func columnList(row string, names []string) string {
	return quote.List(names, func(name string) string { return row + "." + quote.Ident(name) })
}
