package shadow

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
)

// Limit bounds what is kept of a table's past: closed versions and rows of the log. Zero is without bound.
type Limit struct {
	Age time.Duration
	// of the log's JSON, which stands for both: a change's row in the log and the version it closed are about as
	// large
	Bytes int64
}

// wider keeps what either limit keeps.
func (l Limit) wider(o Limit) Limit {
	if l.Age > 0 {
		l.Age = max(l.Age, o.Age)
	}
	if o.Age == 0 {
		l.Age = 0
	}
	if l.Bytes > 0 {
		l.Bytes = max(l.Bytes, o.Bytes)
	}
	if o.Bytes == 0 {
		l.Bytes = 0
	}
	return l
}

// keeping says what is kept of each table.
type keeping struct {
	Options
	named map[string][]uint32 // by the names in KeepTables, the tables that have or had them, partitioned ones too
}

func (d *state) keeping() keeping {
	k := keeping{d.options, map[string][]uint32{}}
	for name := range k.KeepTables {
		schema, relation, _ := strings.Cut(name, ".")
		k.named[name] = d.parents.Had(schema, relation)
		for oid, t := range d.tables {
			if t.Had(schema, relation) {
				k.named[name] = append(k.named[name], oid)
			}
		}
	}
	return k
}

// unknown are the names that no table has or had.
func (k *keeping) unknown() (names []string) {
	for name, oids := range k.named {
		if len(oids) == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// of is a table's limit: that of its name, else the widest of those of its earlier names, of the tables that it is or was
// a partition of, and of those that it inherits from.
func (k *keeping) of(t *table.Table) Limit {
	if rel := t.Latest(); rel != nil {
		if l, ok := k.KeepTables[rel.Schema+"."+rel.Name]; ok {
			return l
		}
	}
	widest, found := k.Keep, false
	for name, oids := range k.named {
		if !slices.ContainsFunc(oids, func(oid uint32) bool { return oid == t.OID || t.WasPartOf(oid) }) {
			continue
		}
		if l := k.KeepTables[name]; found {
			widest = widest.wider(l)
		} else {
			widest, found = l, true
		}
	}
	return widest
}

// Partitioned notes the names of the partitioned tables, as the catalog showed them at now; same is a time up to which it
// showed what was there before, zero if there is none. It comes before Place.
func (d stream) Partitioned(_ context.Context, all []change.Relation, now, same table.Mark) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open {
		return nil // a later look at the catalog brings them again
	}
	if d.placed.LSN > same.LSN {
		same = d.placed
	}
	parents, news := d.parents.See(all, same, now)
	if !news {
		return nil
	}
	gone := map[uint32]bool{} // of which nothing is left either
	for _, p := range parents {
		gone[p.OID] = p.Name == "" && len(d.tables.PartsOf(p.OID)) == 0
	}
	parents = slices.DeleteFunc(parents, func(p table.Parent) bool { return gone[p.OID] })
	text, err := json.Marshal(parents)
	if err == nil {
		err = d.transact(func() error { return d.setMeta(map[string]string{"parents": string(text)}) })
	}
	if err == nil {
		d.parents = parents
	}
	return err
}
