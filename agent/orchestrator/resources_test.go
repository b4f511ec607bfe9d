package orchestrator

import (
	"testing"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
)

func TestLocalInstancesShareTheContainersMemory(t *testing.T) {
	t.Parallel()
	plan := func(backend string, gigabytes int64) InstanceConfig {
		return InstanceConfig{Backend: backend, InstanceSize: InstanceSize{Memory: gigabytes << 30}}
	}
	o := &planner{opts: &Options{LocalMemory: 3 << 30}, registry: &registry{}}
	o.registry.instances = map[string]*instance{
		"running": {record: record{State: Ready, Config: plan(onHost, 1)}},
		"failed":  {record: record{State: Failed, Config: plan(onHost, 1)}},
		"pod":     {record: record{State: Ready, Config: plan(onKubernetes, 8)}},
	}

	for _, c := range []struct {
		backend   string
		gigabytes int64
		want      string
	}{{onHost, 2, ""}, {onHost, 3, sqlerr.OutOfMemory}, {onKubernetes, 16, ""}} {
		wanted := plan(c.backend, c.gigabytes)
		wanted.Name = "new"
		if err := o.checkMemory(wanted); sqlerr.Code(err) != c.want {
			t.Errorf("%d GB on %s: error = %v, want SQLSTATE %q", c.gigabytes, c.backend, err, c.want)
		}
	}

	rebuilt := plan(onHost, 1)
	rebuilt.Copies, rebuilt.Generation, o.registry.instances["running"].record.Config.Copies = 3, 1, 3
	if err := o.checkMemory(rebuilt); err != nil {
		t.Errorf("rebuild of an instance with copies: error = %v, want none", err)
	}
}

func TestDefaultMemoryLeavesRoomForRebuildAndOtherInstances(t *testing.T) {
	t.Parallel()
	p := planner{opts: &Options{LocalMemory: 2 << 30}, registry: &registry{instances: map[string]*instance{}}}
	for _, c := range []InstanceConfig{{Name: "weekly", Copies: 3}, {Name: "second"}, {Name: "third"}} {
		c.InstanceSize = InstanceSize{CPU: 1, Memory: 1 << 30, Settings: map[string]string{}}
		c.NetworkConfiguration.MaxConnections = 20
		p.reduceDefaultMemory(&c)
		p.registry.instances[c.Name] = &instance{record: record{State: Ready, Config: c}}

		c.Generation++
		if err := p.checkMemory(c); err != nil {
			t.Errorf("rebuild of %s: error = %v, want none", c.Name, err)
		}
	}
}

func TestLargeInstanceGetsBaselineOnlyWithReflinks(t *testing.T) {
	t.Parallel()
	r := record{SizeBytes: 1 << 30, MaxSize: 10 << 30}
	for _, reflinks := range []bool{false, true} {
		if got := r.getsBaseline(host.Disk{Free: 1 << 40, Total: 1 << 40, Reflinks: reflinks}); got != reflinks {
			t.Errorf("getsBaseline = %v, want %v", got, reflinks)
		}
	}
}

func TestLockTableNeverShrinks(t *testing.T) {
	t.Parallel()
	c := InstanceConfig{InstanceSize: InstanceSize{Settings: settings(1, 1<<30, 100)}}
	c.resize(1, 1<<30, 5)
	c.resize(2, 1<<30, 5)
	if got := c.InstanceSize.Settings["max_connections"]; got != "110" {
		t.Errorf("max_connections = %s, want 110", got)
	}
}

func TestCPURequestFollowsTheData(t *testing.T) {
	t.Parallel()
	o := Options{CPU: 16}
	for bytes, want := range map[int64][2]int{70 << 20: {250, 4}, 7 << 30: {2000, 8}, 1 << 40: {8000, 16}} {
		if request, limit := o.podCPU(bytes); [2]int{request, limit} != want {
			t.Errorf("podCPU(%d) = %d, %d, want %v", bytes, request, limit, want)
		}
	}
}
