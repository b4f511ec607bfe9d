package inventory

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Change is the difference of one object between two inventories.
type Change struct {
	Before *Object // nil if it was created
	After  *Object // nil if it was dropped

	Attributes []string // those that differ, in alphabetical order
}

// Object returns the object as it was, or the new one.
func (c Change) Object() *Object {
	if c.Before != nil {
		return c.Before
	}
	return c.After
}

// IsRecreated reports whether another object has taken the place of the old one.
func (c Change) IsRecreated() bool {
	return c.Before != nil && c.After != nil && c.Before.Address != c.After.Address
}

// IsRenamed reports whether the object itself has another name, and not only its table or schema.
func (c Change) IsRenamed() bool {
	return c.Before != nil && c.After != nil && c.Before.Name != c.After.Name
}

// String continues "the migration". It has no values, because they can be secret.
func (c Change) String() string {
	switch {
	case c.Before == nil:
		return "creates " + c.After.String()
	case c.After == nil:
		return "drops " + c.Before.String()
	case len(c.Attributes) == 0:
		return "drops " + c.Before.String() + " and creates it again"
	case c.IsRenamed() && len(c.Attributes) == 1:
		return "renames " + c.Before.String()
	}
	return fmt.Sprintf("changes %s of %s", c.Parts(), c.Before)
}

// Parts names the attributes that differ.
func (c Change) Parts() string {
	var parts []string
	for _, attribute := range c.Attributes {
		name, _, _ := strings.Cut(attribute, " ") // without the rest of a row's key
		if part := cmp.Or(partNames[attribute], partNames[name], attribute); !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, " and ")
}

// partNames translates the attributes that migrations often change. Others keep the names that PostgreSQL's manual explains.
var partNames = func() map[string]string {
	names := map[string]string{}
	for part, attributes := range map[string]string{
		"the definition": "adbin conbin conkey ev_action ev_qual indkey indnatts indnkeyatts indexprs indpred indisunique " +
			"polqual polwithcheck polroles polcmd prosrc prosqlbody tgattr tgfoid tgqual tgtype",
		"the name":               "relname attname conname tgname proname typname nspname",
		"the schema":             "relnamespace pronamespace typnamespace",
		"the owner":              "relowner proowner typowner nspowner",
		"the privileges":         "relacl attacl proacl typacl nspacl datacl",
		"the type":               "atttypid atttypmod attstorage",
		"the collation":          "attcollation",
		"NOT NULL":               "attnotnull",
		"the options":            "reloptions",
		"the settings":           "proconfig setconfig",
		"the signature":          "proallargtypes proargmodes proargnames proargdefaults pronargdefaults prorettype proretset",
		"the volatility":         "provolatile",
		"the security mode":      "prosecdef",
		"the row-level security": "relrowsecurity relforcerowsecurity",
		"the replica identity":   "relreplident indisreplident",
		"the persistence":        "relpersistence",
		"the action":             "confdeltype confupdtype",
		"the timing":             "condeferrable condeferred indimmediate tgdeferrable tginitdeferred",
		"the enabling":           "tgenabled",
		"the values":             "labels",
	} {
		for attribute := range strings.FieldsSeq(attributes) {
			names[attribute] = part
		}
	}
	return names
}()

// Fingerprint is equal for two changes that have the same effect on the same object.
func (c Change) Fingerprint() string {
	values := map[string]string{}
	if c.After != nil {
		values = maps.Clone(c.After.Attributes)
	}
	if c.Before != nil {
		maps.DeleteFunc(values, func(name, _ string) bool { return !slices.Contains(c.Attributes, name) })
	}
	delete(values, LastValue)
	return fmt.Sprint(c.Object(), c.Attributes, values) // a map is printed in the order of its keys
}

// Items returns the elements of an attribute that is an array of texts.
func (o *Object) Items(attribute string) (items []string) {
	_ = json.Unmarshal([]byte(o.Attributes[attribute]), &items) // a missing attribute has none
	return items
}

