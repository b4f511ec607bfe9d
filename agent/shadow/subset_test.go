package shadow

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// keys yields each key as a batch.
func keys(all ...[]string) history.Keys {
	return func(yield func([][]string, error) bool) {
		for _, key := range all {
			if !yield([][]string{key}, nil) {
				return
			}
		}
	}
}

func TestSubsetSelectsByKeysShareAndNulls(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()

	rel := &change.Relation{OID: 1, Schema: "public", Name: "t", Identity: change.IdentityDefault, Version: 1,
		Columns: []change.Column{{Name: "id", TypeOID: 20, TypMod: -1, Key: true, AttNum: 1},
			{Name: "a b", TypeOID: 25, TypMod: -1, AttNum: 2}, {Name: "u", TypeOID: 2950, TypMod: -1, AttNum: 3}}}
	var rows [][]change.Value
	for i := range 1000 {
		r := row(fmt.Sprint(i), fmt.Sprintf(`x"%d,`, i%10), fmt.Sprintf("00000000-0000-0000-0000-%012d", i))
		if i%100 == 0 {
			r[1] = change.Value{}
		}
		rows = append(rows, r)
	}

	load(t, d, rel, 1, rows...)
	if n, err := d.Count(t.Context(), 1, 0); n != 1000 || err != nil {
		t.Errorf("counted %d, %v; want 1000", n, err)
	}
	for _, c := range []struct {
		s         history.Subset
		low, high int
	}{
		{history.Subset{Columns: []string{"id"}, Share: 0.2, Seed: 1}, 150, 250},
		{history.Subset{Share: 0.2}, 150, 250},
		{history.Subset{Columns: []string{"id"}, Share: 1, Null: []string{"u", "a b"}}, 10, 10},
		{history.Subset{Columns: []string{"id"}, Keys: keys([]string{"5"}, []string{"7"}, []string{"x"}, []string{"5"})}, 2, 2},
		{history.Subset{Columns: []string{"u"}, Keys: keys([]string{"00000000-0000-0000-0000-000000000005"})}, 1, 1},
		{history.Subset{Columns: []string{"a b", "id"},
			Keys: keys([]string{`x"5,`, "5"}, []string{`x"5,`, "6"}, []string{`x"5,`, "15"}, []string{`'\`, "5"})}, 2, 2},
	} {
		got, err := d.Subset(t.Context(), 1, 0, c.s)
		if err != nil {
			t.Errorf("%+v: %v", c.s, err)
			continue
		}

		n := 0
		for {
			b, err := got.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			n += b.Len
		}

		_ = got.Close()
		if n < c.low || n > c.high || got.Fields()[1].Name != "a b" {
			t.Errorf("%+v: %d rows of %v; want low to high rows, with the second column named a b",
				c.s, n, got.Fields())
		}
	}
}
