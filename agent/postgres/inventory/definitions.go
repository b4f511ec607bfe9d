package inventory

import (
	"fmt"
	"slices"
	"strings"
)

// Definitions returns a text for each object that include accepts, by its description. Two databases have equal texts if they
// define the object alike, however they got there. So the positions of sequences and the names that the server chooses for
// the parts of other objects are left out.
func (i *Inventory) Definitions(include func(*Object) bool) map[string]string {
	texts := map[string][]string{}
	for _, o := range i.Objects {
		if o.FollowsForeignKey() || !include(o) {
			continue
		}

		name := o.String()
		if o.HasChosenName() {
			name = "an inherited or not-null " + o.Kind + " of " + o.Relation.Identity
		}
		attributes := map[string]string{}
		for attribute := range o.Attributes {
			if value := o.Comparable(attribute); value != "" {
				attributes[attribute] = value
			}
		}
		texts[name] = append(texts[name], fmt.Sprint(attributes)) // a map is printed in the order of its keys
	}

	definitions := map[string]string{}
	for name, all := range texts {
		slices.Sort(all)
		definitions[name] = strings.Join(all, "\n")
	}
	return definitions
}

// FollowsForeignKey reports whether the object is one of the triggers of a foreign key, whose names have OIDs.
func (o *Object) FollowsForeignKey() bool { return o.Is(Trigger) && o.IsInternal }

// HasChosenName reports whether the object is a not-null constraint, or a partition's part of an index or a constraint.
func (o *Object) HasChosenName() bool {
	if !o.Is(Index, Constraint) || o.Relation == nil {
		return false
	}
	hasParentOfItsKind := slices.ContainsFunc(o.Parents, func(parent *Object) bool { return parent.Kind == o.Kind })
	return o.Attributes["contype"] == "n" || hasParentOfItsKind
}
