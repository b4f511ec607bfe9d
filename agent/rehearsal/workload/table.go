package workload

import (
	"context"
	_ "embed" // for go:embed
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
	"foreshadow/sql/statement"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

//go:embed sql/relations.sql
var relationsSQL string

type table struct {
	oid         uint32
	kind        string
	name        string // quoted for SQL
	rows        float64
	width       float64 // bytes per row
	columns     []*column
	written     *States // nil until it is needed
	indexes     []catalog.Index
	foreignKeys []catalog.ForeignKey
	underlying  []Use    // what a view reads
	unreadable  string   // SQLSTATE if reading fails, as for a foreign table
	isEmpty     bool     // the load's role sees no row
	languages   []string // text search configurations of its indexes and generated columns
	nullAtFirst []string // the columns that are NULL in new rows

	samples map[bool]*sample // false: uniform; true: the newest rows
	ranges  map[string]*ordered
	valid   map[string]bool // results of canEvaluate
}

type column struct {
	name, definition   string // definition is the type with its modifiers
	typ                uint32
	length             int      // maximum text length; -1 if unlimited
	unique             []string // unique indexes that contain the column
	leading, reference bool     // first in the primary key; part of a foreign key
	category           string
	hasFewValues       *bool        // nil until it is needed
	fresh              atomic.Int64 // counter for generated values
	highest            int64        // the maximum; for a time, in seconds since 1970
}

func (c *column) isInstant() bool {
	return c.typ == pgtype.TimestamptzOID || c.typ == pgtype.TimestampOID || c.typ == pgtype.DateOID
}

func (t *table) column(name string, ordinal int) *column {
	if t == nil {
		return nil
	}
	if name == "" && ordinal > 0 && ordinal <= len(t.columns) {
		return t.columns[ordinal-1]
	}
	i := slices.IndexFunc(t.columns, func(c *column) bool { return c.name == name })
	if i < 0 {
		return nil
	}
	return t.columns[i]
}

// tables reads the relations that the statements mention, keyed by the name as written. Nonexistent relations are
// omitted.
func tables(ctx context.Context, conn *pgx.Conn, statements []statement.Statement) (map[string]*table, error) {
	var names []string
	for _, s := range statements {
		for _, r := range s.Relations {
			if n := relationName(r); !slices.Contains(names, n) {
				names = append(names, n)
			}
		}
	}

	out, byOID := map[string]*table{}, map[uint32]*table{}
	var name string
	var found table
	rows, _ := conn.Query(ctx, relationsSQL, names) // ForEachRow returns its error
	_, err := pgx.ForEachRow(rows, []any{&name, &found.oid, &found.name, &found.rows, &found.width}, func() error {
		if t := found; byOID[t.oid] == nil {
			t.samples, t.ranges, t.valid = map[bool]*sample{}, map[string]*ordered{}, map[string]bool{}
			byOID[t.oid] = &t
		}
		out[name] = byOID[found.oid]
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("look up the instance's relations: %w", err)
	}

	definitions, err := catalog.Relations(ctx, catalog.On(conn), slices.Collect(maps.Keys(byOID)))
	for _, d := range definitions {
		t := byOID[d.OID]
		t.define(d)
		if t.kind == "v" || t.kind == "m" {
			if t.underlying, err = catalog.Rows[Use](ctx, conn, viewColumnsSQL, t.oid); err != nil {
				return nil, fmt.Errorf("read the columns of a view: %w", err)
			}
		}

		tag, failure := conn.Exec(ctx, "SET LOCAL statement_timeout = '2s'; SELECT FROM "+t.name+" LIMIT 1")
		t.isEmpty = failure == nil && tag.RowsAffected() == 0
		if code(failure) != timedOut {
			t.unreadable = code(failure)
		}
	}
	return out, err
}

var language = regexp.MustCompile(`'([^']+)'::regconfig`)

func (t *table) define(d catalog.Table) {
	t.kind = d.Kind
	t.indexes = d.Indexes
	t.foreignKeys = d.ForeignKeys
	var expressions []string
	for _, a := range d.Columns {
		c := &column{name: a.Name, definition: a.Type, typ: a.TypeOID, length: max(int(a.BaseMod)-4, -1), category: a.Category,
			reference: slices.ContainsFunc(d.ForeignKeys, func(k catalog.ForeignKey) bool {
				return slices.Contains(k.Columns, a.Name)
			})}
		for _, x := range d.Indexes {
			if x.Unique && slices.Contains(x.Columns, a.Name) {
				c.unique = append(c.unique, d.Schema+"."+x.Name)
			}
			c.leading = c.leading || x.Primary && x.KeyColumns[0] == a.Name
		}
		t.columns, expressions = append(t.columns, c), append(expressions, a.Expression)
	}
	for _, x := range d.Indexes {
		expressions = append(expressions, x.Terms...)
	}
	for _, m := range language.FindAllStringSubmatch(strings.Join(expressions, " "), -1) {
		t.languages = append(t.languages, m[1])
	}
}

func relationName(r statement.Relation) string {
	if r.Schema == "" {
		return quote.Ident(r.Name)
	}
	return quote.Qualified(r.Schema, r.Name)
}

const (
	sampleRows  = 20_000    // rows sampled for parameter values; fewer if they are wide
	newest      = 1000      // recent rows used as templates for new rows
	sampleBytes = 128 << 20 // limit per sample, in bytes
	thinned     = 20        // take one in this many rows per page, to cover more pages
)

// sample holds the values of expressions over sampled rows, in text format, with nil for NULL.
type sample struct {
	expressions []string
	rows        [][][]byte
}

// sampled returns the uniform sample, or the sample of the newest rows.
func (t *table) sampled(newest bool) *sample {
	if t.samples[newest] == nil {
		t.samples[newest] = &sample{}
	}
	return t.samples[newest]
}

// of returns the column index of an expression, adding it if necessary.
func (s *sample) of(expression string) int {
	i := slices.Index(s.expressions, expression)
	if i < 0 {
		i = len(s.expressions)
		s.expressions = append(s.expressions, expression)
	}
	return i
}

// ordered holds the values of one expression, sorted by another.
type ordered struct{ values [][]byte }

// query returns the rows of a query, or nil if it fails.
func query(ctx context.Context, conn *pgconn.PgConn, sql string, values ...[]byte) [][][]byte {
	result := conn.ExecParams(ctx, sql, values, nil, nil, nil).Read()
	if result.Err != nil {
		return nil
	}
	return result.Rows
}

// canEvaluate reports whether an expression succeeds for all sampled rows.
func (t *table) canEvaluate(ctx context.Context, conn *pgconn.PgConn, expression string) bool {
	if _, known := t.valid[expression]; !known {
		t.valid[expression] = query(ctx, conn, "SELECT count("+expression+") FROM (SELECT * FROM "+t.from()+") s") != nil
	}
	return t.valid[expression]
}

// read fills the samples of a table. A sample that cannot be read stays empty, and its parameters get constants.
func (t *table) read(ctx context.Context, conn *pgconn.PgConn) {
	for recent, s := range t.samples {
		if len(s.expressions) == 0 {
			continue
		}
		from := t.from()
		if recent {
			from = t.templates()
		}
		s.rows = query(ctx, conn, "SELECT "+strings.Join(s.expressions, ", ")+" FROM "+from)
	}

	for key, o := range t.ranges {
		value, order, _ := strings.Cut(key, "\x00")
		for _, row := range query(ctx, conn, fmt.Sprintf(
			"SELECT v FROM (SELECT %s AS v, %s AS o FROM %s) s WHERE o IS NOT NULL ORDER BY o", value, order, t.from())) {
			o.values = append(o.values, row[0])
		}
	}

	for _, c := range t.columns {
		if c.highest != maxNotRead {
			continue
		}
		c.highest = 0
		highest := "max(" + quote.Ident(c.name) + ")"
		if c.isInstant() {
			highest = "ceil(extract(epoch FROM " + highest + "))"
		}
		for _, row := range query(ctx, conn, "SELECT "+highest+"::bigint FROM "+t.name) {
			c.highest, _ = strconv.ParseInt(string(row[0]), 10, 64) // 0 for NULL
		}
	}
}

// templates returns a FROM item with the rows that new rows are copied from. Of the newest rows, it has those that
// most resemble a new one in their NULLs, such as jobs that have not started.
func (t *table) templates() string {
	latest := func(rows int) string {
		key := slices.IndexFunc(t.columns, func(c *column) bool { return c.leading })
		if key < 0 {
			return t.from()
		}
		return fmt.Sprintf("%s ORDER BY %s DESC LIMIT %d", t.name, quote.Ident(t.columns[key].name), t.sampleSize(rows))
	}

	filled := "0"
	for _, name := range t.nullAtFirst {
		if t.column(name, 0) != nil {
			filled += " + num_nonnulls(" + quote.Ident(name) + ")"
		}
	}
	if filled == "0" {
		return latest(newest)
	}
	return fmt.Sprintf("(SELECT * FROM (SELECT * FROM %s) s ORDER BY %s FETCH FIRST ROW WITH TIES) s LIMIT %d",
		latest(sampleRows), filled, t.sampleSize(newest))
}

// maxNotRead marks a column whose maximum must be read.
const maxNotRead = -1 << 63

func (t *table) sampleSize(n int) int { return max(20, min(n, int(sampleBytes/max(t.width, 1)))) }

// from returns a FROM item with a uniform sample of the rows, so that key frequencies are preserved.
func (t *table) from() string {
	n := float64(t.sampleSize(sampleRows))
	if t.kind != "r" && t.kind != "p" && t.kind != "m" {
		return fmt.Sprintf("%s LIMIT %g", t.name, n)
	}
	if t.rows <= 2*n {
		return t.name
	}
	one := min(thinned, int(t.rows/n))
	return fmt.Sprintf("%s TABLESAMPLE SYSTEM (%g) REPEATABLE (1) WHERE hashtid(ctid) %% %d = 0",
		t.name, min(100, 100*n*float64(one)/t.rows), one)
}
