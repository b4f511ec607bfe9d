package table

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
)

// Large is from how many bytes on a value is kept apart from its rows. DuckDB works on 2,048 rows at a time, so this
// bounds the memory that they take.
const Large = 64 << 10

// Reference stands in rows for a large value that is kept apart from them. Equal values have equal references.
type Reference struct {
	Sum  [32]byte // the SHA-256 of its bytes
	Size int64
}

// mark begins every reference. A value that happens to begin with it is kept apart too, whatever its size.
const mark = "\x1aforeshadow value "

// LeastApart is the least size of a value that is kept apart.
const LeastApart = len(mark)

const referenceSize = len(mark) + 2*(32+8)

// Marked says that a value, in PostgreSQL's text form, could be taken for a reference.
func Marked(text []byte, bytea bool) bool {
	if bytea {
		return bytes.HasPrefix(text, hexMark)
	}
	return bytes.HasPrefix(text, []byte(mark))
}

var hexMark = hex.AppendEncode([]byte(`\x`), []byte(mark))

// String is the reference as columns hold it.
func (r Reference) String() string {
	return mark + hex.EncodeToString(binary.BigEndian.AppendUint64(r.Sum[:], uint64(r.Size)))
}

// ReferenceIn reads a column's value; not ok says that it is no reference.
func ReferenceIn(v []byte) (r Reference, ok bool) {
	if len(v) != referenceSize || string(v[:len(mark)]) != mark {
		return r, false
	}
	b, err := hex.DecodeString(string(v[len(mark):]))
	if err != nil {
		return r, false
	}
	copy(r.Sum[:], b)
	r.Size = int64(binary.BigEndian.Uint64(b[32:]))
	return r, true
}

// ReferenceText reads a value in PostgreSQL's text form, in which a bytea's bytes are written as hexadecimal digits.
func ReferenceText(text []byte, bytea bool) (r Reference, ok bool) {
	if !bytea {
		return ReferenceIn(text)
	}
	if len(text) != 2+2*referenceSize {
		return r, false
	}
	b, err := hex.DecodeString(string(text[2:]))
	if err != nil {
		return r, false
	}
	return ReferenceIn(b)
}

// References reads some that stand one after the other.
func References(b []byte) (all []Reference) {
	for ; len(b) >= referenceSize; b = b[referenceSize:] {
		if r, ok := ReferenceIn(b[:referenceSize]); ok {
			all = append(all, r)
		}
	}
	return all
}

// Text is the reference in PostgreSQL's text form.
func (r Reference) Text(bytea bool) []byte {
	if bytea {
		return hex.AppendEncode([]byte(`\x`), []byte(r.String()))
	}
	return []byte(r.String())
}

// reading is the SQL that gives a column's values, large ones too. Its functions are the shadow's.
func reading(column, typ string) string {
	return ValueFunctions[typ] + "(" + column + ")"
}

// compared is the SQL by which rows are compared on a column that may have references: those of its large values. Rows
// that releases before format 4 have stored hold such values themselves.
func compared(column, typ string) string {
	first, next := duckdb.Quote(mark), duckdb.Quote(mark[:len(mark)-1]+"!") // whatever begins with mark lies between them
	sum := fmt.Sprintf("%s || sha256(%s) || printf('%%016x', %s(%[2]s))", first, column, sizeFunctions[typ])
	if typ == "BLOB" {
		first, next, sum = "encode("+first+")", "encode("+next+")", "encode("+sum+")"
	}
	return fmt.Sprintf("CASE WHEN %s(%s) >= %d OR %[2]s >= %[4]s AND %[2]s < %[5]s AND %[1]s(%[2]s) <> %[6]d THEN %[7]s ELSE "+
		"%[2]s END", sizeFunctions[typ], column, Large, first, next, referenceSize, sum)
}

