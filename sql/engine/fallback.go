package engine

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// fallbackQuery is a statement that the translator rejects. The mirror runs it in the client's transaction, with the
// shadow's rows passed as array parameters.
type fallbackQuery struct {
	parts []copiedPart
	text  string // of the statement on the mirror
	oids  []uint32
	name  string
	fold  fold
}

// copiedPart is one relation of a fallbackQuery. fields are the columns that come from the shadow.
type copiedPart struct {
	rewrite.Part
	fields      []result.Field
	arrays      []uint32 // the types of its parameters
	fromPrimary string   // the object that requires reading from the primary; see primary.go
}

func (st *shadowStatement) needFallback(ctx context.Context, refusal error) (err error) {
	if st.fallback == nil {
		st.fallback, err = st.prepareFallback(ctx, refusal)
	}
	return err
}

// prepareFallback prepares the statement to run over copied rows. refusal is the translator's error.
func (st *shadowStatement) prepareFallback(ctx context.Context, refusal error) (*fallbackQuery, error) {
	if err := checkBuiltIn(st.q.Functions()); err != nil {
		return nil, err
	}
	analyzed := st.analyzed
	if st.q.Inlined() { // it does not show what the bodies call
		analyzed = ""
	}
	if err := checkUserDefined(ctx, st.s.mirror, st.q.MayCall(), analyzed, st.params); err != nil {
		return nil, err
	}
	out, err := st.tryFallback(ctx, refusal, false)
	if sqlerr.Code(err) == sqlerr.GroupingError {
		out, err = st.tryFallback(ctx, refusal, true)
	}
	return out, err
}

// tryFallback prepares the statement on the mirror, with each relation replaced by a query over arrays.
func (st *shadowStatement) tryFallback(ctx context.Context, refusal error, regroup bool) (*fallbackQuery, error) {
	in := st.input(ctx, &st.fold)
	var err error
	if in.Gathering, err = st.nonScalarFunctions(ctx); err != nil {
		return nil, err
	}
	plan, err := st.q.Fallback(in, regroup)
	if err != nil {
		return nil, err
	}

	out := &fallbackQuery{oids: slices.Clone(st.params)}
	bodies := make([]string, len(plan.Parts))
	for i, each := range plan.Parts {
		part := copiedPart{Part: each}
		if bodies[i], err = part.body(ctx, st, len(out.oids)); err != nil {
			return nil, err
		}
		out.oids = append(out.oids, part.arrays...)
		plan.Parts[i].Untyped = part.Untyped
		if part.Untyped && st.calls("pg_typeof") {
			return nil, refusal
		}
		out.parts = append(out.parts, part)
	}
	if out.text, err = plan.SQL(bodies); err != nil {
		return nil, err
	}

	var fields []result.Field
	out.name, _, fields, err = st.s.mirror.Prepare(ctx, out.text, out.oids)
	if sqlerr.Code(err) == sqlerr.QueryCanceled {
		return nil, err
	}
	if err != nil {
		e := sqlerr.From(refusal).WithDetail("PostgreSQL, over copied rows: %s.", sqlerr.From(err).Message)
		if sqlerr.Code(err) == sqlerr.GroupingError && !regroup {
			e.Code = sqlerr.GroupingError
		}
		return nil, st.history.hinted(e, err)
	}

	if slices.EqualFunc(fields, st.fields, sameField) {
		out.fold, err = st.compute(ctx, plan.Constants)
	} else {
		err = refusal
	}
	if err != nil {
		st.s.mirror.Deallocate(out.name)
		return nil, err
	}
	if plan.Undeclared != "" {
		st.s.mirror.notice(sqlerr.Notice("text of xml column \"%s\" has no XML declaration here: the primary does not "+
			"replicate it", plan.Undeclared))
	}
	return out, nil
}

// sameField compares result columns. A record matches any row type, because their output is the same.
func sameField(a, b result.Field) bool {
	return a.Name == b.Name && (a.TypeOID == b.TypeOID && a.TypMod == b.TypMod || a.TypeOID == types.Record)
}

