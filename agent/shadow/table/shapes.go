package table

import (
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/types"
)

// SameShape compares what the stream tells of two shapes.
func SameShape(a, b *change.Relation) bool {
	if a.Schema != b.Schema || a.Name != b.Name || a.Identity != b.Identity {
		return false
	}
	return slices.EqualFunc(a.Columns, b.Columns, func(x, y change.Column) bool {
		return x.Name == y.Name && x.TypeOID == y.TypeOID && x.TypMod == y.TypMod && x.AttNum == y.AttNum &&
			(x.Key == y.Key || a.Identity == change.IdentityFull)
	})
}

// alike compares what a reader sees of two shapes.
func alike(a, b *change.Relation) bool {
	return a.Schema == b.Schema && a.Name == b.Name &&
		slices.EqualFunc(a.Columns, b.Columns, func(x, y change.Column) bool {
			return x.Name == y.Name && x.TypeOID == y.TypeOID && x.TypMod == y.TypMod && x.AttNum == y.AttNum
		})
}

// Keys gives the places of the key columns; none means that rows have no key, or that the whole row is it.
func Keys(rel *change.Relation) []int {
	if rel.Identity == change.IdentityFull {
		return nil
	}
	return PrimaryKey(rel)
}

// PrimaryKey gives the places of the columns by which a row is shown: those of keys or, where the whole row is the
// key, of the primary key, if any.
func PrimaryKey(rel *change.Relation) []int {
	var k []int
	for i, c := range rel.Columns {
		if c.Key {
			k = append(k, i)
		}
	}
	return k
}

// identified says that updates and deletes of a table are sent.
func identified(rel *change.Relation) bool {
	return rel.Identity == change.IdentityFull || Keys(rel) != nil
}

// QualifiedName is the qualified name of a shape.
func QualifiedName(rel *change.Relation) string { return rel.Schema + "." + rel.Name }

// FieldType looks up how a column is carried.
func FieldType(c *change.Column) types.Type { return types.Of(c.TypeOID, c.TypMod) }

// Numbered gives the columns of a stream's shape their numbers where the catalog had moved on before they could be
// looked up. A number is never used twice, so the columns that the table had before and still had later were there in
// between: when there are as many, they are the same, in the same order. Of a table that was dropped the catalog tells
// nothing: columns of the same names and types are taken for the same.
func Numbered(rel, before *change.Relation) *change.Relation {
	var kept []change.Column
	gone := rel.Later == nil && slices.ContainsFunc(rel.Columns, func(c change.Column) bool { return unnumbered(&c) })
	if gone && slices.EqualFunc(rel.Columns, before.Columns, func(x, y change.Column) bool {
		return x.Name == y.Name && x.TypeOID == y.TypeOID && x.TypMod == y.TypMod
	}) {
		kept = before.Columns
	}
	for _, c := range before.Columns {
		if c.AttNum != 0 && slices.Contains(rel.Later, c.AttNum) {
			kept = append(kept, c)
		}
	}
	if !gone && rel.Later == nil || len(kept) != len(rel.Columns) {
		return rel
	}
	r := *rel
	r.Columns, r.Later = slices.Clone(rel.Columns), nil
	for i := range r.Columns {
		r.Columns[i].AttNum, r.Columns[i].Missing, r.Columns[i].Rewrite = kept[i].AttNum, kept[i].Missing,
			kept[i].Rewrite
	}
	return &r
}

// Risky lists the columns in which a value may not fit its DuckDB type.
func Risky(g *Generation) []int {
	var cols []int
	for i, typ := range g.Types {
		if strings.HasPrefix(typ, "DECIMAL") || strings.HasPrefix(typ, "TIMESTAMP") {
			cols = append(cols, i)
		}
	}
	return cols
}

// stillText names the columns that are kept as text in a new shape: they may have other names there.
func stillText(names []string, from, to *change.Relation) []string {
	var out []string
	for i := range to.Columns {
		if j := origin(from, &to.Columns[i]); j >= 0 && slices.Contains(names, from.Columns[j].Name) {
			out = append(out, to.Columns[i].Name)
		}
	}
	return out
}

func union(a, b []string) []string {
	for _, s := range b {
		if !slices.Contains(a, s) {
			a = append(a, s)
		}
	}
	return a
}

