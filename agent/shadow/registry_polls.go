package shadow

import (
	"encoding/json"
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
)

// parentsAfterPoll returns the partitioned tables with their histories; see catalog.Partitioned.
func (reg *registry) parentsAfterPoll(all []change.Relation, now, same table.Mark) (_ table.Parents, changed bool) {
	if reg.placed.LSN > same.LSN {
		same = reg.placed
	}
	parents, changed := reg.parents.See(all, same, now)
	if !changed {
		return nil, false
	}

	gone := map[uint32]bool{} // dropped tables with no remaining partitions
	for _, p := range parents {
		gone[p.OID] = p.Name == "" && len(reg.all.PartsOf(p.OID)) == 0
	}
	return slices.DeleteFunc(parents, func(p table.Parent) bool { return gone[p.OID] }), true
}

// storeParents replaces the partitioned tables in the open transaction.
func (reg *registry) storeParents(parents table.Parents) error {
	reg.parents = parents
	return reg.journal.setMetaJSON("parents", parents)
}

// placePartitions records the parents of each table in the open transaction; see catalog.Place.
func (reg *registry) placePartitions(parents map[uint32][]uint32, now, same table.Mark) error {
	if same.LSN > reg.placed.LSN && !reg.unplaced {
		reg.placed = same
	}
	allLoaded := true
	reg.unplaced = false
	for oid, of := range parents {
		t := reg.all[oid]
		if t != nil && t.Unlogged { // an unlogged table can leave parents but not join any
			of = slices.DeleteFunc(slices.Clone(of), func(parent uint32) bool { return !t.Parts.Has(parent) })
		}
		if t == nil || !t.Synced && !t.Unlogged {
			allLoaded = false
			parts := slices.Clone(reg.tableOf(oid).Parts)
			reg.unplaced = reg.unplaced || parts.Place(of, now, reg.placed)
		} else if t.Parts.Place(of, now, reg.placed) {
			t.Changed = true
		}
	}

	meta := map[string]string{}
	if allLoaded {
		reg.placed = now
		meta["whole"] = "true"
	}
	placed, err := json.Marshal(reg.placed)
	if err != nil {
		return err
	}
	meta["placed"] = string(placed)
	return reg.journal.setMeta(meta)
}

// noteMemberships remembers how tables are published, also those that are not loaded yet.
func (reg *registry) noteMemberships(members map[uint32]change.Member) {
	for oid, m := range members {
		reg.members[oid] = m.Key
	}
}

// relabel rewrites the values of all tables in the open transaction.
func (reg *registry) relabel(e *table.Relabeling) error {
	reg.relabels++
	if err := reg.relabelShapes(e); err != nil {
		return err
	}
	for _, t := range reg.all {
		if err := t.Writer(reg.file.w).Relabel(e); err != nil {
			return err
		}
	}
	return nil
}

// relabelShapes relabels the values that older rows have in added columns.
func (reg *registry) relabelShapes(r *table.Relabeling) error {
	for oid, all := range reg.shapes {
		shapes := *all
		for v := range shapes {
			changed := false
			for i := range shapes[v].Columns {
				c := &shapes[v].Columns[i]
				if c.Missing == nil || !r.Affects(c.TypeOID) {
					continue
				}
				if now := r.Value(c.TypeOID, *c.Missing); now != *c.Missing {
					c.Missing, changed = &now, true
				}
			}

			if !changed {
				continue
			}
			b, err := json.Marshal(shapes[v])
			if err != nil {
				return err
			}
			if err := reg.file.w.Exec("UPDATE shapes SET columns = $1 WHERE oid = $2 AND version = $3", string(b), oid,
				int32(v+1)); err != nil {
				return err
			}
		}
	}
	return nil
}
