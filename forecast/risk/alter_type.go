package risk

import (
	"fmt"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// alterType rewrites unless the stored bytes stay valid. See ATColumnChangeRequiresRewrite in PostgreSQL's
// tablecmds.c.
func (a *alteration) alterType(c *pg.AlterTableCmd) change {
	def := c.Def.GetColumnDef()
	col, ok := a.existing(c)
	if !ok {
		return catalogOnly(AccessExclusive, true)
	}
	if views := a.catalog.viewsOf(a.r, col.Number); views != "" {
		a.step.Fails = fmt.Sprintf("view %s reads column %q; drop the view first and re-create it afterward", views, c.Name)
	}
	if col.Feeds != "" {
		a.step.Fails = fmt.Sprintf("column %s is computed from column %q", col.Feeds, c.Name)
	}

	to, mod := a.catalog.target(def.TypeName)
	rewrite := a.catalog.rewrites(col, to, mod, def)
	if to.OID != col.Type || mod != col.Mod {
		a.step.Reshaped = a.r
	}
	if to.OID != col.Type {
		a.step.breaks(Break{Relation: a.r, Column: c.Name, How: "of another type"})
		for _, s := range a.r.sequencesOf(col.Number) {
			if !s.Identity && to.Name == "int8" { // an identity column's sequence follows the column
				a.step.note("its sequence keeps its type, and thus its maximum: ALTER SEQUENCE " + identOf(s.Name) +
					" AS bigint")
			}
		}
	}
	a.step.locks(AccessExclusive, a.catalog.references(a.r, col.Number)...) // their foreign keys are re-created
	looksUp := rewrite || a.catalog.rebuildsIndex(col, to)

	// Without either, PostgreSQL does not revalidate the foreign keys.
	a.step.on(Effect{Lock: AccessExclusive, Scan: looksUp, Check: looksUp}, a.catalog.referring(a.r, col.Number)...)
	if rewrite && to.Kind == "d" {
		a.step.note("a column of the domain's base type, with the domain's conditions as CHECKs that are added NOT VALID, " +
			"needs no rewrite")
	} else if rewrite {
		a.saferType(c, col)
	}

	return change{lock: AccessExclusive, recurse: true, work: func(t *Relation) Effect {
		tc, _ := t.column(c.Name)
		e := Effect{Rewrite: rewrite, Scan: !rewrite && slices.ContainsFunc(t.Constraints,
			func(o Constraint) bool { return o.Type == checkConstraint && slices.Contains(o.Columns, tc.Number) })}
		for _, i := range t.indexesOn(tc.Number) {
			a.step.locks(AccessExclusive, a.catalog.relation(i.OID))
			if !rewrite && (i.Expressions || def.CollClause != nil || a.catalog.rebuildsIndex(tc, to)) {
				e.merge(Effect{Builds: 1, Method: i.method()})
			}
		}
		a.step.locks(ShareRowExclusive, a.catalog.identity(t, tc.Number))
		return e
	}}
}

// microseconds is the maximum precision of time types.
const microseconds = 6

// target resolves a TypeName to a type and its typmod, which is -1 if there is none.
func (c *Catalog) target(t *pg.TypeName) (Type, int32) {
	typ := c.typ(c.TypeNames[typeKey(t)])
	mods := collect(t.Typmods, func(m *pg.Node) int32 { return m.GetAConst().GetIval().GetIval() })
	if len(mods) == 0 {
		return typ, -1
	}
	switch typ.Name {
	case "varchar", "bpchar":
		return typ, mods[0] + 4
	case "numeric":
		mods = append(mods, 0) // the default scale
		return typ, mods[0]<<16 | mods[1]&0x7ff + 4
	case "timestamp", "timestamptz", "time", "timetz":
		if mods[0] == microseconds { // equivalent to no typmod
			return typ, -1
		}
	}
	return typ, mods[0]
}

// rewrites reports whether changing a column's type rewrites the rows.
func (c *Catalog) rewrites(col Column, to Type, mod int32, def *pg.ColumnDef) bool {
	if def.RawDefault != nil && columnOf(def.RawDefault) != col.Name {
		return true
	}
	from, fromMod := c.typ(col.Type), col.Mod
	if from.Kind == "d" && from.OID != to.OID {
		from, fromMod = c.typ(from.Base), from.Mod
	}
	if to.Kind == "d" && from.OID != to.OID {
		if to.Constrained {
			return true
		}
		to, mod = c.typ(to.Base), to.Mod
	}

	switch {
	case from.OID == 0 || to.OID == 0:
		return true
	case from.OID == to.OID:
		return !widens(from.Name, fromMod, mod)
	case slices.Contains(c.Casts, [2]uint32{from.OID, to.OID}):
		return mod >= 0 && !(from.Name == "varchar" && to.Name == "varchar")
	case from.Name == "timestamp" && to.Name == "timestamptz" || from.Name == "timestamptz" && to.Name == "timestamp":
		// approximates PostgreSQL's test for a zone that is always UTC
		return !slices.Contains([]string{"UTC", "GMT", "Etc/UTC", "Etc/GMT"}, c.TimeZone) || mod >= 0
	}
	return true
}

// widens reports whether all values keep their bytes under another type modifier.
func widens(typ string, from, to int32) bool {
	if to < 0 || from == to {
		return true
	}
	if from < 0 {
		return false
	}
	switch typ {
	case "varchar", "varbit", "timestamp", "timestamptz", "time", "timetz":
		return to >= from
	case "numeric":
		return from&0x7ff == to&0x7ff && to>>16 >= from>>16 || (from-4)&0x7ff == (to-4)&0x7ff && to >= from
	}
	return false
}

// rebuildsIndex reports whether a type change without a rewrite still rebuilds a column's indexes, because the operator
// family changes. Expression indexes are always rebuilt.
func (c *Catalog) rebuildsIndex(col Column, to Type) bool {
	text := []string{"text", "varchar"}
	return col.Type != to.OID && !(slices.Contains(text, c.typ(col.Type).Name) && slices.Contains(text, to.Name))
}

// alterAttributes handles ALTER TYPE on a composite type. PostgreSQL rejects changes to stored values. Dropped
// attributes and typed tables are detected by the trial run on a copy.
func (k *classifier) alterAttributes(n *pg.AlterTableStmt, r *Relation) {
	k.step.locks(AccessExclusive, r)
	for _, c := range n.Cmds {
		switch cmd := c.GetAlterTableCmd(); cmd.Subtype {
		case pg.AlterTableType_AT_AddColumn:
			k.step.breaks(Break{Relation: r, How: "longer: ROW(...) and literals without the new attribute are refused"})
		case pg.AlterTableType_AT_AlterColumnType:
			k.step.breaks(Break{Relation: r, Column: cmd.Name, How: "of another type"})
		}
	}
}

// alterDomain scans every table with a column of the domain when it adds or validates a constraint.
func (k *classifier) alterDomain(n *pg.AlterDomainStmt) {
	adds := n.Subtype == "C" && !n.Def.GetConstraint().GetSkipValidation()
	if !adds && n.Subtype != "O" && n.Subtype != "V" {
		return
	}
	domain := k.catalog.TypeNames[quoted(n.TypeName)]
	lock := Share
	if n.Subtype == "V" && k.catalog.Version >= 19 {
		lock = ShareUpdateExclusive
	}
	for _, r := range k.catalog.Relations {
		if slices.ContainsFunc(r.Columns, func(c Column) bool { return c.Type == domain }) && r.stored() {
			k.step.on(Effect{Lock: lock, Scan: true}, r)
		}
	}
	if adds {
		k.step.suggest(k.st.changed(func(n *pg.Node) {
			c := n.GetAlterDomainStmt().Def.GetConstraint()
			c.SkipValidation, c.InitiallyValid = true, false
		})...)
		k.step.suggest("-- and in a quiet hour, since writes wait while every row is read: ALTER DOMAIN ... VALIDATE CONSTRAINT")
	}
}
