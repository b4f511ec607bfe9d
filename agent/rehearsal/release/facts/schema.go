package facts

import (
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/pgquery"
)

// Schema holds the copy's catalog before a migration, and its changes. A changed object is both removed and added.
type Schema struct {
	Before         []catalog.Object
	Removed, Added []catalog.Object // without the parts of new relations
	NewParts       []catalog.Object
}

// CompareSchemas returns the changes between two catalogs.
func CompareSchemas(before, after []catalog.Object) Schema {
	existed := map[string]bool{}
	for _, o := range before {
		existed[o.Relation] = true
	}

	s := Schema{Before: before, Removed: missingFrom(after, before)}
	for _, o := range missingFrom(before, after) {
		if existed[o.Relation] || o.Name == o.Relation {
			s.Added = append(s.Added, o)
		} else {
			s.NewParts = append(s.NewParts, o)
		}
	}
	return s
}

// missingFrom returns the objects that a schema lacks or defines differently.
func missingFrom(schema, objects []catalog.Object) []catalog.Object {
	hashes := map[string]string{}
	for _, o := range schema {
		hashes[o.Title()] = o.Hash
	}
	return slices.DeleteFunc(slices.Clone(objects), func(o catalog.Object) bool { return hashes[o.Title()] == o.Hash })
}

// Routines returns the names of the functions and procedures that do not belong to an extension.
func (s Schema) Routines() Names {
	names := Names{}
	for _, o := range slices.Concat(s.Before, s.Added) {
		if o.Kind == "function" {
			names[NameOf(o)] = true
		}
	}
	return names
}

// NameOf returns the unqualified name of an object, or of the relation to which it belongs.
func NameOf(o catalog.Object) string {
	if o.RelationName != "" {
		return o.RelationName
	}
	name, _, _ := strings.Cut(o.Name, "(")
	return difference.LastName(name)
}

// HasPart reports whether some objects include one of a kind for the column of o.
func HasPart(objects []catalog.Object, o catalog.Object, kind string) bool {
	return slices.ContainsFunc(objects, func(other catalog.Object) bool {
		return other.Kind == kind && other.Relation == o.Relation && other.Column == o.Column
	})
}

// TakesValuesFrom reports whether an object can determine what a write stores in the columns of a constraint.
func (c Constraint) TakesValuesFrom(o catalog.Object) bool {
	const beforeTiming = 2 // as in pg_trigger.tgtype
	switch {
	case o.Table != c.Table:
		return false
	case o.Kind == "trigger":
		return pgquery.First(o.Definition).GetCreateTrigStmt().GetTiming() == beforeTiming
	}
	return o.Kind == "default" && slices.Contains(c.ColumnNames(), o.Column)
}

// HidesRows reports whether an added object may hide rows from a statement.
func HidesRows(o catalog.Object) bool { return o.Kind == "policy" || o.Kind == "row security of" }

// Restricts reports whether an added object may reject a write.
func (s Schema) Restricts(o catalog.Object) bool {
	switch o.Kind {
	case "constraint", "trigger", "rule":
		return true
	case "index":
		return o.IsUnique
	case "not-null constraint":
		return !s.GivesValue(o) || !HasPart(s.Added, o, "column")
	case "default":
		return o.IsGenerated
	}
	return false
}