// body returns the query that replaces a relation. It casts the array elements to the primary's column types and
// computes the generated columns. It also sets part.fields.
func (part *copiedPart) body(ctx context.Context, st *shadowStatement, params int) (string, error) {
	a := arraysOf(collect(part.Columns, func(c rewrite.Column) history.Column {
		number := st.history.number(part.Relation, c.Name)
		return history.Column{Name: c.Name, TypeOID: c.OID, TypMod: c.TypMod, AttNum: int16(number)}
	}))

	generated := slices.ContainsFunc(part.Columns, func(c rewrite.Column) bool { return c.Generated })
	relation := uint32(0)
	if part.Relation != nil {
		relation = part.Relation.OID
	}

	rows, err := st.s.mirror.Query(ctx, fallbackSQL, fmt.Sprint(relation), a.names, a.types, a.typMods, a.numbers)
	if err != nil {
		return "", err
	}
	if len(rows) != len(part.Columns) {
		return "", sqlerr.New(sqlerr.Internal, "the private PostgreSQL server described %d columns of %d",
			len(rows), len(part.Columns))
	}
	if i := slices.IndexFunc(rows, func(r []*string) bool { return isTrue(r[7]) }); i >= 0 {
		part.fromPrimary, generated = "generated column "+quote.Ident(part.Columns[i].Name), false
	} else if part.Query == nil {
		part.fromPrimary = "sequence " + quote.Ident(part.Relation.Name)
	}

	var columns, items []string
	for i, c := range part.Columns {
		r, name := rows[i], quote.Ident(c.Name)
		if r[3] != nil {
			return "", sqlerr.New(sqlerr.FeatureNotSupported,
				"collation \"%s\" of column \"%s\" does not exist on the agent's host", *r[3], c.Name).
				WithHint("Run foreshadow check there, which names the package to install.")
		}
		part.Untyped = part.Untyped || isTrue(r[4])
		typ := text(r[0])
		if collation := text(r[1]); collation != "" {
			typ += " COLLATE " + collation
		}

		if c.Generated && slices.Contains(st.history.viewed[relation], c.Name) {
			continue // PostgreSQL fails if the view reads the column
		}
		if c.Generated && generated {
			columns = append(columns, fmt.Sprintf("(%s)::%s AS %s", text(r[2]), typ, name))
			continue
		}
		if !c.Generated {
			part.fields = append(part.fields, result.Field{Name: c.Name, TypeOID: c.OID, TypMod: c.TypMod})
		}
		part.arrays = append(part.arrays, arrayType(c.OID))
		if part.fromPrimary != "" {
			part.arrays[len(items)] = types.TextArray
		}

		from, inner := fmt.Sprintf("u.c%d", len(items)), name
		if generated {
			inner = quote.Ident(text(r[6]))
		}
		columns = append(columns, inner+" AS "+name)
		if isTrue(r[5]) && st.calls(byteSensitiveFunctions...) {
			from = fmt.Sprintf(decodeOctalSQL, from)
		}
		if c.OID == types.RegClass { // a cast accepts neither "-" nor a number
			from = "pg_catalog.regclassin(pg_catalog.textout(" + from + "))"
		}
		items = append(items, fmt.Sprintf("%s::%s AS %s", from, typ, inner))
	}

	if part.fromPrimary != "" && part.lookupKey() == nil { // the unfiltered rows bound how much the primary sends
		part.Filtered = nil
	}
	body := fromArrays(items, params)
	if generated {
		body = "SELECT " + strings.Join(columns, ", ") + " FROM (" + body + ") AS copied"
	}
	return body, nil
}

// fromArrays selects items from unnested array parameters, as u.c0, u.c1 and so on. params is the number of preceding
// parameters.
func fromArrays(items []string, params int) string {
	arrays, columns := make([]string, len(items)), make([]string, len(items))
	for i := range items {
		arrays[i], columns[i] = fmt.Sprintf("pg_catalog.unnest($%d)", params+1+i), fmt.Sprintf("c%d", i)
	}
	return "SELECT " + strings.Join(items, ", ") + " FROM ROWS FROM (" + strings.Join(arrays, ", ") + ") AS u(" +
		strings.Join(columns, ", ") + ")"
}

// byteSensitiveFunctions lists the functions that depend on a text's exact bytes. In a SQL_ASCII database, the shadow
// stores invalid UTF-8 bytes as octal escapes, which decodeOctalSQL decodes.
var byteSensitiveFunctions = strings.Fields("md5 length char_length character_length octet_length bit_length ascii convert_to " +
	"hashtext hashtextextended position strpos substring substr left right overlay reverse lpad rpad")

const decodeOctalSQL = `pg_catalog.convert_from(pg_catalog.decode(` +
	`pg_catalog.regexp_replace(%s, '\\(?![23][0-7][0-7])', '\\\\', 'g'), 'escape'), 'SQL_ASCII')`

