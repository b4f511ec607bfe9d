package table

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// Relabeling maps values to their current text in the catalog, also inside container types. It is stored as JSON.
type Relabeling struct {
	Texts map[uint32]map[string]string // by type, from old text to new text
	Made  map[uint32]change.ContainerType
	Was   map[uint32]change.ContainerType `json:",omitempty"` // former attributes of changed composites
	Now   map[uint32]map[string]bool      `json:"-"`          // texts that are currently valid and must not be mapped
	met   func(uint32, string)            // see Has
}

// Back returns the reverse relabeling. Dropped attributes of a composite come back as NULL.
func (r *Relabeling) Back() *Relabeling {
	b := &Relabeling{Texts: map[uint32]map[string]string{}, Made: maps.Clone(r.Made), Was: map[uint32]change.ContainerType{}}
	for typ, pairs := range r.Texts {
		b.Texts[typ] = map[string]string{}
		for old, now := range pairs {
			b.Texts[typ][now] = old
		}
	}
	for typ, was := range r.Was {
		b.Made[typ], b.Was[typ] = was, r.Made[typ]
	}
	maps.DeleteFunc(b.Made, func(typ uint32, _ change.ContainerType) bool { return !r.Affects(typ) })
	return b
}

// Affects reports whether the texts of a type, or of a type that it contains, change.
func (r *Relabeling) Affects(typ uint32) bool {
	return len(r.Texts[typ]) > 0 || r.Was[typ].Kind != 0 || slices.ContainsFunc(r.Made[typ].Of, r.Affects)
}

// Value returns a value's text as the primary now prints it.
func (r *Relabeling) Value(typ uint32, text string) string {
	s, ok := r.Texts[typ][text]
	if r.met != nil && r.Texts[typ] != nil {
		r.met(typ, text)
	}
	if ok && !r.Now[typ][text] {
		return s
	}

	m := r.Made[typ]
	if !r.Affects(typ) || len(m.Of) == 0 {
		return text
	}
	switch m.Kind {
	case 'd':
		return r.Value(m.Of[0], text)
	case 'a':
		return r.items(text, "{},", func(int) uint32 { return m.Of[0] })
	case 'm': // the ranges in a multirange are not quoted
		return rangePattern.ReplaceAllStringFunc(text, func(one string) string { return r.Value(m.Of[0], one) })
	case 'r':
		return r.items(text, "()[],", func(int) uint32 { return m.Of[0] })
	}

	if was, ok := r.Was[typ]; ok {
		return r.composite(text, was, m)
	}
	return r.items(text, "(),", func(n int) uint32 {
		if n < len(m.Of) {
			return m.Of[n]
		}
		return 0
	})
}

// Has reports whether a value contains a wanted text of a relabeled type.
func (r *Relabeling) Has(typ uint32, text string, wanted func(typ uint32, text string) bool) (found bool) {
	search := *r
	search.met = func(typ uint32, text string) { found = found || wanted(typ, text) }
	search.Value(typ, text)
	return found
}

// Row returns a copy of a row with the given columns relabeled.
func (r *Relabeling) Row(rel *change.Relation, cols []int, row []change.Value) []change.Value {
	if cols == nil || row == nil {
		return row
	}
	row = slices.Clone(row)
	for _, i := range cols {
		if row[i].State == change.Set {
			row[i].Text = []byte(r.Value(rel.Columns[i].TypeOID, string(row[i].Text)))
		}
	}
	return row
}

// composite converts a value to its type's current attributes; new ones are NULL. Other layouts are left unchanged.
func (r *Relabeling) composite(text string, was, now change.ContainerType) string {
	var items []string
	rest := strings.TrimSuffix(text, ")")
	for rest != "" && len(items) < len(was.Of) {
		item, plain, _ := nextItem(rest[1:], ",")
		rest = rest[1+len(item):]
		if s := r.Value(was.Of[len(items)], plain); s != plain {
			item = quoteItem(s, "(),")
		}
		items = append(items, item)
	}
	if rest != "" || len(items) != len(was.Of) {
		return text
	}
	out := make([]string, len(now.Atts))
	for i, n := range now.Atts {
		if k := slices.Index(was.Atts, n); k >= 0 {
			out[i] = items[k]
		}
	}
	return "(" + strings.Join(out, ",") + ")"
}

// rangePattern matches a range, in which quotes and backslashes protect the delimiters.
var rangePattern = regexp.MustCompile(`(?s)[(\[](?:\\.|"(?:\\.|[^"\\])*"|[^"\\)\]])*[)\]]`)