// carry says where each column of a new shape comes from: the place of an old column, or -1 for an added one.
// It is nil when the columns are the same, and not ok when older rows' values cannot be known.
func carry(from, to *change.Relation) (plan []int, ok bool) {
	plan = make([]int, len(to.Columns))
	same := len(from.Columns) == len(to.Columns)
	for i := range to.Columns {
		c := &to.Columns[i]
		j := origin(from, c)
		if j >= 0 && (from.Columns[j].TypeOID != c.TypeOID || from.Columns[j].TypMod != c.TypMod) {
			return nil, false
		}
		if j < 0 && c.Rewrite || unnumbered(c) != slices.ContainsFunc(from.Columns,
			func(o change.Column) bool { return unnumbered(&o) }) {
			return nil, false
		}
		plan[i] = j
		same = same && j == i
	}
	if same {
		return nil, true
	}
	return plan, true
}

// RowsKept says whether older rows still hold what is known of them, going by what the catalog showed before and
// shows now. They do not where a rewrite came together with another change of a column, as with ALTER COLUMN TYPE ...
// USING. plan is carry's; an added column has its default or NULL unless a rewrite has taken the default into the
// rows, or the column is an old one, which was generated.
func RowsKept(was, now *change.Trace, plan []int, to *change.Relation) bool {
	if was == nil || now == nil {
		return true
	}
	rewritten := was.File != now.File
	for i := range to.Columns {
		c := &to.Columns[i]
		added := plan != nil && plan[i] < 0
		switch {
		case added && (c.AttNum <= was.Width || rewritten && c.Missing == nil):
			return false
		case !added && rewritten && was.Changed[c.AttNum] != now.Changed[c.AttNum]:
			return false
		}
	}
	return true
}

// Twins says that the stream cannot tell two different shapes apart: a column was dropped and made again.
func Twins(a, b *change.Relation) bool {
	r := *a
	r.Columns = slices.Clone(a.Columns)
	for i := range min(len(a.Columns), len(b.Columns)) {
		r.Columns[i].AttNum = b.Columns[i].AttNum
	}
	return SameShape(&r, b) && !SameShape(a, b)
}

// SchemaRenamed says that two shapes differ in nothing but their schema's name.
func SchemaRenamed(a, b *change.Relation) bool {
	r := *a
	r.Schema = b.Schema
	return SameShape(&r, b)
}

// unnumbered says that it is not known which of the table's columns this is: one of the same name may be another one.
func unnumbered(c *change.Column) bool { return c.AttNum == 0 }

// origin finds an old column by its number in the catalog, which survives a rename, or by its name where a number is
// not known.
func origin(from *change.Relation, c *change.Column) int {
	return slices.IndexFunc(from.Columns, func(o change.Column) bool {
		if o.AttNum != 0 && c.AttNum != 0 {
			return o.AttNum == c.AttNum
		}
		return o.Name == c.Name
	})
}

// turned says what came with one of a table's epochs; first is when capture began.
func (t *Table) turned(i int, first Mark) []forecast.SchemaEvent {
	to := t.shapeOf(i)
	var out []forecast.SchemaEvent
	add := func(kind, object string) {
		out = append(out, forecast.SchemaEvent{At: t.Epochs[i].In.Time, Relation: QualifiedName(to), Kind: kind,
			Object: object})
	}
	if i == 0 {
		if t.Epochs[0].In.LSN > first.LSN {
			add("create_table", "")
		}
		return out
	}
	from := t.shapeOf(i - 1)
	if QualifiedName(from) != QualifiedName(to) {
		add("rename_table", QualifiedName(from))
	}
	kept := map[int]bool{}
	for k := range to.Columns {
		c := &to.Columns[k]
		j := origin(from, c)
		if j < 0 {
			add("add_column", c.Name)
			continue
		}
		kept[j] = true
		if o := &from.Columns[j]; o.Name != c.Name {
			add("rename_column", c.Name)
		} else if o.TypeOID != c.TypeOID || o.TypMod != c.TypMod {
			add("alter_type", c.Name)
		}
	}
	for j := range from.Columns {
		if !kept[j] {
			add("drop_column", from.Columns[j].Name)
		}
	}
	return out
}

// events lists the changes of the table's name and columns since capture began, oldest first.
func (t *Table) events(began Mark) (all []forecast.SchemaEvent) {
	for i := range t.Epochs {
		all = append(all, t.turned(i, began)...)
	}
	if t.Dropped != 0 && len(t.Epochs) > 0 {
		all = append(all, forecast.SchemaEvent{At: t.DroppedTime,
			Relation: QualifiedName(t.shapeOf(len(t.Epochs) - 1)), Kind: "drop_table"})
	}
	return all
}
