package inspect

import (
	"context"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/keyform"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// MayHaveForm reports whether a column's type can hold other keys than counters.
func MayHaveForm(c *dataset.Column) bool {
	return c.IsText() || c.Is(types.UUID, types.Int8, types.Numeric) && !c.HoldsTime()
}

// ReadKeyForm infers the form of a column, or of an expression over the row t, from the table's newest rows.
func ReadKeyForm(ctx context.Context, db *dataset.Session, t *dataset.Table, key string,
	p dataset.Projection) (keyform.Form, error) {
	created := "NULL::timestamptz"
	if t.HasCreationTime() {
		created = t.Time.At("t")
	}
	query := quote.Fill(`SELECT left(key, 1000), date_part('epoch', created) FROM (
		SELECT ({key})::text COLLATE "C" AS key, {created} AS created, t.tableoid, t.ctid FROM {sample}) s
		WHERE key <> '' AND isfinite(created) IS NOT false
		ORDER BY created DESC NULLS LAST, tableoid DESC, ctid DESC LIMIT {limit}`,
		quote.Fields{"key": key, "created": created, "sample": t.SmallSample(), "limit": keyform.SampleSize})

	sample := keyform.Sample{Now: p.LoadedTime().Add(p.Backdate)}
	if t.Moved {
		sample.Now = p.To.Add(p.Backdate)
	}
	var text string
	var at *float64
	err := db.EachRow(ctx, query, []any{&text, &at}, func() {
		sample.Keys = append(sample.Keys, text)
		if at != nil {
			sample.Created = append(sample.Created, *at+p.Backdate.Seconds())
		}
	})
	if len(sample.Created) < len(sample.Keys) {
		sample.Created = nil
	}

	form := keyform.Infer(sample)
	if form.Clock != nil { // the times in keys are not backdated
		form.Clock.Epoch -= p.Backdate.Seconds()
	}
	return form, err
}

// readKeyClock sets the form of a table's primary key if that contains a time.
func (in Inspector) readKeyClock(ctx context.Context, t *dataset.Table) error {
	k := t.PrimaryKey()
	if k == nil || !MayHaveForm(k) || k.Generated || t.Reference(k.Name) != nil {
		return nil
	}

	form, err := ReadKeyForm(ctx, in.DB, t, "t."+k.Ident(), in.Options.Projection)
	mayNotBeNumber := k.IsText() && form.Kind == keyform.Number // reading the time could fail
	if form.Clock != nil && !mayNotBeNumber {
		k.Form = form
	}
	return err
}
