// Package objects records the primary's schema at the time of a build, and compares it with a later schema. Both sides
// come from the primary, so what a build masks, omits or generates is no difference. It opens no connections.
package objects

import (
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/history"
	"foreshadow/sql/lexer"
)

// Snapshot is the state of the primary that an instance was built from or updated to. It is immutable.
type Snapshot struct {
	Objects    []catalog.Signature `json:"objects"`
	Properties string              `json:"properties"`        // hash of the database's settings and privileges
	Ledgers    map[string]string   `json:"ledgers,omitempty"` // hash of the rows of each migration history table
	LSN        history.LSN         `json:"lsn"`               // the instance has the deployments up to here
	Filled     map[string]float64  `json:"filled,omitempty"`  // share of rows with a value in each added column
}

// DataID identifies a table, a sequence or a column on the primary, regardless of its name.
type DataID struct {
	OID    uint32
	Number int16
}

// IDOf returns the identity of an object that holds data. ok is false for all other objects.
func IDOf(s catalog.Signature) (id DataID, ok bool) {
	return DataID{s.OID, s.Number}, s.Kind == "table" || s.Kind == "column" || s.Kind == "sequence"
}

// ByTitle indexes objects or signatures.
func ByTitle[T interface{ Title() string }](list []T) map[string]T {
	index := make(map[string]T, len(list))
	for _, o := range list {
		index[o.Title()] = o
	}
	return index
}

// Compare lists the objects that the primary has added, changed or dropped. The parts of an added or dropped table or
// column are listed only if they refer to other tables. Roles and whole partitions are not listed, because they come and
// go without a deployment.
func (s *Snapshot) Compare(current []catalog.Object) difference.Record {
	if slices.EqualFunc(s.Objects, current, func(old catalog.Signature, o catalog.Object) bool { return old == o.Signature }) {
		return nil
	}

	before := ByTitle(s.Objects)
	after := ByTitle(current)

	relations := map[string]uint32{}
	for _, o := range current {
		relations[o.RelationName] = o.OID
	}

	var record difference.Record
	covered := map[DataID]bool{}
	add := func(o catalog.Signature, verb, definition string) {
		id, holdsData := IDOf(o)
		related := relatedTables(o, definition, relations)
		followsItsObject := o.Kind == "access to" && verb != "changed"
		isPart := covered[id] || covered[DataID{OID: o.OID}] || followsItsObject
		if o.Kind == "global" || isPart && (related == nil || o.Partition) {
			return
		}
		covered[id] = isPart || holdsData || o.Kind == "view"
		if o.Partition && o.Kind == "table" {
			return
		}

		d := difference.Difference{Kind: difference.OutdatedSchema, Table: o.Table, Column: o.Column,
			Detail: "was " + verb + " on the primary", Related: related}
		switch {
		case o.Column != "" && !holdsData:
			d.Detail = "had its " + o.Kind + " " + verb + " on the primary"
		case o.Column == "" && o.Kind != "table":
			d.Object = o.Title()
		}
		record = append(record, d)
	}

	for _, o := range s.Objects {
		if _, exists := after[o.Title()]; !exists {
			add(o, "dropped", "")
		}
	}

	clear(covered) // a renamed object is listed under both names
	for _, o := range current {
		switch old, existed := before[o.Title()]; {
		case !existed:
			add(o.Signature, "added", o.Definition)
		case old.OID == o.OID && old.Number != o.Number:
			add(o.Signature, "dropped and added again", "")
		case old.Hash != o.Hash:
			add(o.Signature, "changed", o.Definition)
		}
	}
	return record
}

// relatedTables returns the other relations that the definition of a view, a function or a constraint names.
func relatedTables(o catalog.Signature, definition string, relations map[string]uint32) (names []string) {
	if o.Kind != "view" && o.Kind != "function" && o.Kind != "constraint" {
		return nil
	}
	for _, token := range lexer.Scan(bodyQuotes.Replace(definition)) {
		if oid := relations[token.Value]; oid != 0 && oid != o.OID && !slices.Contains(names, token.Value) {
			names = append(names, token.Value)
		}
	}
	return names
}

var bodyQuotes = strings.NewReplacer("$function$", " ", "$procedure$", " ")