// nonScalarFunctions returns the statement's aggregate, window and set-returning functions.
func (st *shadowStatement) nonScalarFunctions(ctx context.Context) (map[string]bool, error) {
	names := collect(st.q.MayCall(), func(f rewrite.FunctionName) string { return f.Name })
	if len(names) == 0 {
		return nil, nil
	}
	const asked = "SELECT proname, oid::text FROM pg_catalog.pg_proc " +
		"WHERE proname = ANY ($1::text[]) AND (proretset OR prokind <> 'f')"
	rows, err := st.s.mirror.Query(ctx, asked, quote.Array(names))
	// A name may be that of a column. The analyzed statement tells, except for the names in inlined bodies.
	if err == nil && !st.q.Inlined() && slices.ContainsFunc(rows, func(r []*string) bool { return !st.calls(text(r[0])) }) {
		var called []string
		called, err = st.s.mirror.called(ctx, st.analyzed, st.params)
		rows = slices.DeleteFunc(rows, func(r []*string) bool { return !slices.Contains(called, text(r[1])) })
	}
	return nameSet(rows), err
}

func (st *shadowStatement) calls(names ...string) bool {
	named := func(f rewrite.FunctionName) bool { return slices.Contains(names, f.Name) }
	return slices.ContainsFunc(st.q.Functions(), named)
}

// runFallback copies the rows and runs the statement on the mirror. refusal is the reason for the fallback.
func (p *shadowPortal) runFallback(ctx context.Context, k *runValues, refusal error) (result.Rows, error) {
	s, fallback := p.st.s, p.st.fallback
	leave, err := s.e.copying.acquire(ctx, s.login.Name)
	if err != nil {
		return nil, err
	}
	defer leave()

	arrays, err := p.copyNeeded(ctx, k)
	if errors.Is(err, errTooManyRows) {
		return nil, p.copyLimitError(k, refusal)
	}
	if err != nil {
		return nil, err
	}

	values, formats := split(p.params, arrays...)
	if p.place != nil {
		return placed, withoutPosition(p.place(ctx, fallback, values, formats, p.formats))
	}
	rows, err := s.mirror.Execute(ctx, fallback.name, values, formats, p.formats)
	if err != nil {
		return nil, withoutPosition(err)
	}
	return &checkedRows{Rows: rows, mirror: s.mirror}, nil
}

// copyNeeded copies only the rows that the statement needs, or all rows if DuckDB cannot evaluate the filters.
func (p *shadowPortal) copyNeeded(ctx context.Context, k *runValues) ([][]byte, error) {
	arrays, err := p.copyRows(ctx, k, k.failed == nil)
	filtered := slices.ContainsFunc(p.st.fallback.parts, func(part copiedPart) bool { return part.Filtered != nil })
	if err != nil && k.failed == nil && filtered && fallsBack(withCause(ctx, err)) {
		return p.copyRows(ctx, k, false)
	}
	return arrays, err
}

// copyRows reads the rows of all relations at one point in time.
func (p *shadowPortal) copyRows(ctx context.Context, k *runValues, filtered bool) (arrays [][]byte, err error) {
	queries, err := p.st.partQueries(ctx, k, filtered)
	if err != nil {
		return nil, err
	}

	room := p.st.s.e.o.MaxCopied
	var copied [][][]byte // arrays per query
	err = p.st.s.source.Shadow.InSnapshot(ctx, func(query func(history.Query) (result.Rows, error)) error {
		for _, q := range queries {
			rows, err := query(q)
			if err != nil {
				return err
			}
			more, err := readArrays(ctx, rows, q.Fields, &room, p.st.s)
			_ = rows.Close() // fully read, or err takes precedence
			if err != nil {
				return err
			}
			copied = append(copied, more)
		}
		return nil
	})

	for _, part := range p.st.fallback.parts {
		var own [][]byte
		if err == nil && part.Query != nil {
			own, copied = copied[0], copied[1:]
		}
		if err == nil && part.fromPrimary != "" {
			own, err = p.st.readPrimary(ctx, k, part, own)
		}
		arrays = append(arrays, own...)
	}
	return arrays, err
}

