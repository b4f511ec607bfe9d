package table

import "fmt"

// VersionSizes returns SELECTs of the local row versions that are no longer current. Their columns are the table's
// OID, the LSN at which a version ended, and its uncompressed size in bytes.
func (t *Table) VersionSizes() (selects []string) {
	for i := range t.Gens {
		g := &t.Gens[i]
		if t.fullyExpired(g) {
			continue
		}

		s, size, current := g.Stored(t.OID), g.rowSizeSQL(), t.Current().reads(g.N)
		add := func(ended, from string) {
			selects = append(selects, fmt.Sprintf("SELECT %d, %s::UBIGINT, %s FROM %s", t.OID, ended, size, from))
		}
		add("hi", s.Past)
		if !current {
			add(fmt.Sprint(uint64(t.storageEnd(g.N))), s.Base)
		} else if t.Delta > 0 {
			add("hi", t.Layout().uncompactedIn(g)+" WHERE "+kept("lo", "hi", t.Expired))
		}
	}
	return selects
}

// rowSizeSQL counts eight bytes for each column, including lo and hi, plus the lengths of strings.
func (g *Generation) rowSizeSQL() string {
	sizes := fmt.Sprint(8 * (len(g.Types) + 2))
	for i, typ := range g.Types {
		switch typ {
		case "VARCHAR":
			sizes += fmt.Sprintf(", strlen(c%d)", i)
		case "BLOB":
			sizes += fmt.Sprintf(", octet_length(c%d)", i)
		}
	}
	return "list_sum([" + sizes + "])::BIGINT"
}
