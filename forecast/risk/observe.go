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

// snapshot is a session's view of the relations, with the locks that it holds.
type snapshot struct {
	relations map[uint32]shape
	locks     map[uint32]Lock
}

// shape has the properties of a relation that a statement can change.
type shape struct {
	OID     uint32            `json:"oid"`
	Name    string            `json:"name"`
	Kind    string            `json:"kind"`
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

func (s shape) stored() bool { return s.Kind == "r" || s.Kind == "m" }

// inspect takes a new snapshot of the copy through the session that runs the script. A transaction holds a lock on
// every relation that it changed, so after an earlier snapshot, was, only locked relations are read.
func (r *rehearsal) inspect(ctx context.Context, was *snapshot) error {
	rows, err := r.db.Query(ctx, observeSQL, fmt.Sprint(was == nil))
	if err != nil {
		return err
	}

	var found struct {
		Relations []shape `json:"relations"`
		Locks     []struct {
			OID  uint32 `json:"oid"`
			Mode string `json:"mode"`
		} `json:"locks"`
	}
	if err := json.Unmarshal([]byte(*rows[0][0]), &found); err != nil {
		return fmt.Errorf("read what a statement did: %w", err)
	}

	s := &snapshot{relations: map[uint32]shape{}, locks: map[uint32]Lock{}}
	if was != nil {
		maps.Copy(s.relations, was.relations)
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
	next := &snapshot{relations: map[uint32]shape{}, locks: map[uint32]Lock{}}
	for oid, r := range s.relations {
		r.Read, r.Changed, r.Added = 0, 0, 0
		next.relations[oid] = r
	}
	return next
}

// observedEffects returns a statement's observed effects on existing relations. A new file means a rewrite. An index with a new
// OID but an old file was reused, not built. The copied rows of a large table are treated as a sample, unless they are
// known to include all changed rows.
func observedEffects(was, now *snapshot, c *Catalog) map[uint32]Effect {
	files := map[uint32]bool{}
	for _, r := range was.relations {
		files[r.File] = true
	}

	built, read := map[uint32]Effect{}, map[uint32]int64{}
	for _, r := range now.relations {
		if r.Kind == "i" && !files[r.File] {
			e := built[r.Table]
			e.merge(Effect{Builds: 1, Method: r.Method})
			built[r.Table] = e
		}
		read[cmp.Or(r.Table, r.OID)] += r.Read - was.relations[r.OID].Read
	}

	out := map[uint32]Effect{}
	for oid, r := range was.relations {
		after, left := now.relations[oid]
		e := Effect{}
		if now.locks[oid] > was.locks[oid] {
			e.Lock = now.locks[oid]
		}
		if left && r.stored() {
			e.Rewrite = r.File != after.File
			e.Builds, e.Method = built[oid].Builds, built[oid].Method
			e.Scan = read[oid] > 0
			if rel := c.relation(oid); rel != nil && rel.Copied > 0 {
				e.Scan = 2*read[oid] > int64(rel.Copied)
				e.Changes = 20*(after.Changed-r.Changed) > int64(cmp.Or(rel.Least, rel.Copied))
			}
		}
		if e != (Effect{}) {
			out[oid] = e
		}
	}
	return out
}

// sources returns the relations whose rows a statement may read, excluding insert targets.
func (c *Catalog) sources(n *pg.Node) []*Relation {
	targets := slices.Concat(collect(nodes[*pg.InsertStmt](n), (*pg.InsertStmt).GetRelation),
		collect(nodes[*pg.MergeStmt](n), (*pg.MergeStmt).GetRelation),
		collect(nodes[*pg.CopyStmt](n), (*pg.CopyStmt).GetRelation))
	read := func(rv *pg.RangeVar) bool { return c.named(rv) != nil && !slices.Contains(targets, rv) }
	return collect(where(nodes[*pg.RangeVar](n), read), c.named)
}

// copying finds the table from which a statement copies rows, taken to be the largest that it names and reads, and the
// work per source row. For procedural code, only observed reads count.
func (r *rehearsal) copying(n *pg.Node, was *snapshot) (from uint32, each Work) {
	var w Work
	for oid, s := range r.now.relations {
		added := float64(s.Added - was.relations[oid].Added)
		if added <= 0 {
			continue
		}
		w.Change += added
		for _, i := range r.now.relations {
			if i.Table == oid && i.Kind == "i" {
				w.Index += added
			}
		}
		if rel := r.rules.catalog.relation(oid); rel != nil {
			w.Lookup += added * float64(len(r.rules.catalog.references(rel, 0)))
		}
	}

	code, named := isCode(n) || n.GetSelectStmt() != nil, r.rules.catalog.sources(n)
	rows := 0
	for _, rel := range r.all.Relations {
		size := rel.Filled
		if rel.Copied > 0 { // a partly copied table is larger than any fully copied one
			size += WholeTable
		}
		reads := r.now.relations[rel.OID].Read > was.relations[rel.OID].Read
		if !code {
			reads = slices.ContainsFunc(named, func(o *Relation) bool { return o.OID == rel.OID })
		}
		if reads && size > rows {
			from, rows, each = rel.OID, size, w.times(1/float64(rel.Filled))
		}
	}

	if 20*each.Change <= 1 { // selected rows, which the copy over-represents
		return 0, Work{}
	}
	return from, each
}

// lost returns relations and columns that were dropped or renamed.
func lost(was, now *snapshot, relation func(shape) *Relation) []Break {
	var out []Break
	for _, oid := range slices.Sorted(maps.Keys(was.relations)) {
		r, after := was.relations[oid], now.relations[oid]
		// The rules already report a dropped composite type.
		if r.Table != 0 || relation(r) == nil || r.Kind == "c" && after.Name == "" {
			continue
		}
		if after.Name != r.Name && r.Kind != "c" {
			out = append(out, Break{Relation: relation(r), How: became(after.Name), Certain: true})
		}
		for _, number := range slices.Sorted(maps.Keys(r.Columns)) {
			if name, is := r.Columns[number], after.Columns[number]; is != name && after.Name != "" {
				out = append(out, Break{Relation: relation(r), Column: name, How: became(is), Certain: true})
			}
		}
	}
	return out
}

// became describes the change to a new name, which is empty if the object is gone.
func became(name string) string {
	if name == "" {
		return "dropped"
	}
	return "renamed to " + name
}

// newlyRequired returns the columns that a statement makes mandatory for INSERT. Clients cannot know about those that the
// script adds.
func (r *rehearsal) newlyRequired(was *snapshot, of func(shape) *Relation) (out []Break) {
	for _, oid := range slices.Sorted(maps.Keys(was.relations)) {
		s := r.now.relations[oid]
		for _, number := range s.Required {
			if slices.Contains(was.relations[oid].Required, number) || of(was.relations[oid]) == nil {
				continue
			}
			_, old := r.start.relations[oid].Columns[number]
			out = append(out, Break{Relation: of(was.relations[oid]), Omitted: s.Columns[number],
				How: "closed to INSERT without a value for " + s.Columns[number], Certain: !old})
		}
	}
	return out
}

// settle removes the break for a mandatory column if a later statement gave it a default or dropped it.
func (r *rehearsal) settle() {
	for i := range r.steps {
		r.steps[i].Breaks = slices.DeleteFunc(r.steps[i].Breaks, func(b Break) bool {
			return b.Omitted != "" && !r.now.relations[b.Relation.OID].requires(b.Omitted)
		})
	}
}

// markReplaced softens the breaks of a committed transaction whose names exist again: a column that another one was
// renamed to, a view that was created again, or a renamed table that has a successor. No client sees the name missing.
func (r *rehearsal) markReplaced(group int) {
	var breaks []*Break
	for i := len(r.steps) - 1; i >= 0 && r.steps[i].Group == group; i-- {
		for k := range r.steps[i].Breaks {
			if b := &r.steps[i].Breaks[k]; b.Certain && b.Relation != nil && b.Omitted == "" {
				breaks = append(breaks, b)
			}
		}
	}
	for _, b := range breaks {
		replaced := slices.ContainsFunc(breaks, func(o *Break) bool {
			return b.Column != "" && o.Relation.OID == b.Relation.OID && o.How == "renamed to "+b.Column
		})
		for _, now := range r.now.relations {
			replaced = replaced || b.Column == "" && now.Name == b.Relation.Name && now.OID != b.Relation.OID &&
				(now.Kind == "v" || now.Kind == "m") == (b.Relation.Kind == "v" || b.Relation.Kind == "m") &&
				(now.Kind == "v" || now.Kind == "m" || b.How != "dropped")
		}
		if replaced {
			b.How, b.Certain = "replaced by another of the same name", false
		}
	}
}

// requires reports whether an INSERT must supply a column.
func (s shape) requires(column string) bool {
	return slices.ContainsFunc(s.Required, func(number string) bool { return s.Columns[number] == column })
}
