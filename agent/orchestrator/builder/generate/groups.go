package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/keyform"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// readGroups finds the UUIDs that tie a few rows together for a short time, such as the events of a visit. The copies of
// such rows form a separate group.
func (p *planner) readGroups(ctx context.Context, t *table) error {
	if !t.HasCreationTime() {
		return nil
	}

	for _, c := range t.Columns {
		if !c.Is(types.UUID) || t.unique[c.Name] != nil || !t.mayRenew(c) || p.schema.Secured || c.InView {
			continue
		}
		var isGroup bool
		query := quote.Fill(sqlFile("short_lived"), quote.Fields{"column": c, "created": t.Time.At("t"),
			"sample": t.SmallSample(), "min_rows": inspect.MinRows, "threshold": inspect.MatchThreshold})
		if err := p.db.Scan(ctx, query, &isGroup); err != nil {
			return err
		}
		if !isGroup {
			continue
		}

		form, err := inspect.ReadKeyForm(ctx, p.db, t.Table, "t."+c.Ident(), p.opts.Projection)
		if err != nil {
			return err
		}
		form.Clock = nil // the rows of a group have different times
		t.groups[c.Name] = &uniqueValues{column: c, form: form}
	}
	return nil
}

// newGroup returns SQL for the group of a new row. It does not depend on the table, because a group can span several.
func (r copies) newGroup(c *dataset.Column) string {
	own := "d." + c.Ident()
	group := *r.t.groups[c.Name]
	group.seed = fmt.Sprintf(`'%d:' || %s || d."fs$shift"`, r.t.RandomSeed, own)
	return group.value(own, `d."fs$u"`, "")
}

// withOwnKey returns SQL for a text in which the row's new key replaces the donor's, as in a URL. fallback is used for a
// text without the key. Only a random or timed key is long enough not to occur by chance.
func (r copies) withOwnKey(c *dataset.Column, fallback string) string {
	k := r.t.PrimaryKey()
	isReferenced := slices.Contains(r.t.exposes, c.Name) // children compute such a value without the key
	if k == nil || k == c || k.Form.Kind == keyform.Counted || r.t.unique[k.Name] == nil || !c.IsText() || c.BaseName == "ltree" ||
		isReferenced {
		return fallback
	}
	return quote.Fill(`CASE WHEN length({key}) > 12 AND strpos({text}, {key}) > 0 THEN replace({text}, {key}, ({new_key})::text)::{type}
		ELSE {fallback} END`, quote.Fields{
		"text":     "d." + c.Ident() + `::text COLLATE "C"`,
		"key":      "d." + k.Ident() + `::text COLLATE "C"`,
		"new_key":  r.value(k),
		"type":     c.TypeName,
		"fallback": fallback,
	})
}
