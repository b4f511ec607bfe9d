package shadow

import (
	"fmt"
	"slices"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/result"
)

func TestSortedOrdersByEachColumn(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	rel := &change.Relation{OID: 1, Schema: "public", Name: "t", Identity: change.IdentityDefault, Version: 1,
		Columns: []change.Column{{Name: "id", TypeOID: 20, TypMod: -1, Key: true, AttNum: 1},
			{Name: `a "b`, TypeOID: 25, TypMod: -1, AttNum: 2}}}
	var rows [][]change.Value
	for _, id := range []int{10, 3, 2, 9, 1} {
		rows = append(rows, row(fmt.Sprint(id), fmt.Sprint(id%2)))
	}
	load(t, d, rel, 1, rows...)

	sorted, err := d.Sorted(t.Context(), 1, 0, []string{`a "b`, "id"})
	if err != nil {
		t.Fatal(err)
	}
	defer sorted.Close()
	var got []int64
	for batch, err := range result.Batches(t.Context(), sorted) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, batch.Columns[0].Ints[:batch.Len]...)
	}
	if want := []int64{2, 10, 1, 3, 9}; !slices.Equal(got, want) {
		t.Errorf("keys = %v, want %v", got, want)
	}
}
