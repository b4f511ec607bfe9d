package risk

// foreseen maps each kind of change that package hazard forecasts to the effect of its usual statement, such as a type
// change with a rewrite, a validated constraint or an index built without CONCURRENTLY.
var foreseen = map[string]Effect{
	"add_column":      {Lock: AccessExclusive},
	"drop_column":     {Lock: AccessExclusive},
	"rename_column":   {Lock: AccessExclusive},
	"rename_table":    {Lock: AccessExclusive},
	"drop_table":      {Lock: AccessExclusive},
	"alter_default":   {Lock: AccessExclusive},
	"alter_type":      {Lock: AccessExclusive, Rewrite: true},
	"alter_null":      {Lock: AccessExclusive, Scan: true},
	"add_constraint":  {Lock: AccessExclusive, Scan: true},
	"drop_constraint": {Lock: AccessExclusive},
	"add_index":       {Lock: Share, Builds: 1},
	"drop_index":      {Lock: AccessExclusive},
	"add_trigger":     {Lock: ShareRowExclusive},
	"add_partition":   {Lock: AccessExclusive},
}

// indexEntryBytes is the approximate size of an index entry, used to estimate a table's number of indexes.
const indexEntryBytes = 30

// AssessKind assesses a kind of change on a table at a future day, from the outlook alone; ok is false for a kind
// without a usual statement.
func AssessKind(kind, relation string, o *Outlook, day int) (a Assessment, ok bool) {
	e, ok := foreseen[kind]
	if !ok {
		return a, false
	}
	t := o.Tables[relation]
	e.Relation = &Relation{OID: 1, Name: relation, Kind: kindTable,
		Indexes: make([]Index, int(t.Index/max(t.Rows*indexEntryBytes, 1)+0.5))}
	return Assess([]Step{{Command: kind, Effects: []Effect{e}}}, &Catalog{Relations: []*Relation{e.Relation}}, o,
		day)[0], true
}
