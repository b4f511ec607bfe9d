package findings

import (
	"context"
	"errors"
	"math"
	"slices"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/online"
	"foreshadow/sql/references"
)

// typeChange is the script that gives columns a wider type.
type typeChange struct {
	online.Script
	Columns       []*references.Column // those that become bigint
	PartitionKeys []string             // referencing columns whose type cannot change
	Suspects      []string             // other columns that may hold the key
}

// widen writes the script that makes the key, and the columns that reference it, bigint.
func (k *key) widen(ctx context.Context, f *finder) (err error) {
	if f.graph == nil {
		return errors.New("the references between tables could not be read")
	}

	request := online.TypeChange{Type: "bigint"}
	holders := f.graph.Holders(k.Limit.Object, math.Abs(k.Limit.Max))
	for i, c := range holders {
		if c.Polymorphic {
			k.sampled = append(k.sampled, c.Relation)
		}
		if i > 0 && c.IsPartitionKey {
			k.Change.PartitionKeys = append(k.Change.PartitionKeys, c.Label)
			continue
		}
		k.Change.Columns = append(k.Change.Columns, c)
		request.Columns = append(request.Columns, online.Column{Table: c.Relation, Name: c.Name})
	}
	if len(holders) == 0 {
		return nil
	}

	isKey := k.Limit.Kind != "integer_range"
	for _, c := range f.graph {
		if isKey && c.Max <= k.Limit.Max && c.MayHold(k.Limit.Current) && !slices.Contains(holders, c) {
			k.Change.Suspects = append(k.Change.Suspects, c.Label)
			if !c.Polymorphic { // those are listed whatever their values
				k.sampled = append(k.sampled, c.Relation)
			}
		}
	}
	if k.Sequence != nil && k.Sequence.Ends {
		if request.Also, err = templates.Text("widen_sequence", k); err != nil {
			return err
		}
	}
	k.Change.Script, err = f.writeTypeChange(ctx, request)
	return err
}

func (f *finder) writeTypeChange(ctx context.Context, c online.TypeChange) (online.Script, error) {
	c.RewriteLimit, c.Free = f.RewriteLimit, f.diskFree()
	return c.Write(ctx, f.queryText)
}

func (f *finder) queryText(ctx context.Context, sql string, args ...string) (text string, err error) {
	values := make([]any, len(args))
	for i := range args {
		values[i] = args[i]
	}
	err = f.db.QueryRow(ctx, sql, values...).Scan(&text)
	return text, err
}

// narrowReferences reads the references between tables, and forecasts when keys outgrow the referencing columns.
func narrowReferences(ctx context.Context, f *finder) (found []forecast.Limit) {
	if f.db == nil {
		return nil
	}
	text, err := f.queryText(ctx, catalog.ReferenceGraphSQL)
	if err == nil {
		f.graph, err = references.ParseGraph(text)
	}
	f.list.Record("references", err)

	for _, parent := range f.graph {
		reported := map[float64]bool{}
		for _, child := range parent.Children {
			approaches := func(l forecast.Limit) bool {
				// If the key has passed the maximum already, an undeclared reference was guessed wrongly.
				return l.Object == parent.Label && l.Unit == "ids" && l.Max > child.Max && l.Current > child.Max/100 &&
					(l.Current < child.Max || len(child.Declared) > 0)
			}
			if child.Max < parent.Max && !reported[child.Max] && slices.ContainsFunc(f.Limits, approaches) {
				l := f.Reach(series.KeyLast, parent.Label, child.Max)
				l.Kind, reported[child.Max] = "key_reference", true
				found = append(found, l)
			}
		}
	}
	return found
}
