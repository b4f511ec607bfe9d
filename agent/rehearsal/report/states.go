package report

import (
	"maps"
	"slices"
)

// Digests describe an object or the values of a column after a migration.
type Digests struct {
	Shape  string `json:"shape"`            // of an object's definition, or of the number of a column's values
	Values string `json:"values,omitempty"` // empty for an object, and for random values
	Column string `json:"column,omitempty"` // its qualified name; empty for an object
}

// CompareStates returns the names whose digests differ, and the columns of whose values only the number could be compared.
func CompareStates(wanted, got map[string]Digests) (differences, counted []string) {
	all := maps.Clone(wanted)
	maps.Copy(all, got)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		a, b := wanted[name], got[name]
		hasValues := a.Values != "" && b.Values != ""
		switch {
		case a.Shape != b.Shape, hasValues && a.Values != b.Values:
			differences = append(differences, name)
		case a.Column != "" && !hasValues:
			counted = append(counted, a.Column)
		}
	}
	return differences, counted
}
