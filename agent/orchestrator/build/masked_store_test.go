package build

import (
	"context"
	"fmt"
	"io"
	"testing"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/build/seed"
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

func TestSampleLooksUpTheOriginalsOfMaskedKeys(t *testing.T) {
	t.Parallel()
	schema := masking.Schema{Encoding: "UTF8", Relations: []catalog.Table{{Schema: "public", Name: "people",
		Columns: []catalog.Column{{Name: "email", BaseSchema: "pg_catalog", BaseName: "text"},
			{Name: "id", BaseSchema: "pg_catalog", BaseName: "int4"}}}}}
	for _, c := range []struct{ method, keys string }{{"", "[[ann@example.org 7]]"}, {" USING hash", ""}} {
		rule, err := masking.ParseRule("MASK COLUMN people.email" + c.method)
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
		source := &sampled{}
		sampler := maskStore(m, source, []change.Relation{{OID: 1, Schema: "public", Name: "people"}}).(seed.Sampler)
		masked := m.Mask("public.people", "email", "ann@example.org")
		keys := func(yield func([][]string, error) bool) { yield([][]string{{masked, "7"}}, nil) }
		_, err = sampler.Subset(t.Context(), 1, 0, history.Subset{Columns: []string{"email", "id"}, Keys: keys})
		if source.keys != c.keys || c.keys == "" && sqlerr.Code(err) != sqlerr.FeatureNotSupported {
			t.Errorf("a key masked%s: the source is asked for %q: %v, want %q", c.method, source.keys, err, c.keys)
		}
	}
}
