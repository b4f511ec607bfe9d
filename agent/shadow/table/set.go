package table

import (
	"cmp"
	"fmt"
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Set holds all tables that were ever captured, by OID.
type Set map[uint32]*Table

// Copy returns a snapshot of the set that later changes do not affect.
func (s Set) Copy() Set {
	all := make(Set, len(s))
	for oid, t := range s {
		c := *t
		c.Gens, c.Epochs = slices.Clone(t.Gens), slices.Clone(t.Epochs)
		all[oid] = &c
	}
	return all
}

// Rows returns the SELECT of a relation's rows, including partitions and child tables unless r.Only is set. It returns
// "" for an unknown relation.
func (s Set) Rows(log Log, r history.Ref) (string, error) {
	t := s[r.OID]
	if t == nil || len(t.Gens) == 0 || t.OIDReused() {
		sql, err := s.partitioned(log, r)
		if r.Only && sql != "" {
			sql = "SELECT * FROM (" + sql + ") WHERE false"
		}
		return sql, err
	}
	if !r.Only {
		_, children, err := s.partsAt(r.OID, r.AsOf)
		if err != nil {
			return "", err
		}
		if len(children) > 0 {
			return s.unite(log, append([]*Table{t}, children...), r)
		}
	}
	rows, err := t.History(log).Rows(r)
	return rows.withOID(t.OID, r).SQL, err
}

func (r Rows) withOID(oid uint32, ref history.Ref) Rows {
	if !ref.TableOID {
		return r
	}
	return Rows{fmt.Sprintf("SELECT *, %d::UINTEGER AS tableoid FROM (%s)", oid, r.SQL),
		append(slices.Clip(r.Names), "tableoid"), append(slices.Clip(r.Types), "UINTEGER")}
}

// partitioned returns the union of a table's partitions, matched by column name, or "" if it never had any.
func (s Set) partitioned(log Log, r history.Ref) (string, error) {
	parts, show, err := s.partitionsAt(r.OID, r.AsOf)
	if err != nil || len(parts) == 0 {
		return "", err
	}
	if len(show) == 0 {
		return model(parts).Layout().present(r.Unread).withOID(0, r).SQL + " WHERE false", nil
	}
	if r.Versions && r.Since != (history.AsOf{}) {
		_, before, err := s.partsAt(r.OID, r.Since)
		if err != nil {
			return "", err
		}
		for _, t := range before {
			if !slices.Contains(show, t) {
				return "", sqlerr.New(sqlerr.SnapshotTooOld, "table %q ceased to be a partition within the interval",
					t.Shape().Name).
					WithHint("Query the partitions themselves.")
			}
		}
	}
	return s.unite(log, show, r)
}

func (s Set) unite(log Log, tables []*Table, r history.Ref) (string, error) {
	all := make([]Rows, len(tables))
	for n, t := range tables {
		var err error
		of := r
		if r.Versions && t.OID != r.OID {
			if of, err = t.History(log).stayedPart(r); err != nil {
				return "", err
			}
		}
		if all[n], err = t.History(log).Rows(of); err != nil {
			return "", err
		}
		all[n] = all[n].withOID(t.OID, r)
	}
	return unite(all, tables[0].OID != r.OID)
}

// PartsOf lists the current and former partitions and children of a table.
func (s Set) PartsOf(oid uint32) (parts []*Table) {
	for _, part := range s.OIDs(func(t *Table) bool { return t.Parts.Had(oid) && !t.Forgotten() }) {
		parts = append(parts, s[part])
	}
	return parts
}

// partsAt returns all current and former partitions of a table, and in show those at a point in time.
func (s Set) partsAt(oid uint32, at history.AsOf) (parts, show []*Table, err error) {
	attached := func(p part) bool { return p.Of == oid && (p.NotYet == (Mark{}) || !atOrBefore(at, p.NotYet)) }
	for _, t := range s {
		if t.Forgotten() && !isNow(at) && slices.ContainsFunc(t.Parts, attached) && !atOrAfter(at, t.droppedAt()) {
			return nil, nil, sqlerr.New(sqlerr.SnapshotTooOld, "no history before %s, when a partition was dropped whose history has "+
				"expired", formatTime(t.DroppedTime)).WithHint("Use a later AS OF time.")
		}
	}
	parts = s.PartsOf(oid)
	for _, t := range parts {
		in, err := t.partAt(oid, at)
		if err != nil {
			return nil, nil, err
		}
		if in {
			show = append(show, t)
		}
	}
	return parts, show, nil
}

// model picks a partition with the parent's columns, preferring one that still exists.
func model(parts []*Table) *Table {
	return parts[max(0, slices.IndexFunc(parts, func(t *Table) bool { return t.Dropped == 0 }))]
}

// At returns the table that had a name at a point in time, with its columns, or nil if no captured table had the name.
func (s Set) At(log Log, p Parents, n history.Named, a history.AsOf) (*history.Shape, error) {
	if n.OID != 0 {
		if t := s[n.OID]; t != nil && len(t.Epochs) > 0 {
			return t.History(log).at(a)
		}
		shape, err := s.parentAt(log, n.OID, a)
		if parent := p.nameAt(n.OID, a); shape != nil && parent.Name != "" {
			shape.Schema = parent.Schema
			shape.Name = parent.Name
		}
		return shape, err
	}
	for _, schema := range n.Schemas {
		found, err := s.namedAt(log, schema, n.Name, a)
		if found == nil {
			if parent, missing := s.parentNamedAt(log, p, schema, n.Name, a); parent != nil || err == nil {
				found, err = parent, missing
			}
		}
		if found != nil || err != nil {
			return found, err
		}
	}
	return nil, nil
}

func (t *Table) describe(rel *change.Relation) *history.Shape {
	s := &history.Shape{OID: rel.OID, Schema: rel.Schema, Name: rel.Name}
	for _, g := range t.Generated {
		s.Generated = append(s.Generated, history.Generated{Name: g.Name, AttNum: g.AttNum,
			Since: history.AsOf{LSN: g.Since.LSN, Time: g.Since.Time}})
	}
	for _, c := range rel.Columns {
		s.Columns = append(s.Columns, history.Column{Name: c.Name, TypeOID: c.TypeOID, TypMod: c.TypMod,
			TypeName: c.TypeName, AttNum: c.AttNum, Replaced: t.replacedAt(&c)})
	}
	return s
}

func (h History) at(a history.AsOf) (*history.Shape, error) {
	_, i, err := h.resolveEpoch(a)
	if err != nil {
		return nil, err
	}
	shape := h.t.describe(h.t.shapeOf(i))
	shape.Dropped = h.t.Dropped != 0
	return shape, nil
}

// namedAt finds the table that had a name at a point in time. It fails if a candidate's history begins too late.
func (s Set) namedAt(log Log, schema, name string, a history.AsOf) (found *history.Shape, failed error) {
	for _, t := range s {
		if len(t.Epochs) == 0 || !t.Had(schema, name) {
			continue
		}
		shape, err := t.History(log).at(a)
		switch {
		case err != nil:
			if failed == nil || sqlerr.Code(failed) == sqlerr.UndefinedTable {
				failed = err
			}
		case shape.Schema == schema && shape.Name == name:
			found = shape
		}
	}
	if found != nil {
		return found, nil
	}
	return nil, failed
}

// Relations returns the current definitions of the readable tables, sorted by name, optionally with unlogged ones.
func (s Set) Relations(unlogged bool) []change.Relation {
	return s.relations(func(t *Table) bool { return t.Synced && (!t.Unlogged || unlogged) })
}

func (s Set) relations(wanted func(*Table) bool) (out []change.Relation) {
	for _, t := range s {
		if t.Version > 0 && t.Dropped == 0 && wanted(t) {
			out = append(out, *t.Shape())
		}
	}
	slices.SortFunc(out, func(a, b change.Relation) int {
		return cmp.Or(cmp.Compare(a.Schema, b.Schema), cmp.Compare(a.Name, b.Name), cmp.Compare(a.OID, b.OID))
	})
	return out
}

// Reach returns the latest LSN at which every table can be read: the last commit, or a later copy or renewal. A copy
// counts only once the stream has reached it, because the other tables lack commits until then.
func (s Set) Reach(commit Mark, stream history.LSN) Mark {
	for _, t := range s {
		e := t.Epochs.Last()
		if !t.Synced || e == nil {
			continue
		}
		for _, m := range []Mark{e.In, t.Renewed} {
			if t.Filter == nil || m.LSN != t.Filter.LSN || m.LSN <= stream {
				commit = commit.latest(m)
			}
		}
	}
	return commit
}

// Events returns the schema changes since capture began, oldest first. Each uses the table's name after the change.
func (s Set) Events() (began Mark, events []forecast.SchemaEvent) {
	for _, t := range s {
		if len(t.Epochs) > 0 && (began == Mark{} || began.After(t.Epochs[0].In)) {
			began = t.Epochs[0].In
		}
	}
	for _, t := range s {
		events = append(events, t.events(began)...)
	}
	for i := range events {
		events[i].At, events[i].Source = events[i].At.UTC(), "captured"
	}
	slices.SortFunc(events, func(a, b forecast.SchemaEvent) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Relation, b.Relation), cmp.Compare(a.Kind, b.Kind),
			cmp.Compare(a.Object, b.Object))
	})
	return began, events
}

