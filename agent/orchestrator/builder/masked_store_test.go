package builder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// sampled notes which keys it is asked for.
type sampled struct {
	plan.Store
	keys string
}

func (s *sampled) Subset(_ context.Context, _ uint32, _ history.LSN, p history.Subset) (result.Rows, error) {
	for keys, err := range p.Keys {
		if err != nil {
			return nil, err
		}
		s.keys += fmt.Sprint(keys)
	}
	return nil, io.EOF
}

func maskEmail(t *testing.T, method string) *masking.Masker {
	t.Helper()
	schema := masking.Schema{Encoding: "UTF8", Relations: []catalog.Table{{Schema: "public", Name: "people",
		Columns: []catalog.Column{{Name: "email", BaseSchema: "pg_catalog", BaseName: "text"},
			{Name: "id", BaseSchema: "pg_catalog", BaseName: "int4"}}}}}
	rule, err := masking.ParseRule("MASK COLUMN people.email" + method)
	if err != nil {
		t.Fatal(err)
	}
	masks, err := masking.Make(schema, []masking.Rule{rule}, masking.Options{})
	if err != nil {
		t.Fatal(err)
	}
	m, err := masking.New(masks, masking.NewKey())
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestSampleLooksUpTheOriginalsOfMaskedKeys(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ method, keys string }{{"", "[[ann@example.org 7]]"}, {" USING hash", ""}} {
		m := maskEmail(t, c.method)
		source := &sampled{}
		sampler := maskStore(m, source, []change.Relation{{OID: 1, Schema: "public", Name: "people"}}).(seed.Sampler)
		masked := m.Mask("public.people", "email", "ann@example.org")
		keys := func(yield func([][]string, error) bool) { yield([][]string{{masked, "7"}}, nil) }
		_, err := sampler.Subset(t.Context(), 1, 0, history.Subset{Columns: []string{"email", "id"}, Keys: keys})
		if source.keys != c.keys || c.keys == "" && sqlerr.Code(err) != sqlerr.FeatureNotSupported {
			t.Errorf("a key masked%s: the source is asked for %q: %v, want %q", c.method, source.keys, err, c.keys)
		}
	}
}

type sorting struct {
	plan.Store
	columns []string
}

func (s *sorting) Sorted(_ context.Context, _ uint32, _ history.LSN, columns []string) (result.Rows, error) {
	s.columns = columns
	return nil, io.EOF
}

func (s *sorting) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	return s.Sorted(ctx, oid, asOf, nil)
}

func TestRowsAreNotSortedByOriginalsOfMaskedValues(t *testing.T) {
	t.Parallel()
	m := maskEmail(t, "")
	for order, want := range map[string]string{"id": "[id]", "id email": "[id]", "email id": "[]"} {
		source := &sorting{}
		sorter := maskStore(m, source, []change.Relation{{OID: 1, Schema: "public", Name: "people"}}).(seed.Sorter)
		_, err := sorter.Sorted(t.Context(), 1, 0, strings.Fields(order))
		if got := fmt.Sprint(source.columns); got != want || !errors.Is(err, io.EOF) {
			t.Errorf("order %s: the source sorts by %s (%v), want %s", order, got, err, want)
		}
	}
}
