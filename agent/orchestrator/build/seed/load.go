package seed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// relation is a captured table or partition, with its target in the instance.
type relation struct {
	change.Relation
	place target
}

type loader struct {
	db       *session
	opts     Options
	shape    *shape
	report   *Report
	progress *progress
	begun    map[string]bool // relations that already have rows, by schema.name
}

func (l *loader) load(ctx context.Context) error {
	l.progress.estimate(l.expected)
	var err error
	if l.sampling() {
		err = l.loadSample(ctx)
	} else {
		err = l.loadAll(ctx)
	}
	if err != nil {
		return err
	}
	l.noteEmpty()
	return l.noteLargeObjects(ctx)
}

// bulkRows is the size from which a table repays the extra statements that make bulk loading faster. Smaller tables are
// instead loaded in parallel.
const bulkRows = 10_000

func (l *loader) isSmall(t *table) bool {
	_, known := l.opts.Expected[t.label()]
	return known && l.expected(t) < bulkRows
}

// loadAll loads all rows of all tables. Large tables are read one at a time, to limit the agent's memory.
func (l *loader) loadAll(ctx context.Context) error {
	var small []relation
	err := l.eachRelation(ctx, func(r relation) error {
		if l.isSmall(r.place.root) && !r.place.root.partitioned {
			small = append(small, r)
			return nil
		}
		return loadError(r.Schema+"."+r.Name, l.loadOne(ctx, r))
	})
	if err != nil {
		return err
	}

	return l.db.runParallel(ctx, l.report, len(small), func(ctx context.Context, db *session, report *Report, i int) error {
		own := *l
		own.db, own.report, own.begun = db, report, map[string]bool{}
		return loadError(small[i].place.root.label(), own.loadOne(ctx, small[i]))
	})
}

// loadError adds the table name to a load error, which may be nil. The name goes into the message, because users see
// only that part for a failed request.
func loadError(table string, err error) error {
	var e *sqlerr.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &e) && e.Code != sqlerr.QueryCanceled:
		named := *e
		named.Message = "load " + table + ": " + e.Message
		return &named
	}
	return fmt.Errorf("load %s: %w", table, err)
}

func (l *loader) noteEmpty() {
	had, whole := map[string]bool{}, map[*table]bool{}
	for _, r := range l.opts.Relations {
		name := r.Schema + "." + r.Name
		had[name] = true
		if place := l.shape.loads[name]; place.whole && !l.partitionsCaptured(place.root) {
			whole[place.root] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.shape.loads)) {
		if place := l.shape.loads[name]; !had[name] && !place.whole && !whole[place.root] {
			l.report.Note(name, "empty: the table is newer than the instance's rows, or was not captured")
		}
	}
}

// noteLargeObjects reports the columns that may refer to large objects, which are not captured.
func (l *loader) noteLargeObjects(ctx context.Context) error {
	for _, t := range l.shape.tables {
		for _, c := range t.columns {
			if c.base != types.OID {
				continue
			}
			var filled bool
			if err := l.db.scan(ctx, &filled, "SELECT EXISTS (SELECT FROM %s WHERE %s <> 0)", t.from(),
				c.ident()); err != nil {
				return err
			}
			if filled {
				l.report.note(t, CheckNote, "large objects are missing: those that %s refers to, if any", c.name)
			}
		}
	}
	return nil
}

func (l *loader) sampling() bool { return l.opts.Share > 0 && l.opts.Share < 1 }

func (l *loader) expected(t *table) int64 {
	rows, ok := l.opts.Targets[t.label()]
	if !ok {
		rows = l.opts.Expected[t.label()]
	}
	if l.sampling() && rows > SmallTable {
		rows = int64(float64(rows) * l.opts.Share)
	}
	return rows
}

// eachRelation visits the relations that store rows. Tables that are no longer in the schema are skipped with a note.
func (l *loader) eachRelation(ctx context.Context, visit func(relation) error) error {
	for _, r := range l.opts.Relations {
		place, ok := l.shape.loads[r.Schema+"."+r.Name]
		if !ok {
			view := false // materialized views are refreshed later
			if err := l.db.scan(ctx, &view,
				"SELECT EXISTS (SELECT FROM pg_matviews WHERE schemaname = %s AND matviewname = %s)",
				quote.Literal(r.Schema), quote.Literal(r.Name)); err != nil {
				return err
			}
			if !view {
				l.report.omitTable(r.Schema + "." + r.Name)
			}
			continue
		}

		if place.whole && l.partitionsCaptured(place.root) {
			continue
		}
		if err := visit(relation{r, place}); err != nil {
			return err
		}
	}
	return nil
}

// partitionsCaptured reports whether a partitioned table is loaded partition by partition.
func (l *loader) partitionsCaptured(root *table) bool {
	return slices.ContainsFunc(l.opts.Relations, func(r change.Relation) bool {
		p := l.shape.loads[r.Schema+"."+r.Name]
		return p.root == root && !p.whole
	})
}

