package masking

import (
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/sqlerr"
)

// ColumnID identifies a column on the primary across renames. The zero value means that the column is not known.
type ColumnID struct {
	Table  uint32 // pg_class.oid
	Number int16  // pg_attribute.attnum
}

// Decision is an approved MASK COLUMN or UNMASK COLUMN.
type Decision struct {
	Rule
	Removed bool     // UNMASK COLUMN; Rule is empty
	Name    string   // schema.table.column when it was decided
	ID      ColumnID // zero in decisions from earlier versions or for another primary
	Request uint64
}

func (d *Decision) masks() bool { return !d.Removed && d.Method != Keep }
func (d *Decision) bound() bool { return d.ID != ColumnID{} }

// sameColumn reports whether two decisions are about the same name or the same column.
func (d *Decision) sameColumn(other *Decision) bool {
	return d.Name == other.Name || d.bound() && d.ID == other.ID
}

type resolver struct {
	*lineage
	byName map[string][]*Decision
	byID   map[ColumnID][]*Decision
	used   map[*Decision]bool // decisions that matched an existing column
}

// Resolve returns the effective rule for each column, under the column's current name. Decisions must be in request
// order.
//
// A masking rule applies to its column under any name, to every column that has or had the rule's name, and to tables
// that were detached from its table. A decision not to mask applies only to its own column. A masking rule whose column
// no longer exists is returned under its old name, so that Make rejects it: the values may have been copied to another
// column.
func Resolve(decisions []Decision, schema Schema, history []change.Lineage) []Decision {
	r := resolver{newLineage(schema, history), map[string][]*Decision{}, map[ColumnID][]*Decision{}, map[*Decision]bool{}}
	for i := range decisions {
		d := &decisions[i]
		r.byName[d.Name] = append(slices.DeleteFunc(r.byName[d.Name], func(earlier *Decision) bool {
			return !d.bound() && !earlier.bound() && d.Elsewhere == earlier.Elsewhere
		}), d)
		if d.bound() {
			r.byID[d.ID] = append(r.byID[d.ID], d)
		}
	}
	var out []Decision
	for i := range schema.Relations {
		table := &schema.Relations[i]
		for _, c := range table.Columns {
			if d := r.decide(table, c); d != nil && !d.Removed {
				found := *d
				found.Schema, found.Table, found.Column = table.Schema, table.Name, c.Name
				if d.Name != found.QualifiedColumn() {
					found.Origin = d.Name
				}
				out = append(out, found)
			}
		}
	}
	for i := range decisions {
		d := &decisions[i]
		later := func(other *Decision) bool { return other.Request > d.Request && !other.Elsewhere }
		if d.masks() && !r.used[d] && slices.Contains(r.byName[d.Name], d) &&
			!slices.ContainsFunc(r.byName[d.Name], later) && !slices.ContainsFunc(r.byID[d.ID], later) {
			out = append(out, *d)
		}
	}
	return out
}

// Latest returns the last rule for each name. It is used to list the rules when the schema cannot be read.
func Latest(decisions []Decision) []Decision {
	last := map[string]uint64{}
	for _, d := range decisions {
		last[d.Name] = d.Request
	}
	return slices.DeleteFunc(slices.Clone(decisions), func(d Decision) bool { return d.Removed || d.Request < last[d.Name] })
}

func (r resolver) decide(table *Relation, c ColumnInfo) *Decision {
	name, id := table.Label()+"."+c.Name, ColumnID{table.OID, c.Number}
	var own, inherited *Decision
	for _, d := range slices.Concat(r.byID[id], r.byName[name]) {
		if !d.Elsewhere && (d.ID == id || !d.bound()) && (own == nil || d.Request > own.Request) {
			own = d
		}
	}
	names, ids := r.aliases(table, c)
	var candidates []*Decision
	for _, alias := range names {
		candidates = append(candidates, r.byName[alias]...)
	}
	for _, alias := range ids {
		candidates = append(candidates, r.byID[alias]...)
	}
	for _, d := range candidates {
		r.used[d] = true
		overruled := own != nil && own.Request >= d.Request && (own.sameColumn(d) || own.bound() && own.Name == name)
		if d.masks() && !overruled && (inherited == nil || d.Request > inherited.Request) {
			inherited = d
		}
	}
	if inherited == nil || own != nil && own.masks() {
		return own
	}
	return inherited
}

