package table

import (
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/types"
)

// SameShape reports whether two definitions have the same name, replica identity and columns.
func SameShape(a, b *change.Relation) bool {
	return alike(a, b) && a.Identity == b.Identity && (a.Identity == change.IdentityFull ||
		slices.EqualFunc(a.Columns, b.Columns, func(x, y change.Column) bool { return x.Key == y.Key }))
}

// alike reports whether two definitions look the same to a reader.
func alike(a, b *change.Relation) bool {
	return a.Schema == b.Schema && a.Name == b.Name &&
		slices.EqualFunc(a.Columns, b.Columns, func(x, y change.Column) bool {
			return x.Name == y.Name && x.TypeOID == y.TypeOID && x.TypMod == y.TypMod && x.AttNum == y.AttNum
		})
}

// Keys returns the indexes of the key columns, or nil if there is no key or the whole row is the key.
func Keys(rel *change.Relation) []int {
	if rel.Identity == change.IdentityFull {
		return nil
	}
	return PrimaryKey(rel)
}

// PrimaryKey returns the indexes of the columns that name a row: its key, or the primary key under REPLICA IDENTITY
// FULL.
func PrimaryKey(rel *change.Relation) []int {
	var k []int
	for i, c := range rel.Columns {
		if c.Key {
			k = append(k, i)
		}
	}
	return k
}

// identified reports whether a table's updates and deletes are streamed.
func identified(rel *change.Relation) bool {
	return rel.Identity == change.IdentityFull || Keys(rel) != nil
}

// QualifiedName returns schema.table, without quotes.
func QualifiedName(rel *change.Relation) string { return rel.Schema + "." + rel.Name }

// FieldType returns a column's type.
func FieldType(c *change.Column) types.Type { return types.Of(c.TypeOID, c.TypMod) }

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

