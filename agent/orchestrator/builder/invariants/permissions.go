package invariants

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// mayRepair reports whether a column can take another value without affecting a key or a row's visibility.
func mayRepair(sh *dataset.Schema, t *dataset.Table, c *dataset.Column) bool {
	mayControlVisibility := c.Pinned || !c.LastModified && (sh.Secured || c.InView)
	isInKey := c == t.Time && slices.ContainsFunc(t.Columns, func(key *dataset.Column) bool { return key.Form.Clock != nil })
	return t.Updatable(c) && !c.Excluded && !isInKey && !mayControlVisibility
}

// mayRename reports whether a text can take another value although it may be in a key.
func mayRename(sh *dataset.Schema, t *dataset.Table, c *dataset.Column) bool {
	return c.IsText() && t.Reference(c.Name) == nil && mayChangeInKey(sh, t, c)
}

// mayRedirect reports whether a reference can take another parent without affecting a second reference or a parent's summary.
func mayRedirect(sh *dataset.Schema, t *dataset.Table, c *dataset.Column) bool {
	references := dataset.Filter(t.ForeignKeys, func(f *dataset.ForeignKey) bool { return slices.Contains(f.Columns, c.Name) })
	if len(references) != 1 || !references[0].IsPlain() || !mayChangeInKey(sh, t, c) {
		return false
	}
	return !slices.ContainsFunc(references[0].Parent.Derived, func(d *dataset.Derived) bool { return d.Ref == references[0] })
}

// mayChangeInKey reports whether PostgreSQL would refuse every harmful value of a column. A build runs no triggers, so it
// enforces neither foreign keys nor deferrable constraints.
func mayChangeInKey(sh *dataset.Schema, t *dataset.Table, c *dataset.Column) bool {
	isUnenforced := sh.IsReferenced(t, c) || slices.ContainsFunc(slices.Concat(t.Keys, t.Exclusions), func(k *dataset.Key) bool {
		return k.Deferrable && slices.Contains(k.Columns, c.Name)
	})
	return !c.Generated && !isUnenforced && !strings.Contains(t.PartitionKey, c.Name) && !sh.Secured && !c.InView
}

// revealsNothing returns the SQL condition that each role that may read from t may also read a column of the table from.
func revealsNothing(t, from *dataset.Table, source *dataset.Column) string {
	return quote.Fill(sqlFile("reveals_nothing"), quote.Fields{
		"table":         quote.Literal(t.Ident()),
		"source_schema": quote.Literal(from.Schema),
		"source_table":  quote.Literal(from.Ident()),
		"source_column": quote.Literal(source.Name),
	})
}

// assignable returns SQL for a text that can be assigned to a column. It avoids a cast, which would cut a text that is too long.
func assignable(c *dataset.Column, text string) string {
	if c.IsText() && c.BaseName != "ltree" {
		return text
	}
	return fmt.Sprintf("(%s)::%s", text, c.TypeName)
}
