package risk

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

//go:embed observe.sql
var observeSQL string

// A statement that changes or copies more than one in bulkDivisor rows counts as working on the whole table.
const bulkDivisor = 20

// snapshot is a session's view of the relations, with the locks that it holds.
type snapshot struct {
	relations map[uint32]relationState
	locks     map[uint32]Lock
}

// relationState has the properties of a relation that a statement can change.
type relationState struct {
	OID     uint32            `json:"oid"`
	Name    string            `json:"name"`
	Kind    RelationKind      `json:"kind"`
	File    uint32            `json:"file"`
	Table   uint32            `json:"table"`   // the table of an index
	Read    int64             `json:"read"`    // rows read by scans or through an index
	Changed int64             `json:"changed"` // rows updated or deleted
	Added   int64             `json:"added"`   // rows inserted
	Method  string            `json:"method"`  // access method of an index
	Columns map[string]string `json:"columns"` // names by number
	// Required lists the numbers of NOT NULL columns that an INSERT must supply. A BEFORE INSERT trigger may fill any
	// column.
	Required []string `json:"required"`
}

// requires reports whether an INSERT must supply a column.
func (s relationState) requires(column string) bool {
	return slices.ContainsFunc(s.Required, func(number string) bool { return s.Columns[number] == column })
}

// inspect takes a new snapshot of the copy through the session that runs the script. A transaction holds a lock on
// every relation that it changed, so given an earlier snapshot, only locked relations are read.
func (r *rehearsal) inspect(ctx context.Context, before *snapshot) error {
	rows, err := r.db.Query(ctx, observeSQL, fmt.Sprint(before == nil))
	if err != nil {
		return err
	}

	var found struct {
		Relations []relationState `json:"relations"`
		Locks     []struct {
			OID  uint32 `json:"oid"`
			Mode string `json:"mode"`
		} `json:"locks"`
	}
	if err := json.Unmarshal([]byte(*rows[0][0]), &found); err != nil {
		return fmt.Errorf("read what a statement did: %w", err)
	}

	s := &snapshot{relations: map[uint32]relationState{}, locks: map[uint32]Lock{}}
	if before != nil {
		maps.Copy(s.relations, before.relations)
	}
	for _, l := range found.Locks {
		s.locks[l.OID] = max(s.locks[l.OID], ParseLock(l.Mode))
		delete(s.relations, l.OID) // it may have been dropped
	}

	for _, rel := range found.Relations {
		s.relations[rel.OID] = rel
	}
	r.now = s
	return nil
}

// locksAll reports whether a statement locks every relation that it changes. Procedural code does not, because it may
// rename a schema.
func locksAll(n *pg.Node) bool {
	switch s := n.Node.(type) {
	case *pg.Node_AlterTableStmt, *pg.Node_IndexStmt, *pg.Node_CreateStmt, *pg.Node_ViewStmt,
		*pg.Node_CreateTableAsStmt, *pg.Node_TruncateStmt, *pg.Node_CommentStmt, *pg.Node_DropStmt:
		return true
	case *pg.Node_RenameStmt:
		return s.RenameStmt.Relation != nil
	}
	return changesRows(n)
}

// committed returns the snapshot with locks and counters reset for the next transaction.
func (s *snapshot) committed() *snapshot {
	next := &snapshot{relations: map[uint32]relationState{}, locks: map[uint32]Lock{}}
	for oid, r := range s.relations {
		r.Read, r.Changed, r.Added = 0, 0, 0
		next.relations[oid] = r
	}
	return next
}

