package seed

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"

	"github.com/jackc/pgx/v5"
)

// shapeDatabase holds the complete schema while its keys are read: the database with the rows has no indexes yet.
const shapeDatabase = "foreshadow_shape"

// shape is the schema without partitions.
type shape struct {
	tables []*table          // by name
	loads  map[string]target // every table and partition by schema.name: where its rows are copied
	post   []restore.Entry   // indexes, constraints, triggers
	owners map[string]*table // of the entries that make indexes and checks, by their heads
	// secured says that some table has row security. Any reference may then decide who sees which rows.
	secured bool
}

// target is a table or partition for COPY.
type target struct {
	root    *table
	name    pgx.Identifier
	whole   bool // a partitioned table itself
	columns map[string]*column
	options []string // storage parameters
	indexes []catalog.Index
}

// table is an ordinary or partitioned table.
type table struct {
	schema, name string
	partitioned  bool
	partitionKey string
	bounds       []string // of the partitions, as PostgreSQL writes them
	columns      []*column
	keys         []*key
	fks          []*foreignKey
	exclusions   []*key
	lookups      []string // columns that have an index of their own and no check
	indexes      []string // how the entries of those begin in a dump that depend on nothing else

	configuration bool // an extension's functions read it, so a sample keeps all its rows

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
	inPolicy, inView bool  // the column may decide who sees a row
	past             bool  // a time that never lies in the future
	touch            bool  // a past time that the application sets again and again, such as that of the last change
	ahead            bool  // a time that reaches beyond today and is never NULL, such as that at which the row expires
	pinned           bool  // a time that must not move, because row security may compare it with the clock
	ticks            int64 // for a number that counts time since 1970: its units in a second
}

// key is a unique index. Predicate is set for a partial one.
type key struct {
	name                string
	primary, expression bool
	predicate           string
	columns             []string
	nulls               bool     // NULLs are equal
	terms               []string // what is indexed: columns and expressions
	spare               *fresh   // a text that may be renewed where its references have no free parent
	words               bool     // that text is one of a few words, such as the names of settings
	number              *column  // a number that counts the rows of each parent, such as the line of an order
}

// foreignKey is a reference to another table, declared or inferred.
type foreignKey struct {
	name       string
	parent     *table
	columns    []string
	refColumns []string
	indexed    bool // an index begins with the columns
	inferred   bool // no constraint declares it

	// A polymorphic reference applies to the rows whose column tag has the value tagValue.
	tag, tagValue string

	shared []string // the columns that another reference of the table also has
	frozen bool     // new rows keep the donor's parent
}

// label is the name in forecasts and reports.
func (t *table) label() string { return t.schema + "." + t.name }

func (t *table) ident() string { return pgx.Identifier{t.schema, t.name}.Sanitize() }

// from excludes the rows of child tables.
func (t *table) from() string {
	if t.partitioned {
		return t.ident()
	}
	return "ONLY " + t.ident()
}

func (t *table) column(name string) *column {
	for _, c := range t.columns {
		if c.name == name {
			return c
		}
	}
	return nil
}

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }

func literal(v string) string { return "'" + strings.ReplaceAll(v, "'", "''") + "'" }

// readShape loads the complete schema into a temporary database and reads its keys. What fails there, without rows,
// needs something that this host lacks; it is noted and left out.
func readShape(ctx context.Context, o Options, report *Report) (*shape, error) {
	var post []restore.Entry
	if o.Post != "" {
		dump, err := os.ReadFile(o.Post)
		if err != nil {
			return nil, err
		}
		post = restore.Entries(string(dump))[1:] // its settings are not those of this connection
	}
	admin, err := o.Server.Connect(ctx, "postgres")
	if err != nil {
		return nil, err
	}
	defer admin.Close(context.WithoutCancel(ctx))
	strategy := " STRATEGY FILE_COPY" // a quarter of the work of writing a log of the copy; the only way before version 15
	if strings.HasPrefix(admin.PgConn().ParameterStatus("server_version"), "14") {
		strategy = ""
	}
	if _, err := admin.Exec(ctx, "CREATE DATABASE "+shapeDatabase+" TEMPLATE "+quote(o.Database)+strategy); err != nil {
		return nil, fmt.Errorf("copy schema: %w", err)
	}
	sh, err := scanCopy(ctx, o, post, report)
	if err != nil {
		return nil, fmt.Errorf("read schema: %w", err)
	}
	if _, err := admin.Exec(ctx, "DROP DATABASE "+shapeDatabase+" WITH (FORCE)"); err != nil {
		return nil, fmt.Errorf("drop schema copy: %w", err)
	}
	return sh, nil
}

// scanCopy completes and reads the copy.
func scanCopy(ctx context.Context, o Options, post []restore.Entry, report *Report) (*shape, error) {
	db, err := connect(ctx, o.Server, shapeDatabase)
	if err != nil {
		return nil, err
	}
	defer db.close(ctx)
	r := restore.Run{Conn: db.admin.PgConn(), Ordinary: db.PgConn(), SearchPath: o.SearchPath, BatchSize: 100,
		Replaced: report.Note}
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
		report.Note(n.Object, n.Text)
	}
	// so that every name comes with its schema
	if _, err := db.admin.Exec(ctx, "SET search_path = pg_catalog"); err != nil {
		return nil, err
	}
	tables, err := catalog.Tables(ctx, catalog.On(db.admin))
	if err != nil {
		return nil, err
	}
	return newShape(tables, post), nil
}

// newShape groups partitions under their tables.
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

// head is how the entry of an index begins in a dump.
func (p target) head(x catalog.Index) string {
	if x.Constraint == "" {
		return x.Name + "; Type: INDEX; Schema: " + p.name[0]
	}
	return p.name[1] + " " + x.Constraint + "; Type: CONSTRAINT; Schema: " + p.name[0]
}

// define sets a table's columns, keys and foreign keys.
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

// inKey reports whether a unique key or an exclusion constraint uses a column.
func (t *table) inKey(name string) bool {
	return slices.ContainsFunc(slices.Concat(t.keys, t.exclusions), func(k *key) bool {
		return slices.Contains(k.columns, name)
	})
}

// primaryKey returns the column of a primary key that has only one, or nil.
func (t *table) primaryKey() *column {
	if len(t.keys) == 0 || !t.keys[0].primary || len(t.keys[0].columns) != 1 {
		return nil
	}
	return t.column(t.keys[0].columns[0])
}

// upperBound matches the bounds of a partition by one column.
var upperBound = regexp.MustCompile(`^FOR VALUES FROM \('([^']+)'\) TO \('([^']+)'\)$`)

// lastRange returns the bounds of the last range partition. It is false if any value has a partition, or for other
// kinds.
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

// partitionColumn is the single column of a range partition key, otherwise empty.
func (t *table) partitionColumn() string {
	name, ok := strings.CutPrefix(t.partitionKey, "RANGE (")
	if !ok || strings.ContainsAny(name, ",(") {
		return ""
	}
	return strings.Trim(strings.TrimSuffix(name, ")"), `"`)
}
