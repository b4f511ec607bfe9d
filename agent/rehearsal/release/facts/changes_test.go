package facts

import (
	"maps"
	"slices"
	"testing"

	"foreshadow/agent/postgres/catalog"
)

func TestQualifiedNameDoesNotAffectItsWholeSchema(t *testing.T) {
	t.Parallel()
	schema := Schema{Before: []catalog.Object{
		{Kind: "schema", Name: "shop", Definition: "CREATE SCHEMA shop"},
		{Kind: "access to", Name: "shop", Definition: "ALTER SCHEMA shop OWNER TO deploy"},
		{Kind: "table", Name: "shop.orders", RelationName: "orders", Definition: "CREATE TABLE shop.orders ()"},
		{Kind: "table", Name: "shop.tags", RelationName: "tags", Definition: "CREATE TABLE shop.tags ()"},
		{Kind: "view", Name: "shop.paid", RelationName: "paid", Definition: "CREATE VIEW shop.paid AS TABLE shop.orders"},
	}}

	for sql, want := range map[string][]string{
		"CREATE TABLE shop.coupons ()":          nil,
		"ALTER TABLE shop.orders ADD note text": {"orders", "paid"},
		"REVOKE USAGE ON SCHEMA shop FROM web":  {"orders", "paid", "shop", "tags"},
	} {
		if got := slices.Sorted(maps.Keys(schema.Dependents(Parse(sql, nil).Names))); !slices.Equal(got, want) {
			t.Errorf("%s: dependents = %v, want %v", sql, got, want)
		}
	}
}
