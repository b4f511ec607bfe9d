package seed

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"foreshadow/sql/references"
	"foreshadow/sql/types"
)

// tableNames holds the tables with a single-column primary key.
type tableNames = references.Tables[table]

func (sh *shape) referable() tableNames {
	names := tableNames{}
	for _, t := range sh.tables {
		if t.primaryKey() != nil && t.n > 0 {
			names.Add(t.schema, t.name, t)
		}
	}
	return names
}

// inferReferences adds undeclared foreign keys, which are common with ORMs. The column name suggests the parent, and
// the rows must confirm it.
func (p inspector) inferReferences(ctx context.Context, t *table, names tableNames) error {
	for _, c := range t.columns {
		noun := references.Noun(c.name)
		if c.name == "object_pk" { // also common in Django
			noun = "object"
		}
		if noun == "" || c.generated || t.reference(c.name) != nil {
			continue
		}

		guesses, err := p.polymorphic(ctx, t, noun, names)
		if err != nil {
			return err
		}
		if guesses == nil {
			app, _, _ := strings.Cut(t.name, "_") // Django prefixes the tables of an application
			parent := cmp.Or(names.Parent(t.schema, t.name, noun), names.Find(t.schema, app+"_"+noun))
			guesses = []*foreignKey{{parent: parent}}
		}
		for _, f := range guesses {
			f.onlyTag = len(guesses) == 1
			if err := p.confirm(ctx, t, c, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// polymorphic returns a reference for each table that a type column names: noun_type in Rails and Laravel, and
// content_type_id in Django. It returns nil if the table has no such column.
func (p inspector) polymorphic(ctx context.Context, t *table, noun string, names tableNames) ([]*foreignKey, error) {
	var tag, query string
	for _, c := range t.columns {
		f := t.reference(c.name)
		if references.IsTypeColumn(c.name, noun) && (textual(c) || c.enum) {
			tag, query = c.name, fmt.Sprintf("SELECT DISTINCT %s::text, %[1]s::text FROM %s WHERE %[1]s IS NOT NULL",
				c.ident(), p.opts.sample(t))
		} else if c == t.contentType(noun) {
			tag, query = c.name, fmt.Sprintf("SELECT DISTINCT t.%s::text, concat(p.app_label, '_', p.model) FROM %s "+
				"JOIN %s p ON %s", c.ident(), p.opts.sample(t), f.parent.from(), f.on("p", "t"))
		}
	}
	if tag == "" {
		return nil, nil
	}
	guesses := []*foreignKey{}
	var value, class string
	err := each(ctx, p.db.Conn, query+" ORDER BY 1 LIMIT 50", []any{&value, &class}, func() {
		guesses = append(guesses, &foreignKey{parent: names.Find(t.schema, class), tag: tag, tagValue: value})
	})
	return guesses, err
}

// contentType returns the column that holds Django's content type for a noun such as object or target_object, or nil.
func (t *table) contentType(noun string) *column {
	prefix, ok := strings.CutSuffix(noun, "object")
	if !ok {
		return nil
	}
	candidates := filter(t.columns, func(c *column) bool {
		f := t.reference(c.name)
		return f != nil && f.parent.column("app_label") != nil && f.parent.column("model") != nil
	})
	for _, name := range []string{"base_content_type", "content_type", ""} {
		if c := find(candidates, func(c *column) bool { return strings.HasPrefix(c.name, prefix+name) }); c != nil {
			return c
		}
	}
	return nil
}

// confirm adds a guessed reference if at least 90% of its values are keys of the parent.
func (p inspector) confirm(ctx context.Context, t *table, c *column, f *foreignKey) error {
	if f.parent == nil {
		return nil
	}
	k := f.parent.primaryKey()
	f.asText = c.is(types.Text, types.Varchar) && (integer(k) || k.is(types.UUID))
	if k == c || k.base != c.base && !f.asText && !(integer(k) && integer(c)) && !(textual(k) && textual(c)) {
		return nil
	}

	f.name, f.inferred, f.columns, f.refColumns = c.name, true, []string{c.name}, []string{k.name}
	var found float64 // applications use 0 or '' for no parent
	if err := p.db.scan(ctx, &found, `SELECT coalesce(avg((p.%[1]s IS NOT NULL)::integer), 0)::float8
		FROM (SELECT DISTINCT t.%[2]s FROM %[3]s WHERE t.%[2]s::text NOT IN ('0', '')%[4]s) s
		LEFT JOIN %[5]s p ON %[6]s`, k.ident(), c.ident(), p.opts.sample(t), f.tagged("t"),
		f.parent.from(), f.untagged().on("p", "s")); err != nil {
		return err
	}

	enough := 0.9
	if f.parent.sampled { // a sample does not follow undeclared references
		enough = 0.5 * float64(f.parent.source) / float64(f.parent.total)
	}
	if found >= enough {
		t.fks = append(t.fks, f)
		p.report.note(t, CheckInferred, "%s refers to %s", c.name, f.parent.label())
	}
	return nil
}
