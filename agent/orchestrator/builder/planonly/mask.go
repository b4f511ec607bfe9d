package planonly

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// maskTables masks all values in the statistics. The server behind tx sorts the masked histograms again.
func maskTables(ctx context.Context, tx pgx.Tx, tables []Table, mask Mask) error {
	for i := range tables {
		t := &tables[i]
		for j := range t.Columns {
			c := &t.Columns[j]
			hidden := func(v string) string { return mask(t.Relation(), c.Name, v) }
			if err := maskColumn(ctx, tx, c, hidden); err != nil {
				return err
			}
		}

		for _, x := range t.Indexes {
			hidden := func(v string) string {
				for _, column := range x.Uses {
					v = mask(t.Relation(), column, v)
				}
				return v
			}
			for j := range x.Expressions {
				if err := maskColumn(ctx, tx, &x.Expressions[j], hidden); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// maskColumn masks each list of values in a column's statistics, with the type and order that the list requires.
func maskColumn(ctx context.Context, tx pgx.Tx, c *Column, hidden func(string) string) error {
	element, isArray := strings.CutSuffix(c.Type, "[]")
	order := "v"
	if !isArray { // tsvector lexemes, which PostgreSQL sorts by length first
		element, order = "text", `octet_length(t), t COLLATE "C"`
	}

	for _, list := range []struct {
		values      *[]string
		kind, order string
		numbers     *[]float64 // frequencies, parallel to values
	}{{&c.Common, c.Type, "n", &c.CommonFreqs}, {&c.Histogram, c.Type, "v", nil},
		{&c.Elements, element, order, &c.ElementFreqs}, {&c.RangeBounds, c.Type, "v", nil}} {
		masked := slices.Clone(*list.values)
		for i, v := range masked {
			masked[i] = hidden(v)
		}
		if slices.Equal(masked, *list.values) {
			continue
		}

		values, places, err := castAndSort(ctx, tx, masked, list.kind, list.order)
		if err != nil {
			return err
		}
		*list.values = values
		if list.numbers != nil {
			numbers := slices.Clone(*list.numbers)
			for i, place := range places {
				(*list.numbers)[i] = numbers[place-1]
			}
		}
	}

	if len(c.Common) == 0 {
		c.CommonFreqs = nil
	}
	if len(c.Elements) == 0 {
		c.ElementFreqs, c.ElementCounts = nil, nil
	}
	if len(c.RangeBounds) == 0 {
		c.RangeLengths = nil
	}
	return nil
}

// castAndSort normalizes and sorts values as the given type, and returns their original one-based positions. It returns
// nothing if any value is invalid for the type.
func castAndSort(ctx context.Context, tx pgx.Tx, values []string, kind,
	order string) (out []string, places []int, err error) {
	inner, err := tx.Begin(ctx)
	if err != nil {
		return nil, nil, err
	}
	sql := "SELECT array_agg(v::text ORDER BY " + order + ", n), array_agg(n::int ORDER BY " + order +
		", n) FROM unnest($1::text[]) WITH ORDINALITY u(t, n), LATERAL (SELECT t::" + kind + ") c(v)"
	if err := inner.QueryRow(ctx, sql, values).Scan(&out, &places); err != nil {
		out, places = nil, nil
	}
	if err := inner.Rollback(ctx); err != nil { // the connection is lost
		return nil, nil, err
	}
	return out, places, nil
}
