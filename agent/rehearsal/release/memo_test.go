package release

import (
	"context"
	"strings"
	"sync"
	"testing"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/hosttest"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal"
)

// registeredInstance gives its copies a cache and differences, as the orchestrator does.
type registeredInstance struct {
	*hosttest.Instance
	cache       sync.Map
	differences difference.Record
}

func (i *registeredInstance) Copy(ctx context.Context, name string) (*host.Lease, error) {
	lease, err := i.Instance.Copy(ctx, name)
	if err != nil {
		return nil, err
	}
	lease.Cache = &i.cache
	lease.Compare = func(context.Context) (difference.Record, error) { return i.differences, nil }
	return lease, nil
}

func TestLaterTestsReuseMeasurementsUntilTheInstanceChanges(t *testing.T) {
	t.Parallel()
	instance := &registeredInstance{Instance: newTestInstance(t),
		differences: difference.Record{{Kind: difference.Excluded, Table: "public.customers"}}}
	r, err := rehearsal.New(rehearsal.Options{Dir: pgtest.Dir(t), Instances: instance,
		Source: func(string) (rehearsal.Source, error) {
			return rehearsal.Source{SystemID: "1", Predictor: noLoad{}}, nil
		}})
	if err != nil {
		t.Fatal(err)
	}

	check := func(script, verdict string, wantReuse bool) {
		t.Helper()
		p, err := Run(t.Context(), r, Request{Instance: "next", Script: script, Params: map[string]string{"duration": "10ms",
			"max_block": "1 min", "only_statements": "on", "statements": "60/s: SELECT total FROM orders WHERE id = $1"}})
		if err != nil {
			t.Fatal(err)
		}
		reused := strings.Contains(p.Details().String(), "earlier test")
		if p.Verdict != verdict || reused != wantReuse {
			t.Errorf("%s: got %s (%s), reuse %t; want %s, reuse %t", script, p.Verdict, p.Reason, reused, verdict, wantReuse)
		}
	}

	check("ALTER TABLE customers ADD x int NOT NULL DEFAULT 0, ALTER id TYPE int USING id::int", rehearsal.Pass, false)
	check("ALTER TABLE orders DROP CONSTRAINT orders_pkey", rehearsal.Fail, true)
	instance.Run("next", "DELETE FROM public.orders WHERE id > 10")
	check("ALTER TABLE customers ADD x int NOT NULL", rehearsal.Unknown, false)
	check("UPDATE orders SET id = -id", rehearsal.Unknown, true) // only new keys can show that it finds no rows
}