func (l *loader) loadOne(ctx context.Context, r relation) error {
	rows, err := l.opts.Store.Rows(ctx, r.OID, l.opts.LSN)
	if err != nil {
		return err
	}
	return l.copyRows(ctx, r, rows)
}

// copyRows loads rows into a relation. The first COPY of a large table follows a TRUNCATE in the same transaction, which
// lets the server skip WAL and freeze the rows.
func (l *loader) copyRows(ctx context.Context, r relation, rows result.Rows) error {
	defer rows.Close()
	place := r.place
	enc, columns := newEncoder(ctx, rows, place)
	label := r.Schema + "." + r.Name
	if !l.begun[label] {
		l.noteDefaults(label, place, columns)
	}
	if len(columns) == 0 {
		return nil
	}

	enc.progress = func(n int) {
		l.progress.done.Add(int64(n))
		l.progress.step("load", label)
	}
	enc.start()
	ident, options := place.name.Sanitize(), "FORMAT text"
	if enc.binary {
		options = "FORMAT binary"
	}

	begin := "BEGIN"
	switch {
	case place.whole || l.begun[label]:
	case l.isSmall(place.root): // CREATE EXTENSION may have filled it
		begin = "BEGIN; DELETE FROM ONLY " + ident
	default:
		begin, options = "BEGIN; TRUNCATE ONLY "+ident, options+", FREEZE"
	}
	if err := l.db.exec(ctx, begin); err != nil {
		return err
	}

	tag, err := l.db.PgConn().CopyFrom(ctx, enc,
		fmt.Sprintf("COPY %s (%s) FROM STDIN (%s)", ident, strings.Join(columns, ", "), options))
	if enc.err != nil && !errors.Is(enc.err, io.EOF) {
		return enc.err
	}
	if err != nil {
		return restore.Explain(err)
	}
	place.root.source += tag.RowsAffected()
	l.begun[label] = true
	return l.db.exec(ctx, "COMMIT")
}

// noteDefaults reports the columns that the captured rows lack, for example because they were added or renamed during
// the build.
func (l *loader) noteDefaults(label string, place target, loaded []string) {
	for _, name := range slices.Sorted(maps.Keys(place.columns)) {
		if c := place.columns[name]; !c.generated && !c.excluded && !slices.Contains(loaded, quote.Ident(name)) {
			l.report.Note(label, "column "+name+" has its default: the captured rows have no such column")
		}
	}
}

// encoder reads captured rows as the data of a COPY.
type encoder struct {
	ctx      context.Context
	rows     result.Rows
	fields   []result.Field
	take     []int // indexes of the fields that the table has
	binary   bool
	progress func(rows int)
	buf      []byte
	sent     int   // bytes of buf that were read
	err      error // returned once buf is read; io.EOF after the last row
}

// newEncoder matches fields and columns by name. Generated and excluded columns are left out.
func newEncoder(ctx context.Context, rows result.Rows, place target) (*encoder, []string) {
	e := &encoder{ctx: ctx, rows: rows, fields: rows.Fields(), binary: true}
	var columns []string
	for i, f := range e.fields {
		if c, ok := place.columns[f.Name]; ok && !c.generated && !c.excluded {
			e.take, columns = append(e.take, i), append(columns, c.ident())
			e.binary = e.binary && binaryOK(f, c)
		}
	}
	return e, columns
}

// start chooses the format and encodes the first batch. Only a batch shows whether a column arrives as text.
func (e *encoder) start() {
	batch, err := e.rows.Next(e.ctx)
	for _, i := range e.take {
		if f := e.fields[i]; err == nil && batch.Columns[i].Kind != types.Of(f.TypeOID, f.TypMod).Kind {
			e.binary = false
		}
	}
	if e.binary {
		e.buf = []byte("PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	}
	e.encode(batch, err)
}

func (e *encoder) Read(p []byte) (int, error) {
	for e.sent == len(e.buf) {
		if e.err != nil {
			return 0, e.err
		}
		e.buf, e.sent = e.buf[:0], 0
		e.encode(e.rows.Next(e.ctx))
	}
	n := copy(p, e.buf[e.sent:])
	e.sent += n
	return n, nil
}

// encode appends a result of Rows.Next to the buffer.
func (e *encoder) encode(batch *result.Batch, err error) {
	switch {
	case errors.Is(err, io.EOF):
		if e.err = io.EOF; e.binary {
			e.buf = append(e.buf, 0xff, 0xff)
		}
	case err != nil:
		e.err = fmt.Errorf("read captured rows: %w", err)
	default:
		e.buf, e.err = appendCopy(e.buf, batch, e.take, e.fields, e.binary)
		e.progress(batch.Len)
	}
}