// pair finds the objects of two inventories of one database that stand for each other.
func pair(before, after *Inventory) (p pairing, isMisdirected map[*Object]bool) {
	p = pairing{before: before.Objects, after: after.Objects, partners: map[*Object]*Object{}}

	// The application finds an object by its name, so that counts first.
	p.pairBy(func(o *Object) string { return fmt.Sprint(o.Kind, o.Identity, o.Relation) })
	isMisdirected = p.misdirected()
	p.pairBy(p.address)
	p.pairBy(p.definition)
	return p, isMisdirected
}

// Partners returns the object that each object of an inventory has become in a later one, and the reverse.
func Partners(before, after *Inventory) map[*Object]*Object {
	p, _ := pair(before, after)
	return p.partners
}

// Compare returns the changes from one inventory to a later one of the same database. An object that was created again is
// included even if all its attributes are equal.
func Compare(before, after *Inventory) (changes []Change) {
	p, isMisdirected := pair(before, after)
	for _, old := range before.Objects {
		c := Change{Before: old, After: p.partners[old]}
		if c.After != nil {
			c.Attributes = differingAttributes(c, isMisdirected[old])
		}
		if c.After == nil || c.IsRecreated() || len(c.Attributes) > 0 {
			changes = append(changes, c)
		}
	}
	for _, o := range after.Objects {
		if p.partners[o] == nil {
			changes = append(changes, Change{After: o})
		}
	}
	return changes
}

// pairing finds the objects of two inventories that stand for each other.
type pairing struct {
	before, after []*Object
	partners      map[*Object]*Object // in both directions
}

// pairBy pairs the remaining objects that have the same key. An empty key matches nothing.
func (p *pairing) pairBy(keyOf func(*Object) string) {
	candidates := map[string]*Object{}
	for _, o := range p.after {
		if p.partners[o] == nil {
			candidates[keyOf(o)] = o
		}
	}
	delete(candidates, "")

	for _, old := range p.before {
		if p.partners[old] != nil {
			continue
		}
		key := keyOf(old)
		if o := candidates[key]; o != nil {
			p.partners[old] = o
			p.partners[o] = old
			delete(candidates, key)
		}
	}
}

// isReplacedTable reports whether another table has the name of an old one. A view that takes the name does not count,
// because it usually stands for the renamed table.
func (p *pairing) isReplacedTable(relation *Object) bool {
	partner := p.partners[relation]
	return partner != nil && partner.Address != relation.Address
}

// address is the key that finds a renamed object. If another table has taken the name of its table, it is missing there.
func (p *pairing) address(o *Object) string {
	if p.isReplacedTable(o.Relation) {
		return ""
	}
	return fmt.Sprint(o.Address)
}

// definition is the key that finds a part of a table that was created again under another name.
func (p *pairing) definition(o *Object) string {
	if !o.Is(Index, Constraint, Trigger, Policy) || o.Relation == nil {
		return ""
	}
	values := maps.Clone(o.Attributes)
	maps.DeleteFunc(values, func(name, _ string) bool { return slices.Contains(nameColumns, name) })
	return fmt.Sprint(o.Kind, o.Relation.Identity, values)
}

// misdirected returns the users of each object that still exists, while another one has taken its name. They then use the
// wrong object, although their own catalog rows are the same.
func (p *pairing) misdirected() map[*Object]bool {
	exists := map[Address]bool{}
	for _, o := range p.after {
		exists[o.Address] = true
	}
	users := map[*Object]bool{}
	for _, old := range p.before {
		if partner := p.partners[old]; partner != nil && partner.Address != old.Address && exists[old.Address] {
			for _, user := range old.Dependents {
				users[user] = true
			}
		}
	}
	return users
}

// differingAttributes omits those that only show the new name of another object, unless the object is misdirected.
func differingAttributes(c Change, isMisdirected bool) (names []string) {
	all := maps.Clone(c.Before.Attributes)
	maps.Copy(all, c.After.Attributes)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		isEqual := c.Before.Attributes[name] == c.After.Attributes[name]
		isUntouched := !c.IsRecreated() && c.Before.stored[name] == c.After.stored[name]
		followsRename := isUntouched && !isMisdirected
		if !isEqual && !followsRename {
			names = append(names, name)
		}
	}
	return names
}