// items relabels the elements of an array, composite or range. structure holds the delimiters, and typ returns the type
// of element n.
func (r *Relabeling) items(text, structure string, typ func(n int) uint32) string {
	var b strings.Builder
	if dims := strings.IndexByte(text, '='); structure[0] == '{' && text[0] == '[' && dims > 0 { // [2:4]={...}
		b.WriteString(text[:dims+1])
		text = text[dims+1:]
	}

	n := 0
	for i := 0; i < len(text); {
		if strings.IndexByte(structure, text[i]) >= 0 {
			if text[i] == ',' {
				n++
			}
			b.WriteByte(text[i])
			i++
			continue
		}
		item, plain, quoted := nextItem(text[i:], structure)
		i += len(item)
		now := r.Value(typ(n), plain)
		if now == plain || !quoted && structure[0] == '{' && plain == "NULL" {
			b.WriteString(item)
			continue
		}
		b.WriteString(quoteItem(now, structure))
	}
	return b.String()
}

// nextItem returns the element at the start of text, both verbatim and unquoted.
func nextItem(text, structure string) (item, plain string, quoted bool) {
	var b strings.Builder
	within := false
	i := 0
	for ; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\\' && i+1 < len(text):
			i++
			b.WriteByte(text[i])
		case c == '"' && within && i+1 < len(text) && text[i+1] == '"':
			i++
			b.WriteByte('"')
		case c == '"':
			within, quoted = !within, true
		case !within && strings.IndexByte(structure, c) >= 0:
			return text[:i], b.String(), quoted
		default:
			b.WriteByte(c)
		}
	}
	return text, b.String(), quoted
}

// quoteItem quotes an element as PostgreSQL does: quotes are backslash-escaped in an array, and doubled elsewhere.
func quoteItem(s, structure string) string {
	array := structure[0] == '{'
	if s != "" && !strings.ContainsAny(s, structure+"\"\\ \t\n\r\v\f") && !(array && strings.EqualFold(s, "NULL")) {
		return s
	}
	quote := `""`
	if array {
		quote = `\"`
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, quote).Replace(s) + `"`
}

// Relabel changes the texts in every generation.
func (w Writer) Relabel(r *Relabeling) error {
	for i := range w.t.Gens {
		g := &w.t.Gens[i]
		for k, c := range w.t.ShapeVersion(g.Version).Columns {
			if g.Types[k] != "VARCHAR" || !r.Affects(c.TypeOID) {
				continue
			}
			if err := w.Compact(); err != nil { // does nothing the second time
				return err
			}
			for _, name := range []string{g.Stored(w.t.OID).Base, g.Stored(w.t.OID).Past} {
				if err := relabelColumn(w.conn, name, k, c.TypeOID, r); err != nil {
					return fmt.Errorf("relabel column %q of table %d: %w", c.Name, w.t.OID, err)
				}
			}
			if err := w.relabelDefault(g, k, c.TypeOID, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// relabelDefault changes the value that an added column has in the rows of shared generations.
func (w Writer) relabelDefault(g *Generation, k int, typ uint32, r *Relabeling) error {
	if g.Sources == nil || g.Sources[k].Default == nil {
		return nil
	}
	g.Sources = slices.Clone(g.Sources) // copies of the table share the slice
	g.Sources[k].Default = new(r.Value(typ, *g.Sources[k].Default))
	w.t.Changed = true
	return w.conn.Exec(w.t.Layout().viewSQL())
}

func relabelColumn(w *duckdb.Conn, table string, k int, typ uint32, r *Relabeling) (err error) {
	texts := slices.Collect(maps.Keys(r.Texts[typ]))
	if r.Texts[typ] == nil {
		texts, err = duckdb.Collect[string](w.Rows(fmt.Sprintf("SELECT DISTINCT c%d FROM %s WHERE c%[1]d IS NOT NULL", k, table)))
	}
	var pairs [][]any
	for _, old := range texts {
		if now := r.Value(typ, old); now != old {
			pairs = append(pairs, []any{old, now})
		}
	}
	if err != nil || pairs == nil {
		return err
	}

	changed, err := w.Values([]string{"c0", "c1"}, []string{"VARCHAR", "VARCHAR"})
	if err != nil {
		return err
	}
	defer changed.Close()
	if err := changed.AddAll(pairs); err != nil {
		return err
	}
	return w.Exec(fmt.Sprintf("UPDATE %s SET c%d = r.c1 FROM %s WHERE %[1]s.c%[2]d = r.c0", table, k, changed.SQL("r")))
}

var errFound = errors.New("a text was found")

// Has applies Relabeling.Has to the current rows and to the versions created after an LSN.
func (w Writer) Has(r *Relabeling, after history.LSN, wanted func(typ uint32, text string) bool) (bool, error) {
	for k, c := range w.t.Shape().Columns {
		if w.t.Current().Types[k] != "VARCHAR" || !r.Affects(c.TypeOID) {
			continue
		}
		sql := fmt.Sprintf("SELECT DISTINCT c%d FROM (FROM %s UNION ALL FROM %s WHERE lo > %d) WHERE "+
			"c%[1]d IS NOT NULL", k, w.t.Layout().uncompacted(w.t.Current()), w.t.Layout().past(), uint64(after))
		err := w.conn.Each(context.Background(), sql, nil, func(cols []result.Column, i int) error {
			if r.Has(c.TypeOID, string(cols[0].Bytes[i]), wanted) {
				return errFound
			}
			return nil
		})
		if errors.Is(err, errFound) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}