// Names returns the sorted names of the selected tables.
func (s Set) Names(which func(*Table) bool) (names []string) {
	for _, t := range s {
		if len(t.Epochs) > 0 && which(t) {
			names = append(names, QualifiedName(t.Shape()))
		}
	}
	slices.Sort(names)
	return names
}

// OIDs returns the sorted OIDs of the selected tables.
func (s Set) OIDs(which func(*Table) bool) (oids []uint32) {
	for oid, t := range s {
		if which(t) {
			oids = append(oids, oid)
		}
	}
	slices.Sort(oids)
	return oids
}

// A copy of the whole database has today's tables with their rows as of an LSN.

// RelationsAt returns the tables that a copy of the database as of an LSN needs. It excludes newer tables, and includes
// tables that are being copied again. A table is not newer if another table had its name then, or if the LSN precedes
// all history. Reading a table whose rows are unknown then fails.
func (s Set) RelationsAt(at history.LSN) []change.Relation {
	then := map[string]bool{}
	for _, t := range s {
		if len(t.Epochs) > 0 && t.Epochs[0].In.LSN <= at {
			name := QualifiedName(t.shapeOf(t.Epochs.indexAt(at)))
			then[name] = then[name] || t.Dropped == 0 || t.Dropped > at
		}
	}
	return s.relations(func(t *Table) bool {
		isNew := len(then) > 0 && t.Since > at && t.Expired <= at && !then[QualifiedName(t.Shape())]
		return !isNew && (t.Synced || t.Lost != nil && !t.Unlogged && t.Status() != NotCaptured)
	})
}

