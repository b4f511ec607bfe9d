package masking

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/result"
)

func TestSuggestFindsPersonalColumnsWithoutShowingValues(t *testing.T) {
	t.Parallel()
	columns := map[string]struct {
		values []string
		want   string
	}{
		"contact":    {[]string{"a@b.org", "call me", "", "c@d.org"}, "email (2 of 3 values) USING email"},
		"e_mail":     {[]string{"none"}, "email (its name) USING email"},
		"last_name":  {[]string{"Smith"}, "name (its name) USING name"},
		"who":        {[]string{"Alice Smith", "Bob Jones"}, "name (2 of 2 values) USING name"},
		"payment":    {[]string{"DE89 3704 0044 0532 0130 00"}, "iban (1 of 1 values) USING text"},
		"paid_with":  {[]string{"4111-1111-1111-1111"}, "card (1 of 1 values) USING digits"},
		"mobile":     {[]string{"+49 170 1234567"}, "phone (its name; 1 of 1 values) USING digits"},
		"seen_from":  {[]string{"10.1.2.3", "fe80::1"}, "ip address (2 of 2 values)"},
		"date_birth": {[]string{"1984-02-29"}, "birth date (its name)"},
		"api_key":    {[]string{"x"}, "secret (its name) USING hash"},
		"state":      {[]string{"new", "old"}, ""},
		"emailed":    {nil, ""}, // a number
		"masked":     {[]string{"a@b.org"}, ""},
	}
	store := memoryStore{times: 1, batch: result.Batch{Len: 4}}
	table := Table{Relation: "public.t", Columns: []Column{{Name: "masked", Type: "text", Using: "default"}}}
	for name, c := range columns {
		if name != "masked" {
			table.Open = append(table.Open, name)
		}
		store.fields = append(store.fields, result.Field{Name: name})
		column := result.Column{Nulls: make([]bool, 4), Bytes: make([][]byte, 4)}
		for i := range 4 {
			if column.Nulls[i] = i >= len(c.values); !column.Nulls[i] {
				column.Bytes[i] = []byte(c.values[i])
			}
		}
		if c.values == nil {
			column = result.Column{Kind: result.Int, Ints: make([]int64, 4)}
		}
		store.batch.Columns = append(store.batch.Columns, column)
	}

	found, err := Plan{Tables: []Table{table}}.Suggest(t.Context(), store,
		[]change.Relation{{OID: 1, Schema: "public", Name: "t"}})
	if err != nil {
		t.Fatal(err)
	}

	got := map[string]string{}
	for _, s := range found {
		_, using, _ := strings.Cut(s.Rule, " USING")
		got[s.Column] = strings.TrimSuffix(fmt.Sprintf("%s (%s) USING%s", s.Looks, s.Evidence, using), " USING")
	}
	for name, c := range columns {
		if got[name] != c.want {
			t.Errorf("%s: %q, want %q", name, got[name], c.want)
		}
	}
}

// TestSuggestReadsSeveralBatches checks that small batches and partitions add up to the first 1,000 rows.
func TestRandomTokensAreNotTakenForIBANs(t *testing.T) {
	t.Parallel()
	tokens, notes := columnSample{text: true}, columnSample{text: true}
	for i := range 5000 {
		tokens.values = append(tokens.values, fmt.Appendf(nil, "%.16x", sha256.Sum256(fmt.Append(nil, i))))
		notes.values = append(notes.values, fmt.Appendf(nil, "the order number %d", i))
	}
	if tokens.count(func(v []byte) bool { return formOf(v) == iban }) == 0 {
		t.Fatal("no token has the check digits of an IBAN, want some")
	}
	if got, isFound := detect("digest", "text", tokens); isFound {
		t.Errorf("random tokens: got %+v, want no suggestion", got)
	}

	notes.values[0] = []byte("DE89370400440532013000")
	if got, _ := detect("note", "text", notes); got.Looks != "iban" {
		t.Errorf("one IBAN among notes: got %+v, want iban", got)
	}
}

func TestSuggestReadsSeveralBatches(t *testing.T) {
	t.Parallel()
	plan := Plan{Tables: []Table{{Relation: "public.t", Open: []string{"contact"}, Partitions: []string{"public.a", "public.b"}}}}
	relations := []change.Relation{{OID: 1, Schema: "public", Name: "a"}, {OID: 2, Schema: "public", Name: "b"}}
	for batches, want := range map[int]string{3: "6 of 6 values", 700: "1000 of 1000 values"} {
		store := memoryStore{times: batches, fields: []result.Field{{Name: "contact"}},
			batch: result.Batch{Len: 1, Columns: []result.Column{{Bytes: [][]byte{[]byte("a@b.org")}}}}}
		found, err := plan.Suggest(t.Context(), store, relations)
		if err != nil || len(found) != 1 || found[0].Evidence != want {
			t.Errorf("%d batches in each partition: %+v, %v; want %s", batches, found, err, want)
		}
	}
}
