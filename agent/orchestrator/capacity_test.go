package orchestrator_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/sqlerr"
)

// large is a source whose forecast has ten tables of the given total size.
func large(t *testing.T, bytes float64) *primary {
	p := newPrimary(t, "")
	for i := range 10 {
		table := fmt.Sprint("public.visits_", i)
		p.Exec(t, p.db, "CREATE TABLE "+table+" AS SELECT generate_series(1, 2000) AS id")
		p.growth[table] = 3000
	}
	p.bytes = bytes / 10
	return p
}

func withFreeDisk(bytes int64) func(*orchestrator.Options) {
	return func(o *orchestrator.Options) {
		o.Disk = func() (free, all int64, err error) { return bytes, bytes, nil }
	}
}

// refusalHint returns the hint with which a request is refused.
func refusalHint(t *testing.T, o *orchestrator.Orchestrator, r plan.Request, code string) string {
	t.Helper()
	r.Name = "refused"
	r.Source = "shop"
	r.Horizon = 90 * day
	_, err := o.Planner.Plan(within(t), r)
	if err == nil || sqlerr.Code(err) != code {
		t.Fatalf("Plan(%+v) = %v, want SQLSTATE %s", r, err, code)
	}
	return sqlerr.From(err).Hint
}

// suggestions returns the parameter lists in a hint.
func suggestions(hint string) (lists []map[string]string) {
	for _, list := range regexp.MustCompile(`WITH \((.*?)\)`).FindAllStringSubmatch(hint, -1) {
		params := map[string]string{}
		for param := range strings.SplitSeq(list[1], ", ") {
			name, value, _ := strings.Cut(param, " = ")
			params[name] = value
		}
		lists = append(lists, params)
	}
	return lists
}

func TestSuggestedInstancesAreBuilt(t *testing.T) {
	t.Parallel()
	p := large(t, 500<<30)
	admin, agent, _ := newMemoryCluster(t)
	addCluster := inKubernetes(t, p, admin, agent, kubernetes.Options{})
	o := newOrchestrator(t, p, func(o *orchestrator.Options) {
		addCluster(o)
		withFreeDisk(100 << 30)(o)
		o.Backend = plan.BackendLocal
	})

	hint := refusalHint(t, o, plan.Request{}, sqlerr.DiskFull)
	lists := suggestions(hint)
	if len(lists) != 3 || lists[0]["share"] != "0.05" {
		t.Fatalf("hint = %q, want a share of 0.05, Kubernetes and a plan instance", hint)
	}
	for _, params := range lists {
		build(t, o, "suggested", params)
		if err := o.Drop(within(t), "suggested"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRefusalNamesTheLimitThatThePeakNeeds(t *testing.T) {
	t.Parallel()
	p := large(t, 19<<30)
	limited := newOrchestrator(t, p, func(o *orchestrator.Options) {
		withFreeDisk(1 << 40)(o)
		o.MaxSize = 20 << 30
	})
	hint := refusalHint(t, limited, plan.Request{}, sqlerr.ConfigurationLimit)
	needed := regexp.MustCompile(`instances.max-size to (\w+)`).FindStringSubmatch(hint)
	if needed == nil || strings.Contains(hint, "kubernetes") {
		t.Fatalf("hint = %q, want a value for instances.max-size, and no Kubernetes", hint)
	}

	o := newOrchestrator(t, p, withFreeDisk(1<<40))
	hint = refusalHint(t, o, plan.Request{Params: map[string]string{"max_size": "20GB"}}, sqlerr.ConfigurationLimit)
	if !strings.Contains(hint, "max_size = '"+needed[1]+"'") || strings.Contains(hint, "instances.max-size") {
		t.Errorf("hint = %q, want only max_size = '%s'", hint, needed[1])
	}
	build(t, o, "raised", map[string]string{"max_size": needed[1]})
}

func TestProposalNeedsRoomForItsTestAndItsUpdates(t *testing.T) {
	t.Parallel()
	p := large(t, 50<<30)
	o := newOrchestrator(t, p, withFreeDisk(100<<30))
	if _, err := o.Planner.Plan(within(t), plan.Request{Name: "alone", Source: "shop", Horizon: 90 * day}); err != nil {
		t.Errorf("the build alone: %v, want it accepted", err)
	}
	refusalHint(t, o, plan.Request{Params: map[string]string{"follow": "on"}}, sqlerr.DiskFull)

	if disk, err := o.Planner.Backend(plan.BackendLocal).Disk(); err != nil || disk.Reflinks {
		return // the copy for a test needs no space
	}
	hint := refusalHint(t, o, plan.Request{Apply: &plan.Apply{Script: "SELECT"}}, sqlerr.DiskFull)
	if lists := suggestions(hint); len(lists) != 1 || lists[0]["share"] != "0.5" {
		t.Errorf("hint = %q, want only a share of 0.5", hint)
	}
}

func TestLimitOfEarlierReleaseStillAllowsBuilds(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, "CREATE TABLE visits AS SELECT generate_series(1, 2000) AS id")
	p.growth["public.visits"] = 3000
	p.bytes = 2 << 30
	o := newOrchestrator(t, p, withFreeDisk(1<<40))
	c, err := o.Planner.Plan(within(t), plan.Request{Name: "earlier", Source: "shop", Horizon: 90 * day})
	if err != nil {
		t.Fatal(err)
	}

	c.StorageCapacity.Max = 2 * c.StorageCapacity.Estimate
	if err := o.Planner.CheckResources(c); err != nil {
		t.Errorf("an approved plan with twice its size: %v, want it accepted", err)
	}
	refusalHint(t, o, plan.Request{Params: map[string]string{"max_size": plan.SizeSetting(c.StorageCapacity.Max)}},
		sqlerr.ConfigurationLimit)
}