// Knows fails if the rows of a table from RelationsAt are unknown at a time, even if they are known at its LSN.
func (s Set) Knows(log Log, a history.AsOf) error {
	for _, r := range s.RelationsAt(a.LSN) {
		if _, err := s[r.OID].History(log).resolveLSN(a); err != nil {
			return err
		}
	}
	return nil
}

// ChangedSince lists the tables that were altered or copied again after an LSN, and those that were dropped.
func (s Set) ChangedSince(at history.LSN) (altered, dropped []string) {
	there := func(t *Table) bool { return t.Epochs[0].In.LSN <= at }
	altered = s.Names(func(t *Table) bool {
		return there(t) && t.Dropped == 0 && t.Epochs[t.Epochs.indexAt(at)].N != t.Epochs.Last().N
	})
	return altered, s.Names(func(t *Table) bool { return there(t) && t.Dropped > at })
}

// Lineages returns the earlier names, columns and parents of all tables.
func (s Set) Lineages() []change.Lineage {
	out := make([]change.Lineage, 0, len(s))
	for _, t := range s {
		l := change.Lineage{OID: t.OID, Shapes: slices.Clone(*t.Shapes)}
		for _, p := range t.Parts {
			if !t.Parts.Has(p.Of) {
				l.FormerParents = append(l.FormerParents, p.Of)
			}
		}
		out = append(out, l)
	}
	return out
}