// followRenames maps column names from one definition to the next, following renames.
func followRenames(names []string, from, to *change.Relation) []string {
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

// columnMapping returns, for each new column, the index of its old column, or -1 if it was added. plan is nil if the columns
// are stored alike. ok is false if the values of older rows cannot be derived, even if the table was not rewritten.
func columnMapping(from, to *change.Relation) (plan []int, ok bool) {
	plan = make([]int, len(to.Columns))
	same := len(from.Columns) == len(to.Columns)
	for i := range to.Columns {
		c := &to.Columns[i]
		j := origin(from, c)
		if j >= 0 && !keepsValues(&from.Columns[j], c) {
			return nil, false
		}
		if j < 0 && c.Rewrite || unnumbered(*c) != slices.ContainsFunc(from.Columns, unnumbered) {
			return nil, false
		}
		plan[i] = j
		same = same && j == i && FieldType(&from.Columns[j]).DuckDB == FieldType(c).DuckDB
	}
	if same {
		return nil, true
	}
	return plan, true
}

// keepsValues reports whether a change of a column's type keeps the meaning of its values, if PostgreSQL makes it
// without a rewrite. It does so between the two timestamp types only in UTC.
func keepsValues(old, c *change.Column) bool {
	return old.TypeOID == c.TypeOID || isString(old) && isString(c) || isTimestamp(old) && isTimestamp(c)
}

func isString(c *change.Column) bool {
	return c.TypeOID == types.Text || c.TypeOID == types.Varchar || isCaseless(c)
}

func isCaseless(c *change.Column) bool { return strings.HasSuffix(c.TypeName, "citext") }

func isTimestamp(c *change.Column) bool {
	return c.TypeOID == types.Timestamp || c.TypeOID == types.TimestampTZ
}

// retyped returns the old columns that have another type in the next definition.
func retyped(from, to *change.Relation) (columns []*change.Column) {
	for k := range to.Columns {
		if j := origin(from, &to.Columns[k]); j >= 0 && !sameType(&from.Columns[j], &to.Columns[k]) {
			columns = append(columns, &from.Columns[j])
		}
	}
	return columns
}

// RowsKept reports whether older rows still have their known values, given two catalog traces and a columnMapping.
// They do not if a rewrite coincided with a column change, as in ALTER COLUMN TYPE ... USING. An added column is also
// unknown if a rewrite stored its default in the rows, or if it used to be a generated column.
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

// Twins reports whether two definitions differ only in attribute numbers, because a column was dropped and re-added.
func Twins(a, b *change.Relation) bool {
	r := *a
	r.Columns = slices.Clone(a.Columns)
	for i := range min(len(a.Columns), len(b.Columns)) {
		r.Columns[i].AttNum = b.Columns[i].AttNum
	}
	return SameShape(&r, b) && !SameShape(a, b)
}

// SchemaRenamed reports whether two definitions differ at most in their schema name.
func SchemaRenamed(a, b *change.Relation) bool {
	r := *a
	r.Schema = b.Schema
	return SameShape(&r, b)
}

func unnumbered(c change.Column) bool { return c.AttNum == 0 }

// origin finds an old column by attribute number, which survives a rename, or by name if a number is unknown.
func origin(from *change.Relation, c *change.Column) int {
	return slices.IndexFunc(from.Columns, func(o change.Column) bool {
		if o.AttNum != 0 && c.AttNum != 0 {
			return o.AttNum == c.AttNum
		}
		return o.Name == c.Name
	})
}

// ColumnNames returns every name that a column, or a dropped column of the same name, has had.
func (t *Table) ColumnNames(name string) []string {
	names := []string{name}
	for _, rel := range *t.Shapes {
		for _, i := range t.columnsFor(&rel, name) {
			names = append(names, rel.Columns[i].Name)
		}
	}
	return names
}

// alterEvents returns the schema events that lead from one definition to the next.
func alterEvents(from, to *change.Relation, at time.Time) (out []forecast.SchemaEvent) {
	add := func(kind, object string) {
		out = append(out, forecast.SchemaEvent{At: at, Relation: QualifiedName(to), Kind: kind, Object: object})
	}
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

// events returns the table's schema events since capture began.
func (t *Table) events(began Mark) (all []forecast.SchemaEvent) {
	for i, e := range t.Epochs {
		if i > 0 {
			all = append(all, alterEvents(t.shapeOf(i-1), t.shapeOf(i), e.In.Time)...)
		} else if e.In.LSN > began.LSN {
			all = append(all, forecast.SchemaEvent{At: e.In.Time, Relation: QualifiedName(t.shapeOf(0)), Kind: "create_table"})
		}
	}
	if t.Dropped != 0 && len(t.Epochs) > 0 {
		all = append(all, forecast.SchemaEvent{At: t.DroppedTime,
			Relation: QualifiedName(t.shapeOf(len(t.Epochs) - 1)), Kind: "drop_table"})
	}
	return all
}

// Generated is a generated column. Its expression is known to be unchanged from Since on; zero means always.
type Generated struct {
	change.Generated
	Since Mark
}

// unknown is the hash of an expression that was seen only on another server.
const unknown = 0

// Transfer prepares for a new server, whose expression hashes differ. The expressions are assumed to be unchanged.
func (t *Table) Transfer() {
	t.Generated = slices.Clone(t.Generated)
	for i := range t.Generated {
		t.Generated[i].Expression, t.Changed = unknown, true
	}
}

// Compute records the generated columns that the catalog showed at a time, and reports whether they changed.
func (t *Table) Compute(all []change.Generated, at Mark) bool {
	var noted []Generated
	for _, c := range all {
		g := Generated{c, at}
		i := slices.IndexFunc(t.Generated, func(o Generated) bool { return o.AttNum == c.AttNum })
		if i < 0 {
			g.Since = t.had(c.AttNum, at)
		} else if was := t.Generated[i].Expression; was == c.Expression || was == unknown {
			g.Since = t.Generated[i].Since
		}
		noted = append(noted, g)
	}
	if slices.Equal(noted, t.Generated) {
		return false
	}
	t.Generated, t.Changed = noted, true
	return true
}

// had returns since when a table is known to have had a column: its first epoch with that many columns, or else at.
func (t *Table) had(number int16, at Mark) Mark {
	for i, e := range t.Epochs {
		if trace := t.shapeOf(i).Trace; trace == nil || trace.Width < number {
			continue
		}
		if i == 0 {
			return Mark{}
		}
		return e.In
	}
	return at
}
