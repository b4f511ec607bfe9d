package facts

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
)

// After returns the catalog after the migration, without the parts of new relations.
func (s Schema) After() []catalog.Object {
	return slices.Concat(missingFrom(s.Removed, s.Before), s.Added)
}

// Replacement returns the object that has taken the kind and the name of a removed one.
func (s Schema) Replacement(removed catalog.Object) (catalog.Object, bool) {
	i := slices.IndexFunc(s.Added, func(o catalog.Object) bool { return o.Kind == removed.Kind && o.Name == removed.Name })
	if i < 0 {
		return catalog.Object{}, false
	}
	return s.Added[i], true
}

// ChangedNames returns the unqualified names of the relations, columns, functions and types that have changed.
func (s Schema) ChangedNames() []string {
	names := Names{}
	for _, o := range slices.Concat(s.Removed, s.Added) {
		if slices.Contains([]string{"table", "view", "column", "function", "type", "sequence"}, o.Kind) {
			names[NameOf(o)] = true
			names[o.Column] = true
		}
	}
	delete(names, "")
	return slices.Collect(maps.Keys(names))
}

// ChangedWrites returns the tables, qualified and quoted, on which a write can have another outcome than before. That
// includes some tables, given by their OIDs, with a change that the catalog does not show.
func (s Schema) ChangedWrites(included []uint32) []string {
	changed := map[string]bool{}
	for _, o := range s.Added {
		changed[o.Relation] = changed[o.Relation] || s.Restricts(o) || HidesRows(o) || o.Kind == "default"
	}
	for _, o := range s.Removed {
		changed[o.Relation] = changed[o.Relation] || o.Kind == "column" || HidesRows(o)
	}

	code := s.Callers(s.ChangedNames()...)
	for _, o := range s.After() {
		isCode := o.Kind == "trigger" || o.Kind == "rule"
		changed[o.Relation] = changed[o.Relation] || isCode && difference.NamesIn(o.Definition).HasAny(code...)
	}

	var tables []string
	for _, o := range s.Before {
		if o.Kind == "table" && (changed[o.Relation] || slices.Contains(included, o.OID)) {
			tables = append(tables, o.Relation)
		}
	}
	return tables
}

// Callers adds to some names those of the functions and views that use them after the migration, also indirectly.
func (s Schema) Callers(names ...string) []string {
	uses := map[string]Names{}
	for _, o := range s.After() {
		if o.Kind == "function" || o.Kind == "view" {
			used := difference.NamesIn(o.Definition)
			maps.Copy(used, uses[NameOf(o)]) // of overloaded functions
			uses[NameOf(o)] = used
		}
	}

	all := slices.Clone(names)
	for found := names; len(found) > 0; {
		var callers []string
		for name, used := range uses {
			if used.HasAny(found...) {
				callers = append(callers, name)
				delete(uses, name)
			}
		}
		all = append(all, callers...)
		found = callers
	}
	return all
}

// NamesBehind returns the names in an object's definition, and in those of the views and functions that it uses, also
// indirectly. It reads their definitions from both before and after the migration.
func (s Schema) NamesBehind(o catalog.Object) Names {
	code := map[string][]string{}
	for _, other := range slices.Concat(s.Before, s.Added) {
		if other.Kind == "function" || other.Kind == "view" {
			code[NameOf(other)] = append(code[NameOf(other)], other.Definition)
		}
	}

	names := Names{}
	for pending := []string{o.Definition}; len(pending) > 0; pending = pending[1:] {
		for name := range difference.NamesIn(pending[0]) {
			names[name] = true
			pending = append(pending, code[name]...)
			delete(code, name)
		}
	}
	return names
}

// NewColumns returns the columns of a table that the running application cannot know. A renamed one is not among them.
func (s Schema) NewColumns(relation string) (names []string) {
	for _, o := range s.Added {
		existed := func(old catalog.Object) bool {
			return old.Kind == "column" && old.Relation == relation && (old.Column == o.Column || old.OID == o.OID && old.Number == o.Number)
		}
		if o.Kind == "column" && o.Relation == relation && !slices.ContainsFunc(s.Removed, existed) {
			names = append(names, o.Column)
		}
	}
	return names
}

// GivesValue reports whether the migration adds a default or an identity to the column of an object.
func (s Schema) GivesValue(o catalog.Object) bool {
	return HasPart(s.Added, o, "default") || slices.ContainsFunc(s.Added, func(sequence catalog.Object) bool {
		return sequence.Kind == "sequence" && strings.Contains(sequence.Definition, "max("+o.Name+")")
	})
}

// Grant is a privilege in the access list of an object. Role is quoted where necessary.
type Grant struct{ Access, Columns, Role string }

// Owner is the role of the grants to an object's owner, so that they remain equal if the object gets another one.
const Owner = "its owner"

var grantStatement = regexp.MustCompile(`GRANT (\w+) (\(.*?\))? ON .*? TO ("(?:[^"]|"")+"|\S+) `)

// Grants returns the privileges on the object that has a name.
func Grants(objects []catalog.Object, name string) (grants []Grant) {
	for _, o := range objects {
		if o.Kind != "access to" || o.Name != name {
			continue
		}
		for _, match := range grantStatement.FindAllStringSubmatch(o.Definition, -1) {
			grant := Grant{match[1], match[2], match[3]}
			if strings.Contains(o.Definition, " OWNER TO "+grant.Role+";") {
				grant.Role = Owner
			}
			grants = append(grants, grant)
		}
	}
	return grants
}

// Dependents returns those of some names that denote a relation, a function or a type before the migration, with the names of all
// whose definitions use them, also indirectly. A schema counts only beside the keyword SCHEMA. Otherwise its name is a qualifier,
// which all of its objects use.
func (s Schema) Dependents(names Names) Names { return s.DependentsLookup()(names) }

// DependentsLookup returns a function like Dependents that is faster for many calls.
func (s Schema) DependentsLookup() func(Names) Names {
	users := map[string][]string{}
	schemas := Names{}
	for _, o := range s.Before {
		for used := range difference.NamesIn(o.Definition) {
			users[used] = append(users[used], NameOf(o))
		}
		schemas[o.Name] = schemas[o.Name] || o.Kind == "schema"
	}

	// The privileges on a schema are an object of the same name.
	qualifiers, others := Names{}, Names{}
	for _, o := range s.Before {
		if schemas[o.Name] {
			qualifiers[NameOf(o)] = true
		} else {
			others[NameOf(o)] = true
		}
	}

	return func(names Names) Names {
		pending := slices.DeleteFunc(slices.Collect(maps.Keys(names)), func(name string) bool {
			isChangedSchema := qualifiers[name] && names["schema"]
			return !others[name] && !isChangedSchema
		})

		found := Names{}
		for ; len(pending) > 0; pending = pending[1:] {
			if name := pending[0]; !found[name] {
				found[name] = true
				pending = append(pending, users[name]...)
			}
		}
		return found
	}
}
