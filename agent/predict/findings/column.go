package findings

import (
	"context"
	"fmt"

	"foreshadow/forecast"
	"foreshadow/sql/online"
)

// explainColumn adds a column whose values outgrow its type or a check constraint.
func explainColumn(ctx context.Context, f *finder, l forecast.Limit) error {
	k, err := queryOne[key](ctx, f.db, script("key"), l.Object, l.Max)
	if err != nil {
		return err
	}

	k.subject = subject{Limit: l, table: k.Table}
	if l.Kind == "integer_range" {
		err = k.widen(ctx, f)
	} else if longer := k.longerType(); longer != "" {
		k.Change.Script, err = f.writeTypeChange(ctx, online.TypeChange{Type: longer, InPlace: !k.Key.Rescanned,
			Columns: []online.Column{{Table: k.Table, Name: k.Key.Raw}}})
	}
	if err != nil {
		return err
	}
	f.add("column", k, k.subject)
	return nil
}

// longerType returns the column's type with more characters or digits, or "" if its type is not the limit.
func (k *key) longerType() string {
	switch {
	case k.Key == nil:
	case k.Limit.Kind == "text_length" && k.Key.Length > 0 && k.Key.Length == k.Limit.Max-1:
		return fmt.Sprintf("varchar(%.0f)%s", 4*k.Key.Length, k.Key.Collation)
	case k.Limit.Kind == "numeric_range":
		return k.Key.WiderNumeric
	}
	return ""
}
