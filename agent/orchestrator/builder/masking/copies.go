package masking

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/agent/shadow/change"
)

// Masks reports whether the plan masks any column.
func (p Plan) Masks() bool {
	return slices.ContainsFunc(p.Tables, func(t Table) bool { return len(t.masked()) > 0 })
}

func (t Table) masked() (names []string) {
	for _, c := range t.Columns {
		if c.Using != string(Keep) {
			names = append(names, c.Name)
		}
	}
	return names
}

// Copies returns the suggestions for columns that seem to hold the same kind of data as a masked column. It also accepts
// a stored plan.
func (p Plan) Copies(ctx context.Context, store Store, relations []change.Relation) ([]Suggestion, error) {
	types := builtinTypes(relations)
	var masked, open Plan
	for _, t := range p.Tables {
		t.types = types[t.Relation]
		for _, partition := range t.Partitions {
			if t.types == nil {
				t.types = types[partition]
			}
		}
		open.Tables = append(open.Tables, t)
		t.Open = t.masked()
		masked.Tables = append(masked.Tables, t)
	}

	originals, err := masked.Suggest(ctx, store, relations)
	if err != nil || len(originals) == 0 {
		return nil, err
	}
	found, err := open.Suggest(ctx, store, relations)
	return slices.DeleteFunc(found, func(s Suggestion) bool {
		return !slices.ContainsFunc(originals, func(o Suggestion) bool { return o.Looks == s.Looks })
	}), err
}

// builtinTypes returns the names of the built-in types of columns, by relation and column. A stored plan lacks them.
func builtinTypes(relations []change.Relation) map[string]map[string]string {
	known := pgtype.NewMap()
	types := map[string]map[string]string{}
	for _, r := range relations {
		columns := map[string]string{}
		for _, c := range r.Columns {
			if t, ok := known.TypeForOID(c.TypeOID); ok {
				columns[c.Name] = t.Name
			}
		}
		types[r.Schema+"."+r.Name] = columns
	}
	return types
}