// lineage holds the former names of columns and the former parents of tables.
type lineage struct {
	tables  map[uint32]*Relation
	labels  map[string]*Relation
	names   map[ColumnID][]string // of existing columns
	dropped map[string][]string   // all names of dropped columns, by their last name
	parents map[uint32][]uint32
}

func newLineage(schema Schema, history []change.Lineage) *lineage {
	l := &lineage{map[uint32]*Relation{}, map[string]*Relation{}, map[ColumnID][]string{}, map[string][]string{},
		map[uint32][]uint32{}}
	for i := range schema.Relations {
		r := &schema.Relations[i]
		l.tables[r.OID], l.labels[r.Label()] = r, r
	}
	for _, t := range history {
		l.parents[t.OID] = t.FormerParents
		names := map[int16][]string{}
		for _, shape := range t.Shapes {
			for i := range shape.Columns {
				name, number := shape.Columns[i].Name, shape.Columns[i].AttNum
				if number == 0 { // capture could not look it up in time
					number = l.tables[t.OID].column(name).Number
				}
				names[number] = append(names[number], shape.Schema+"."+shape.Name+"."+name)
			}
		}
		for number, all := range names {
			all = slices.Compact(all)
			table := l.tables[t.OID]
			if table != nil && slices.ContainsFunc(table.Columns, func(c ColumnInfo) bool { return c.Number == number }) {
				l.names[ColumnID{t.OID, number}] = all
			} else if last := all[len(all)-1]; number != 0 {
				l.dropped[last] = append(l.dropped[last], all...)
			}
		}
	}
	return l
}

// aliases returns the names and IDs under which a rule for a column's values may have been recorded. A column that took
// the name of a dropped column is treated as its copy.
func (l *lineage) aliases(table *Relation, c ColumnInfo) (names []string, ids []ColumnID) {
	add := func(table *Relation, c ColumnInfo) {
		id := ColumnID{table.OID, c.Number}
		ids = append(ids, id)
		names = append(append(names, table.Label()+"."+c.Name), l.names[id]...)
	}
	add(table, c)
	for _, oid := range l.parents[table.OID] {
		for parents := []*Relation{l.tables[oid]}; len(parents) > 0; parents = parents[1:] {
			if inParent := parents[0].column(c.Name); inParent.Name != "" {
				add(parents[0], inParent)
				for _, label := range parents[0].Parents {
					parents = append(parents, l.labels[label])
				}
			}
		}
	}
	for i := 0; i < len(names); i++ {
		for _, name := range l.dropped[names[i]] {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names, ids
}

// CheckReplaced returns an error if a rule matches a partitioned table only by name while an older table with the same
// columns has no rule. Capture does not record the names of partitioned tables, so the older table may be the rule's
// original table under a new name.
func CheckReplaced(rules []Decision, schema Schema) error {
	l, ruled := newLineage(schema, nil), map[string]bool{}
	for _, d := range rules {
		ruled[d.QualifiedColumn()] = true
	}
	for _, d := range rules {
		table := l.labels[d.Relation()]
		if !d.masks() || d.Elsewhere || table == nil || table.PartitionKey == "" || l.tables[d.ID.Table] != nil {
			continue
		}
		for _, older := range schema.Relations {
			other := Rule{Schema: older.Schema, Table: older.Name, Column: d.Column}
			if older.PartitionKey == "" || older.Bound != "" || older.OID >= table.OID || ruled[other.QualifiedColumn()] ||
				older.column(d.Column).Name == "" ||
				slices.ContainsFunc(older.Columns, func(c ColumnInfo) bool { return table.column(c.Name).Name == "" }) {
				continue
			}
			return sqlerr.New(sqlerr.ObjectNotInState, "cannot tell which table the masking rule for %s was made for", d.Name).
				WithDetail("Table \"%s\" has the same columns and may have had that name.", older.Label()).
				WithHint("Add a rule for that table with %s, or add USING keep if its values are harmless.", other)
		}
	}
	return nil
}
