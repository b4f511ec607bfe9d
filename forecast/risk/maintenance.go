package risk

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// refresh blocks reads of the materialized view unless it is CONCURRENTLY.
func (k *classifier) refresh(n *pg.RefreshMatViewStmt) {
	r := k.rel(n.Relation, false)
	if r == nil {
		return
	}
	if n.Concurrent {
		k.step.Command += " CONCURRENTLY"
		k.step.on(Effect{Lock: Exclusive, Scan: true}, r)
		return
	}
	k.step.on(Effect{Lock: AccessExclusive, Rewrite: !n.SkipData, Emptied: n.SkipData}, r)
	k.step.locks(AccessExclusive, k.catalog.indexes(r)...)
	if slices.ContainsFunc(r.Indexes, func(i Index) bool { return i.Unique && i.Whole && !i.Expressions }) {
		k.step.suggest(k.st.changed(func(n *pg.Node) { n.GetRefreshMatViewStmt().Concurrent = true })...)
	}
}

func (k *classifier) vacuum(n *pg.VacuumStmt) {
	if !n.IsVacuumcmd {
		k.step.Command = "ANALYZE"
	}
	full := slices.ContainsFunc(n.Options, func(o *pg.Node) bool {
		d := o.GetDefElem()
		return d.Defname == "full" && (d.Arg == nil || d.Arg.GetString_().GetSval() != "false")
	})
	if len(n.Rels) == 0 && full {
		k.everyTable()
	}
	for _, v := range n.Rels {
		r := k.rel(v.GetVacuumRelation().Relation, false)
		if full {
			k.step.Command = "VACUUM FULL"
			k.rewriteWhole(r)
		} else {
			k.step.on(Effect{Lock: ShareUpdateExclusive, Scan: n.IsVacuumcmd}, k.catalog.partitions(r)...)
		}
	}
}

// rewriteWhole records the effect of CLUSTER and VACUUM FULL.
func (k *classifier) rewriteWhole(r *Relation) {
	if r == nil {
		return
	}
	k.step.on(Effect{Lock: AccessExclusive, Rewrite: true}, k.catalog.partitions(r)...)
	k.step.locks(AccessExclusive, k.catalog.indexes(k.catalog.partitions(r)...)...)
	k.step.note("pg_repack and pg_squeeze do the same without blocking reads and writes")
}

// everyTable notes that the statement rewrites or reindexes all tables of a schema or database, one after the other.
func (k *classifier) everyTable() {
	k.step.breaks(Break{Object: "any table", How: "locked while its rows or indexes are rewritten; " +
		"name a single table to get a duration"})
}
