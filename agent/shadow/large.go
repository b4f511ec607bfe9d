package shadow

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/result"
	"foreshadow/sql/types"
)

// externalize writes the large values of a row to w, replaces them with references, and returns their columns. octal is true
// if a text was not valid UTF-8. rel is nil for a message. Unless sent is set, the values came from the shadow and may
// be references already.
func (df *dbFile) externalize(w *archive.ValueWriter, rel *change.Relation, row []change.Value, sent bool) (cols []int, octal bool,
	err error) {
	for i := range row {
		v := &row[i]
		if v.State != change.InFile && (len(v.Text) < table.MinExternalSize || v.State != change.Set && v.State != change.Binary) {
			continue
		}

		bytea := rel != nil && rel.Columns[i].TypeOID == types.Bytea
		if v.State != change.InFile {
			size := len(v.Text)
			if bytea && v.State == change.Set {
				size = hex.DecodedLen(size)
			}
			if size < df.options.Large && (!sent || !table.Marked(v.Text, bytea && v.State == change.Set)) ||
				rel != nil && relabeled(&rel.Columns[i], v.Text) {
				continue
			}
			if rel != nil && !bytea && !utf8.Valid(v.Text) {
				v.Text, octal = duckdb.Octal(v.Text, `\`), true
			}
		}
		if err := refer(w, v, bytea); err != nil {
			return nil, false, err
		}
		cols = append(cols, i)
	}
	return cols, octal, nil
}

func refer(w *archive.ValueWriter, v *change.Value, bytea bool) error {
	var value io.Reader = bytes.NewReader(v.Text)
	if v.State == change.InFile {
		f, err := os.Open(string(v.Text))
		if err != nil {
			return fmt.Errorf("read a large value: %w", err)
		}
		defer func() { _ = errors.Join(f.Close(), os.Remove(f.Name())) }()
		value = f
	}
	if bytea && v.State != change.Binary {
		value = &hexReader{r: value}
	}
	r, err := w.Add(value)
	if err == nil {
		*v = change.Value{State: change.Set, Text: r.Text(bytea)}
	}
	return err
}

// hexReader decodes the hex format of a bytea.
type hexReader struct {
	r     io.Reader
	begun bool
	buf   [64 << 10]byte
}

func (d *hexReader) Read(p []byte) (int, error) {
	if !d.begun {
		if _, err := io.ReadFull(d.r, d.buf[:2]); err != nil || string(d.buf[:2]) != `\x` {
			return 0, errors.Join(errors.New("a bytea is not in its hexadecimal form"), err)
		}
		d.begun = true
	}
	n, err := io.ReadFull(d.r, d.buf[:min(2*len(p), len(d.buf))])
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF
	}
	n, decodeErr := hex.Decode(p, d.buf[:n])
	if decodeErr != nil {
		return n, decodeErr
	}
	return n, err
}

// regArrayTypes lists the array types of regclass and similar object identifier types.
var regArrayTypes = []uint32{1008, 2207, 2208, 2209, 2210, 2211, 3735, 3770, 4090, 4097, 4192}

// relabeled reports whether a catalog change can alter a value's text (see Relabel). Such values are stored inline.
func relabeled(c *change.Column, text []byte) bool {
	return c.TypeOID >= change.FirstUserOID && len(text) > 0 && strings.IndexByte("{([", text[0]) >= 0 ||
		slices.Contains(regArrayTypes, c.TypeOID)
}

// externalizeChange moves the large values of a changed row out of line.
func (st *stream) externalizeChange(k *relationCache, rel *change.Relation, row []change.Value, sent bool) error {
	var cols []int
	if st.file.replaying { // segments already contain references
		for i := range row {
			if _, ok := table.ReferenceText(row[i].Text, rel.Columns[i].TypeOID == types.Bytea); ok {
				cols = append(cols, i)
			}
		}
	} else {
		all, octal, err := st.file.externalize(st.journal.valueWriter(), rel, row, sent)
		k.t.NoteOctal(octal)
		if err != nil {
			return err
		}
		cols = all
	}
	if k.t.Refers(rel, cols) {
		return nil
	}

	// Releases before format 4 may have left large values inline in the pending changes. Merge first, because only the
	// tables compare inline values with references.
	if err := st.pending.mergeAll(); err != nil {
		return err
	}
	return k.t.Writer(st.file.w).Refer(rel, cols)
}

func (j *journal) valueWriter() *archive.ValueWriter {
	if j.values == nil {
		j.values = j.file.archive.Values().Writer()
	}
	return j.values
}

// keepValues syncs the written values and records their file in the journal, in the open transaction.
func (j *journal) keepValues(w *archive.ValueWriter) error {
	files, err := w.Finish()
	if err != nil || files == nil {
		return err
	}
	return j.addEvent(event{Values: files})
}

// defineValues registers the functions that resolve references to large values.
func (df *dbFile) defineValues() error {
	for typ, name := range table.ValueFunctions {
		whole := func(v []byte) (value []byte, lent bool, err error) {
			if r, ok := table.ReferenceIn(v); ok {
				value, err = df.archive.Values().Value(r)
			}
			return value, true, err
		}
		receipt := func(v []byte) ([]byte, bool, error) {
			if len(v) < df.options.Large {
				return nil, false, nil
			}
			return df.archive.Values().Receipt(v), false, nil
		}
		err := errors.Join(df.w.DefineReplacement(name, typ, whole), df.w.DefineReplacement(receiptOf+name, typ, receipt))
		if err != nil {
			return err
		}
	}
	return nil
}

// receiptOf is the name prefix of the functions that return receipts.
const receiptOf = "receipt_of_"

// withReceipts wraps a query so that it returns receipts for unmodified large values. DuckDB would otherwise copy the
// values of a whole batch of rows.
func (qs *queries) withReceipts(c *duckdb.Conn, sql string, args []any) (string, bool) {
	shown := qs.tables.largeValueNames.Load()
	if shown == nil || !slices.ContainsFunc(*shown, func(name string) bool { return strings.Contains(sql, name) }) {
		return sql, false
	}
	names, types, err := c.Columns(sql, args)
	if err != nil {
		return sql, false // running the query reports the error
	}
	return statement("receipts", "query", sql, "names", names, "types", types, "functions", table.ValueFunctions,
		"prefix", receiptOf), true
}

// redeem replaces receipts with their large values.
func redeem(values *archive.Values, b *result.Batch) {
	for k := range b.Columns {
		c := &b.Columns[k]
		if c.Kind != result.Text && c.Kind != result.Bytea {
			continue
		}
		for i := range b.Len {
			if v := values.Redeem(c.Bytes[i]); v != nil {
				c.Bytes[i] = v
			}
		}
	}
}

// resolveReferences replaces the references in a change log row with their large values.
func (f *form) resolveReferences(values *archive.Values, row []change.Value) ([]change.Value, error) {
	for i := range row {
		r, ok := table.ReferenceText(row[i].Text, f.bytea(i))
		if !ok {
			continue
		}
		text, err := values.Value(r)
		if err != nil {
			return nil, err
		}
		if f.bytea(i) {
			text = hex.AppendEncode(append(make([]byte, 0, 2+2*len(text)), `\x`...), text)
		}
		row[i].Text = text
	}
	return row, nil
}

// externalBytes returns the total size of a row's out-of-line values.
func (f *form) externalBytes(row []change.Value) (bytes int64) {
	for i := range row {
		if len(row[i].Text) < table.MinExternalSize {
			continue
		}
		if r, ok := table.ReferenceText(row[i].Text, f.bytea(i)); ok {
			bytes += r.Size
		}
	}
	return bytes
}

func (f *form) bytea(i int) bool { return f.oid != noTable && f.columns[i].TypeOID == types.Bytea }

// references appends the concatenated references of a row.
func (f *form) references(b []byte, _ change.Op, row []change.Value) []byte {
	for i := range row {
		if r, ok := table.ReferenceText(row[i].Text, f.bytea(i)); ok {
			b = append(b, r.String()...)
		}
	}
	return b
}

// references returns SELECTs of all large-value references in the tables and the change log, or nil during a copy.
func (reg *registry) references() (all []string, err error) {
	copying, _, err := duckdb.One[bool](reg.file.w, "SELECT count(*) > 0 FROM copies")
	if err != nil || copying {
		return nil, err
	}
	logged := fmt.Sprint(noTable)
	for _, t := range reg.all {
		if len(t.Large) > 0 {
			all = append(all, t.Layout().References()...)
			logged += fmt.Sprintf(", %d", t.OID)
		}
	}
	for _, row := range []string{"row_before", "row_after", "told_before", "told_after"} {
		all = append(all, fmt.Sprintf("SELECT r FROM (SELECT change_references(oid, version, op, %s) AS r FROM changes WHERE "+
			"oid IN (%s)) WHERE r IS NOT NULL", row, logged))
	}
	return all, nil
}
