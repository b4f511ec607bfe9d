package table

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
)

// Large is the size in bytes from which a value is stored out of line. This bounds the memory of a 2,048-row chunk.
const Large = 64 << 10

// Reference replaces an out-of-line value in a row. Equal values have equal references.
type Reference struct {
	Sum  [32]byte // SHA-256 of the value
	Size int64
}

// referencePrefix is the prefix of every reference. A value with this prefix is stored out of line regardless of its size.
const referencePrefix = "\x1aforeshadow value "

// MinExternalSize is the minimum size of an out-of-line value.
const MinExternalSize = len(referencePrefix)

const referenceSize = len(referencePrefix) + 2*(32+8)

// Marked reports whether a value in text format could be mistaken for a reference.
func Marked(text []byte, bytea bool) bool {
	if bytea {
		return bytes.HasPrefix(text, hexMark)
	}
	return bytes.HasPrefix(text, []byte(referencePrefix))
}

var hexMark = hex.AppendEncode([]byte(`\x`), []byte(referencePrefix))

// String returns the reference as columns store it.
func (r Reference) String() string {
	return referencePrefix + hex.EncodeToString(binary.BigEndian.AppendUint64(r.Sum[:], uint64(r.Size)))
}

// ReferenceIn parses a stored value. ok is false if it is not a reference.
func ReferenceIn(v []byte) (r Reference, ok bool) {
	if len(v) != referenceSize || string(v[:len(referencePrefix)]) != referencePrefix {
		return r, false
	}
	b, err := hex.DecodeString(string(v[len(referencePrefix):]))
	if err != nil {
		return r, false
	}
	copy(r.Sum[:], b)
	r.Size = int64(binary.BigEndian.Uint64(b[32:]))
	return r, true
}

// ReferenceText is like ReferenceIn for PostgreSQL's text format, in which a bytea is hexadecimal.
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

// References parses concatenated references.
func References(b []byte) (all []Reference) {
	for ; len(b) >= referenceSize; b = b[referenceSize:] {
		if r, ok := ReferenceIn(b[:referenceSize]); ok {
			all = append(all, r)
		}
	}
	return all
}

// Text returns the reference in PostgreSQL's text format.
func (r Reference) Text(bytea bool) []byte {
	if bytea {
		return hex.AppendEncode([]byte(`\x`), []byte(r.String()))
	}
	return []byte(r.String())
}

// compared returns SQL for comparing a column that may hold references. Large values that releases before format 4
// stored inline are converted to their references.
func compared(column, typ string) string {
	// All values with the prefix sort between first and next.
	first, next := quote.Standard(referencePrefix), quote.Standard(referencePrefix[:len(referencePrefix)-1]+"!")
	sum := fmt.Sprintf("%s || sha256(%s) || printf('%%016x', %s(%[2]s))", first, column, sizeFunctions[typ])
	if typ == "BLOB" {
		first, next, sum = "encode("+first+")", "encode("+next+")", "encode("+sum+")"
	}
	return fmt.Sprintf("CASE WHEN %s(%s) >= %d OR %[2]s >= %[4]s AND %[2]s < %[5]s AND %[1]s(%[2]s) <> %[6]d THEN %[7]s ELSE "+
		"%[2]s END", sizeFunctions[typ], column, Large, first, next, referenceSize, sum)
}

// keyed returns the comparison expressions for some columns of a relation. Columns in large may hold references.
func (g *Generation) keyed(alias string, cols, large []int) []string {
	parts := make([]string, len(cols))
	for i, j := range cols {
		parts[i] = fmt.Sprintf("%s.c%d", alias, j)
		if slices.Contains(large, j) {
			parts[i] = compared(parts[i], g.Types[j])
		}
	}
	return parts
}

var sizeFunctions = map[string]string{"VARCHAR": "strlen", "BLOB": "octet_length"}

// ValueFunctions maps column types to the SQL functions that resolve references.
var ValueFunctions = map[string]string{"VARCHAR": "large_text", "BLOB": "large_bytes"}

// large lists the columns of a generation that may hold references.
func (l Layout) large(g *Generation) (cols []int) {
	for i, c := range (*l.shapes)[g.Version-1].Columns {
		if ValueFunctions[g.Types[i]] != "" && slices.Contains(l.largeColumns, c.Name) {
			cols = append(cols, i)
		}
	}
	return cols
}

func (l Layout) column(g *Generation, i int) string {
	c := fmt.Sprintf("c%d", i)
	if slices.Contains(l.large(g), i) {
		return ValueFunctions[g.Types[i]] + "(" + c + ")"
	}
	return c
}

// read wraps a SELECT of the current generation so that it resolves references.
func (l Layout) read(rows string) string {
	g := l.generation()
	var columns []string
	for _, i := range l.large(g) {
		columns = append(columns, fmt.Sprintf("%s AS c%d", l.column(g, i), i))
	}
	if columns == nil {
		return rows
	}
	return "SELECT * REPLACE (" + strings.Join(columns, ", ") + ") FROM (" + rows + ")"
}

// createViewSQL returns the statement that creates the view of the current rows.
func (l Layout) createViewSQL(rows string) string {
	return "CREATE OR REPLACE VIEW " + l.stored().View + " AS " + l.read(rows)
}

// viewSQL is createViewSQL for the rows that are current in this layout.
func (l Layout) viewSQL() string { return l.createViewSQL(l.current()) }

// Referring returns a FROM item for the current rows with unresolved references.
func (l Layout) Referring() string {
	if len(l.largeColumns) == 0 {
		return l.stored().View
	}
	return "(" + l.current() + ")"
}

// Refers reports whether all the given columns are already marked as holding references.
func (t *Table) Refers(rel *change.Relation, cols []int) bool {
	return !slices.ContainsFunc(cols, func(i int) bool { return !slices.Contains(t.Large, rel.Columns[i].Name) })
}

// Refer marks columns as holding references, in the open transaction.
func (w Writer) Refer(rel *change.Relation, cols []int) error {
	if w.t.Refers(rel, cols) {
		return nil
	}
	for _, i := range cols {
		w.t.Large = union(w.t.Large, []string{rel.Columns[i].Name})
	}
	w.t.Changed = true
	return w.ShowLarge()
}

// ShowLarge makes the view of the current rows resolve references.
func (w Writer) ShowLarge() error {
	if len(w.t.Large) == 0 || len(w.t.Gens) == 0 {
		return nil
	}
	return w.conn.Exec(w.t.Layout().viewSQL())
}

// References returns SELECTs of all references in the table's rows.
func (l Layout) References() (all []string) {
	for n := range l.gens {
		g := &l.gens[n]
		s := g.Stored(l.oid)
		tables := []string{s.Base, s.Past}
		if l.hasDeltas(g) && l.newer(g) != "" {
			tables = append(tables, s.Newer)
		}
		for _, i := range l.large(g) {
			for _, name := range tables {
				all = append(all, fmt.Sprintf("SELECT DISTINCT c%d FROM %s WHERE %s(c%[1]d) = %[4]d", i, name,
					sizeFunctions[g.Types[i]], referenceSize))
			}
		}
	}
	return all
}
