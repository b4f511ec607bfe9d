package shadow

import (
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/table"
)

// Limit bounds a table's history: its old row versions and change log entries. Zero means no limit.
type Limit struct {
	Age time.Duration
	// Bytes counts the change log's JSON. The row version that a change ends is about the same size.
	Bytes int64
}

// wider returns a limit that keeps everything that l or o keeps.
func (l Limit) wider(o Limit) Limit { return Limit{wider(l.Age, o.Age), wider(l.Bytes, o.Bytes)} }

func wider[T ~int64](a, b T) T {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// retentionLimits resolves the retention limit of each table.
type retentionLimits struct {
	Options
	named map[string][]uint32 // for each name in KeepTables, the tables that ever had it
}

func (reg *registry) retentionLimits(o *Options) retentionLimits {
	k := retentionLimits{*o, map[string][]uint32{}}
	for name := range k.KeepTables {
		schema, relation, _ := strings.Cut(name, ".")
		k.named[name] = reg.parents.Had(schema, relation)
		for oid, t := range reg.all {
			if t.Had(schema, relation) {
				k.named[name] = append(k.named[name], oid)
			}
		}
	}
	return k
}

// unknown returns the configured names that no table ever had.
func (k *retentionLimits) unknown() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.named)), func(name string) bool { return len(k.named[name]) > 0 })
}

// of returns a table's limit.
func (k *retentionLimits) of(t *table.Table) Limit {
	l, _ := k.lookup(t)
	return l
}

// keepsAll reports whether KeepTables asks for all of a table's history, which exempts it from the budget.
func (k *retentionLimits) keepsAll(t *table.Table) bool {
	l, listed := k.lookup(t)
	return listed && l == Limit{}
}

// lookup returns the limit for a table's name, or else the widest for its former names and its current or former
// parents, or else the default.
func (k *retentionLimits) lookup(t *table.Table) (_ Limit, listed bool) {
	if rel := t.Latest(); rel != nil {
		if l, ok := k.KeepTables[rel.Schema+"."+rel.Name]; ok {
			return l, true
		}
	}
	widest, found := k.Keep, false
	for name, oids := range k.named {
		if !slices.ContainsFunc(oids, func(oid uint32) bool { return oid == t.OID || t.Parts.Had(oid) }) {
			continue
		}
		l := k.KeepTables[name]
		if found {
			widest = widest.wider(l)
		} else {
			widest, found = l, true
		}
	}
	return widest, found
}