// partQueries returns the shadow queries that read each relation's rows.
func (st *shadowStatement) partQueries(ctx context.Context, k *runValues, filtered bool) ([]history.Query, error) {
	in := st.runInput(ctx, k)
	in.Fallback = true
	var queries []history.Query
	for _, part := range st.fallback.parts {
		q := part.Query
		if q == nil {
			continue
		}
		if filtered && part.Filtered != nil {
			q = part.Filtered
		}
		for _, f := range part.fields {
			if st.types[f.TypeOID].Monetary && f.TypeOID != types.Money && !k.defaultMoney() {
				return nil, sqlerr.New(sqlerr.FeatureNotSupported, "column \"%s\" can be read with lc_monetary = C only", f.Name)
			}
		}

		in.Fields = part.fields
		plan, err := q.Translate(in)
		if err != nil {
			return nil, err
		}
		query, err := st.query(ctx, plan, part.fields, k)
		if err != nil {
			return nil, err
		}
		queries = append(queries, query)
	}
	return queries, nil
}

var errTooManyRows = errors.New("too many rows to copy")

// copyLimitError returns the error for exceeding MaxCopied. If a data error caused the fallback, it returns that error
// instead.
func (p *shadowPortal) copyLimitError(k *runValues, refusal error) error {
	if sqlerr.Code(refusal) != sqlerr.FeatureNotSupported && !errors.As(refusal, new(constantError)) {
		return refusal
	}
	hint := "Select fewer rows or columns, or remove the construct that DuckDB does not support."
	money := func(f result.Field) bool { return p.st.types[f.TypeOID].Monetary }
	if !k.defaultMoney() && slices.ContainsFunc(p.st.fields, money) {
		hint = "SET lc_monetary = 'C': DuckDB has money in that form."
	}
	return sqlerr.New(sqlerr.ProgramLimitExceeded, "query would copy more than %d MB into PostgreSQL",
		p.st.s.e.o.MaxCopied>>20).
		WithDetail("DuckDB does not compute all of it: %s.", sqlerr.From(refusal).Message).WithHint("%s", hint)
}

// readArrays reads rows into one binary-format array per column. It rejects non-ASCII text if the mirror session is not
// in UTF-8.
func readArrays(ctx context.Context, rows result.Rows, fields []result.Field, room *int, s *querySession) ([][]byte, error) {
	arrays := make([][]byte, len(fields))
	for i := range arrays {
		arrays[i] = make([]byte, arrayHeader)
	}

	formats := elementFormats(fields)
	enc, err := encode.New(fields, formats, func() (*encode.Settings, error) {
		// ISO 8601 input is independent of IntervalStyle, and is the only form that can represent the smallest
		// interval.
		return encode.ParseSettings(map[string]string{"server_version": s.Status()["server_version"],
			"IntervalStyle": "iso_8601"})
	})
	if err != nil {
		return nil, err
	}

	var row []byte
	count := 0
	for b, err := range result.Batches(ctx, rows) {
		if err == nil && !s.inUTF8() {
			err = checkASCII(b, nil)
		}
		if err == nil {
			err = enc.Batch(b)
		}
		if err != nil {
			return nil, err
		}

		for i := range b.Len {
			if row, err = enc.AppendRow(row[:0], b, i); err != nil {
				return nil, err
			}
			values := row[rowHead:]
			if *room -= len(values); *room < 0 {
				return nil, errTooManyRows
			}
			for c := range arrays {
				n := 4 + max(0, int(int32(binary.BigEndian.Uint32(values))))
				arrays[c] = append(arrays[c], values[:n]...)
				values = values[n:]
			}
		}
		count += b.Len
	}

	for i, f := range fields {
		element := uint32(types.Text)
		if formats[i] == 1 {
			element = f.TypeOID
		}
		putArrayHeader(arrays[i], element, count)
	}
	return arrays, nil
}

func putArrayHeader(array []byte, element uint32, count int) {
	for word, v := range []uint32{1, 1, element, uint32(count), 1} {
		binary.BigEndian.PutUint32(array[4*word:], v)
	}
}

// arrayHeader is the size of five words: dimensions, NULL flag, element type, length and lower bound.
const arrayHeader = 5 * 4

// arrayTypes maps the types that are copied in binary to their array types. Other types are copied as text, in a form
// that is independent of session settings.
var arrayTypes = map[uint32]uint32{types.Bool: 1000, types.Bytea: 1001, types.Int2: 1005, types.Int4: 1007,
	types.Int8: 1016, types.OID: 1028, types.Float4: 1021, types.Float8: 1022, types.Money: 791, types.UUID: 2951}

func arrayType(oid uint32) uint32 { return cmp.Or(arrayTypes[oid], types.TextArray) }

func elementFormats(fields []result.Field) []int16 {
	formats := make([]int16, len(fields))
	for i, f := range fields {
		if _, ok := arrayTypes[f.TypeOID]; ok {
			formats[i] = 1
		}
	}
	return formats
}