// observedEffects returns a statement's effects on existing relations, by OID. A new file means a rewrite.
func observedEffects(before, after *snapshot, c *Catalog) map[uint32]Effect {
	builds := indexBuilds(before, after)
	rowsRead := map[uint32]int64{} // by table, including reads through its indexes
	for _, r := range after.relations {
		rowsRead[cmp.Or(r.Table, r.OID)] += r.Read - before.relations[r.OID].Read
	}

	effects := map[uint32]Effect{}
	for oid, old := range before.relations {
		var e Effect
		if current, exists := after.relations[oid]; exists && old.Kind.storesRows() {
			e = builds[oid]
			e.Rewrite = old.File != current.File
			e.Scan = rowsRead[oid] > 0

			// The copied rows of a large table are a sample, unless they are known to include all changed rows.
			if rel := c.relation(oid); rel != nil && rel.Copied > 0 {
				e.Scan = 2*rowsRead[oid] > int64(rel.Copied)
				e.Changes = bulkDivisor*(current.Changed-old.Changed) > int64(cmp.Or(rel.Least, rel.Copied))
			}
		}
		if after.locks[oid] > before.locks[oid] {
			e.Lock = after.locks[oid]
		}
		if e != (Effect{}) {
			effects[oid] = e
		}
	}
	return effects
}

// indexBuilds returns the builds between two snapshots, by table. An index with a new OID but an old file was reused,
// not built.
func indexBuilds(before, after *snapshot) map[uint32]Effect {
	oldFiles := map[uint32]bool{}
	for _, r := range before.relations {
		oldFiles[r.File] = true
	}

	builds := map[uint32]Effect{}
	for _, r := range after.relations {
		if r.Kind == kindIndex && !oldFiles[r.File] {
			e := builds[r.Table]
			e.merge(Effect{Builds: 1, Method: r.Method})
			builds[r.Table] = e
		}
	}
	return builds
}

// sources returns the relations whose rows a statement may read, excluding insert targets.
func (c *Catalog) sources(n *pg.Node) []*Relation {
	targets := slices.Concat(collect(nodes[*pg.InsertStmt](n), (*pg.InsertStmt).GetRelation),
		collect(nodes[*pg.MergeStmt](n), (*pg.MergeStmt).GetRelation),
		collect(nodes[*pg.CopyStmt](n), (*pg.CopyStmt).GetRelation))
	read := func(rv *pg.RangeVar) bool { return c.named(rv) != nil && !slices.Contains(targets, rv) }
	return collect(where(nodes[*pg.RangeVar](n), read), c.named)
}

// findCopySource returns the table from which a statement copies rows, taken to be the largest that it reads, and the
// work per source row. It returns 0 if there is none.
func (r *rehearsal) findCopySource(n *pg.Node, before *snapshot) (source uint32, perRow Work) {
	work, named := r.insertWork(before), r.rules.catalog.sources(n)
	reads := func(oid uint32) bool {
		if isCode(n) || n.GetSelectStmt() != nil { // procedural code can read tables that the statement does not name
			return r.now.relations[oid].Read > before.relations[oid].Read
		}
		return slices.ContainsFunc(named, func(rel *Relation) bool { return rel.OID == oid })
	}

	largest := 0
	for _, rel := range r.all.Relations {
		size := rel.Filled
		if rel.Copied > 0 { // a partly copied table is larger than any fully copied one
			size += WholeTable
		}
		if size > largest && reads(rel.OID) {
			source, largest = rel.OID, size
			perRow = work.times(1 / float64(rel.Filled))
		}
	}

	if bulkDivisor*perRow.Change <= 1 { // selected rows, which the copy over-represents
		return 0, Work{}
	}
	return source, perRow
}

// insertWork returns the work of all inserts since a snapshot, with their index entries and foreign key lookups.
func (r *rehearsal) insertWork(before *snapshot) Work {
	var work Work
	for oid, table := range r.now.relations {
		added := float64(table.Added - before.relations[oid].Added)
		if added <= 0 {
			continue
		}

		work.Change += added
		for _, index := range r.now.relations {
			if index.Table == oid && index.Kind == kindIndex {
				work.Index += added
			}
		}
		if rel := r.rules.catalog.relation(oid); rel != nil {
			work.Lookup += added * float64(len(r.rules.catalog.references(rel, 0)))
		}
	}
	return work
}
