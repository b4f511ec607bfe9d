package risk

import (
	"cmp"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// attach scans the new partition, unless a CHECK constraint implies the bound, and scans the default partition for rows
// that belong to the new one.
func (a *alteration) attach(p *pg.PartitionCmd) change {
	onParent := catalogOnly(ShareUpdateExclusive, false)
	if a.r.Kind == kindPartitionedIndex {
		return onParent
	}
	newPartition(a.catalog, a.step, a.r, p.Bound)
	child := a.catalog.named(p.Name)
	if child == nil {
		return onParent
	}

	parents := a.catalog.references(a.r, 0)
	shared := where(a.catalog.references(child, 0), func(o *Relation) bool { return slices.Contains(parents, o) })
	a.step.locks(AccessExclusive, shared...) // matching foreign keys are attached to the parent's
	table, missing, foreign := written(p.Name), missingIndexes(a.r, child), missingForeign(a.r, child)
	for _, t := range a.catalog.tree(child, false) {
		e := Effect{Lock: AccessExclusive, Scan: len(foreign) > 0 || !a.catalog.proves(t, a.r, p.Bound),
			Check: len(foreign) > 0}
		a.step.on(e.building(missing), t)
	}

	for _, f := range foreign {
		a.step.on(Effect{Lock: ShareRowExclusive, Scan: true}, a.catalog.partitions(a.catalog.relation(f.References))...)
	}
	// Partitioned tables allow neither CONCURRENTLY nor NOT VALID.
	if child.Kind == kindPartitionedTable && len(missing)+len(foreign) > 0 {
		return onParent
	}
	for _, i := range missing {
		a.saferIndex(i, child, p.Name)
	}

	for _, f := range foreign {
		a.saferForeign(f, child, p.Name)
	}
	if check := boundCheck(a.r, p.Bound); check != "" && !a.catalog.proves(child, a.r, p.Bound) {
		name := ident(withSuffix(p.Name.Relname, "_bound"))
		a.step.suggest("ALTER TABLE "+table+" ADD CONSTRAINT "+name+" CHECK ("+check+") NOT VALID;",
			"ALTER TABLE "+table+" VALIDATE CONSTRAINT "+name+";")
		a.step.suggest(a.with(a.cmds...)...)
		a.step.suggest("ALTER TABLE " + table + " DROP CONSTRAINT " + name + ";")
	} else if len(missing)+len(foreign) > 0 {
		a.step.suggest(a.with(a.cmds...)...)
	}
	return onParent
}

// newPartition records a new partition's effects on other tables. It inherits the parent's foreign keys and indexes,
// and the default partition is scanned for its rows.
func newPartition(c *Catalog, step *Step, parent *Relation, bound *pg.PartitionBoundSpec) {
	if d := c.relation(parent.Default); d != nil && !bound.GetIsDefault() {
		step.on(Effect{Lock: AccessExclusive, Scan: true}, c.tree(d, false)...)
		step.note("the default partition " + d.Name +
			" is scanned too, unless it has a valid CHECK that excludes the new bound")
	}
	step.locks(ShareRowExclusive, c.references(parent, 0)...)
	step.locks(ShareUpdateExclusive, c.indexes(parent)...)
}

// saferIndex suggests building a match for a parent's index concurrently.
func (a *alteration) saferIndex(i Index, child *Relation, rv *pg.RangeVar) {
	table, unique := written(rv), ""
	if i.Unique {
		unique = "UNIQUE "
	}
	con := a.r.keyOf(i)
	if con == nil {
		a.step.suggest("CREATE " + unique + "INDEX CONCURRENTLY ON " + table + " USING " + i.using() + ";")
		return
	}
	words := "pkey"
	if con.Type == uniqueConstraint {
		words = strings.Join(a.r.names(con.Columns), "_") + "_key"
	}
	name := ident(rv.Relname + "_" + words)
	a.step.suggest("CREATE UNIQUE INDEX CONCURRENTLY " + name + " ON " + table + " USING " + i.using() + ";")
	if con.Type == primaryKeyConstraint {
		a.saferNotNull(child, rv, a.r.names(i.Columns)...)
	}
	a.step.suggest(con.usingIndex(table, name, name))
}

// missingIndexes returns the parent's indexes that child has no match for.
func missingIndexes(parent, child *Relation) []Index {
	return where(parent.Indexes, func(p Index) bool {
		return !slices.ContainsFunc(child.Indexes, func(c Index) bool {
			return c.Valid && c.form() == p.form() && (parent.keyOf(p) == nil || child.keyOf(c) != nil)
		})
	})
}

// missingForeign returns the parent's foreign keys that child has no match for.
func missingForeign(parent, child *Relation) []Constraint {
	return slices.DeleteFunc(slices.Clone(parent.Constraints), func(p Constraint) bool {
		return p.Foreign == "" || !p.Valid || slices.ContainsFunc(child.Constraints,
			func(c Constraint) bool { return c.Valid && c.Foreign == p.Foreign })
	})
}

// saferForeign suggests adding a parent's foreign key as NOT VALID and then validating it.
func (a *alteration) saferForeign(f Constraint, child *Relation, rv *pg.RangeVar) {
	name := f.Name
	if _, taken := child.constraint(name); taken {
		name = withSuffix(name, "_new")
	}
	alter := "ALTER TABLE " + written(rv)
	add := pgquery.First(alter + " ADD CONSTRAINT " + ident(name) + " " + f.Foreign + " NOT VALID")
	other := a.catalog.relation(f.References)
	if add == nil || other == nil || other.Name == hidden {
		a.step.suggest("-- add its foreign key " + ident(name) + " NOT VALID, and validate it")
		return
	}
	pgquery.Each(add, func(con *pg.Constraint) { // the definition omits schemas in the search path
		con.Pktable.Schemaname, con.Pktable.Relname, _ = strings.Cut(other.Name, ".")
	})
	a.step.suggest(deparsed(add)...)
	a.step.suggest(alter + " VALIDATE CONSTRAINT " + ident(name) + ";")
}

// proves reports whether a table's valid CHECK constraints imply a partition bound.
func (c *Catalog) proves(t, parent *Relation, bound *pg.PartitionBoundSpec) bool {
	wanted, have := boundOf(parent, bound), t.checked()
	zone, _ := time.LoadLocation(c.TimeZone)
	zone = cmp.Or(zone, time.UTC)
	return wanted != nil && !slices.ContainsFunc(wanted, func(w predicate) bool {
		return !(w.op == isNotNull && t.neverNull(w.column)) &&
			!slices.ContainsFunc(have, func(h predicate) bool { return h.implies(w, zone) })
	})
}

// boundOf converts a single-column range or list bound to predicates. It returns nil for other bounds.
func boundOf(parent *Relation, b *pg.PartitionBoundSpec) []predicate {
	names := parent.names(parent.Key)
	if b == nil || b.IsDefault || len(parent.Key) != 1 || len(names) != 1 {
		return nil
	}
	out := []predicate{{column: names[0], op: isNotNull}}
	add := func(op string, datums []*pg.Node) bool {
		values, ok := constants(datums)
		out = append(out, predicate{column: names[0], op: op, values: values})
		return ok
	}
	open := func(datums []*pg.Node) bool {
		return columnOf(datums[0]) == "minvalue" || columnOf(datums[0]) == "maxvalue"
	}
	if parent.Strategy == "l" && add("IN", b.Listdatums) ||
		parent.Strategy == "r" && len(b.Lowerdatums) == 1 && len(b.Upperdatums) == 1 &&
			(open(b.Lowerdatums) || add(">=", b.Lowerdatums)) && (open(b.Upperdatums) || add("<", b.Upperdatums)) {
		return out
	}
	return nil
}

// boundCheck returns a bound as a CHECK expression, or "" if it is unsupported.
func boundCheck(parent *Relation, b *pg.PartitionBoundSpec) string {
	return quote.Join(boundOf(parent, b), " AND ", func(p predicate) string {
		values := quote.List(p.values, quote.Literal)
		if p.op == "IN" {
			values = "(" + values + ")"
		}
		return strings.TrimSpace(ident(p.column) + " " + p.op + " " + values)
	})
}

// detach locks the whole table exclusively, unless it runs concurrently.
func (a *alteration) detach(c *pg.AlterTableCmd) change {
	p := c.Def.GetPartitionCmd()
	child := a.catalog.named(p.Name)
	if child == nil {
		return catalogOnly(AccessExclusive, false)
	}
	lock := AccessExclusive
	if p.Concurrent || c.Subtype == pg.AlterTableType_AT_DetachPartitionFinalize {
		lock, a.step.Waits = ShareUpdateExclusive, true
		a.step.note("it waits for every transaction that may use the partition, and is left to FINALIZE if it is interrupted")
	} else if a.r.Default == 0 {
		a.step.suggest(a.st.changed(func(n *pg.Node) {
			n.GetAlterTableStmt().Cmds[0].GetAlterTableCmd().Def.GetPartitionCmd().Concurrent = true
		})...)
	}
	a.step.locks(AccessExclusive, child, a.catalog.relation(a.r.Default))
	attached := where(child.Indexes, func(i Index) bool { return i.Parent != 0 })
	a.step.locks(AccessExclusive, collect(attached, a.catalog.index)...)
	a.step.locks(ShareRowExclusive, a.catalog.references(a.r, 0)...)
	return catalogOnly(lock, false)
}
