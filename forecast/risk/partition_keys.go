package risk

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// saferForeignKey does not add a NOT VALID key to a partitioned table. That needs PostgreSQL 18, and production's server may be
// older than that of the catalog.
func (a *alteration) saferForeignKey(con *pg.Constraint) {
	con = proto.CloneOf(con)
	con.Conname = a.nameOf(con, append(pgquery.Strings(con.FkAttrs), "fkey")...)
	if a.r.Kind != kindPartitionedTable {
		a.saferConstraint(con)
		return
	}

	var renames []string
	a.adoptFromPartitions(con, func(partition *alteration, own *pg.Constraint) {
		if _, isTaken := partition.r.constraint(con.Conname); isTaken { // by the key that it replaces
			own.Conname = withSuffix(con.Conname, "_new")
			renames = append(renames, "ALTER TABLE "+written(partition.rv)+" RENAME CONSTRAINT "+ident(own.Conname)+" TO "+
				ident(con.Conname)+";")
		}
		partition.saferConstraint(own)
	})
	a.step.suggest(renames...)
}

// adoptFromPartitions suggests giving each partition a constraint, and then adding it to the partitioned table, which adopts
// theirs. That last step also covers the partitions that have been created meanwhile.
func (a *alteration) adoptFromPartitions(con *pg.Constraint, suggest func(partition *alteration, own *pg.Constraint)) {
	for i, t := range where(a.catalog.tree(a.r, false), (*Relation).stored) {
		if i == 4 && !a.listsAllPartitions {
			a.step.suggest("-- and so on for every partition")
			break
		}
		partition := *a
		partition.r = t
		partition.rv = &pg.RangeVar{Inh: true, Relpersistence: "p"}
		partition.rv.Schemaname, partition.rv.Relname, _ = strings.Cut(t.Name, ".")
		partition.cmds = nil
		suggest(&partition, proto.CloneOf(con))
	}
	a.step.suggest(a.replacing(con, con.Conname)...)
}

// hasAdoptableKey reports whether a partition has a key that becomes part of a new one of its table.
func (r *Relation) hasAdoptableKey(con *pg.Constraint) bool {
	return slices.ContainsFunc(r.Indexes, func(i Index) bool {
		isAlike := i.Primary == (con.Contype == pg.ConstrType_CONSTR_PRIMARY) &&
			slices.Equal(r.names(i.Columns), pgquery.Strings(slices.Concat(con.Keys, con.Including))) &&
			strings.Contains(i.Definition, "NULLS NOT DISTINCT") == con.NullsNotDistinct
		return isAlike && i.Parent == 0 && r.keyOf(i) != nil
	})
}

func (a *alteration) saferPartitionedKey(con *pg.Constraint, nullable []string) {
	_, isTaken := a.r.constraint(con.Conname)
	_, hasPrimaryKey := a.r.primaryKey()
	if isTaken || hasPrimaryKey && con.Contype == pg.ConstrType_CONSTR_PRIMARY || !a.rv.Inh {
		return // the partitions' new keys cannot exist beside their old ones
	}

	con.Conname = a.nameOfKey(con)
	a.saferNotNull(a.r, a.rv, nullable...)
	a.adoptFromPartitions(con, func(partition *alteration, own *pg.Constraint) {
		own.Conname = ""
		partition.saferKey(own, nil)
	})
}