// keyed is what some columns of a generation are compared by in a relation. Those in large may have references.
func (g *Generation) keyed(alias string, cols, large []int) []string {
	parts := make([]string, len(cols))
	for i, j := range cols {
		if parts[i] = fmt.Sprintf("%s.c%d", alias, j); slices.Contains(large, j) {
			parts[i] = compared(parts[i], g.Types[j])
		}
	}
	return parts
}

// match compares two relations on some columns of the current generation. A key has no NULL.
func (t *Table) match(a, b string, cols []int) string {
	g := t.Current()
	parts := g.keyed(a, cols, t.large(g))
	for i, other := range g.keyed(b, cols, t.large(g)) {
		parts[i] += " = " + other
	}
	return strings.Join(parts, " AND ")
}

// sizeFunctions give how many bytes a value has, by its column's type.
var sizeFunctions = map[string]string{"VARCHAR": "strlen", "BLOB": "octet_length"}

// ValueFunctions are the SQL functions that put large values in the place of their references, by the columns' types.
var ValueFunctions = map[string]string{"VARCHAR": "large_text", "BLOB": "large_bytes"}

// large lists the columns of a generation that may have references.
func (t *Table) large(g *Generation) (cols []int) {
	for i, c := range t.ShapeVersion(g.Version).Columns {
		if ValueFunctions[g.Types[i]] != "" && slices.Contains(t.Large, c.Name) {
			cols = append(cols, i)
		}
	}
	return cols
}

// column is the SQL that reads a column out of a generation's tables.
func (t *Table) column(g *Generation, i int) string {
	c := fmt.Sprintf("c%d", i)
	if slices.Contains(t.large(g), i) {
		return reading(c, g.Types[i])
	}
	return c
}

// read is a SELECT of the current generation's columns with large values in the place of their references.
func (t *Table) read(rows string) string {
	g := t.Current()
	var columns []string
	for _, i := range t.large(g) {
		columns = append(columns, fmt.Sprintf("%s AS c%d", t.column(g, i), i))
	}
	if columns == nil {
		return rows
	}
	return "SELECT * REPLACE (" + strings.Join(columns, ", ") + ") FROM (" + rows + ")"
}

// show gives the statement that makes the view of the current rows.
func (t *Table) show(rows string) string {
	return "CREATE OR REPLACE VIEW " + t.Stored().View + " AS " + t.read(rows)
}

// Referring is what to select the current rows from as they are stored, with references to large values.
func (t *Table) Referring() string {
	if len(t.Large) == 0 {
		return t.Stored().View
	}
	return "(" + t.current() + ")"
}

// Refers says that some columns of a shape may have references already.
func (t *Table) Refers(rel *change.Relation, cols []int) bool {
	return !slices.ContainsFunc(cols, func(i int) bool { return !slices.Contains(t.Large, rel.Columns[i].Name) })
}

// Refer notes that some columns of a shape have references from now on, in the open transaction.
func (t Writer) Refer(rel *change.Relation, cols []int) error {
	if t.Refers(rel, cols) {
		return nil
	}
	for _, i := range cols {
		t.Large = union(t.Large, []string{rel.Columns[i].Name})
	}
	t.Changed = true
	return t.ShowLarge()
}

// ShowLarge has the view of the current rows show large values.
func (t Writer) ShowLarge() error {
	if len(t.Large) == 0 || len(t.Gens) == 0 {
		return nil
	}
	return t.w.Exec(t.show(t.current()))
}

// References lists the SELECTs of the references that a table's rows have.
func (t *Table) References() (all []string) {
	for n := range t.Gens {
		g := &t.Gens[n]
		s := g.Stored(t.OID)
		tables := []string{s.Base, s.Past}
		if n == len(t.Gens)-1 && Keys(t.Shape()) != nil {
			tables = append(tables, s.Newer)
		}
		for _, i := range t.large(g) {
			for _, name := range tables {
				all = append(all, fmt.Sprintf("SELECT DISTINCT c%d FROM %s WHERE %s(c%[1]d) = %[4]d", i, name,
					sizeFunctions[g.Types[i]], referenceSize))
			}
		}
	}
	return all
}
