package backend

import (
	"testing"

	"foreshadow/agent/orchestrator/plan"
	"foreshadow/sql/sqlerr"
)

func TestLocalInstancesShareTheContainersMemory(t *testing.T) {
	t.Parallel()
	sized := func(backend string, gigabytes int64) plan.InstanceConfig {
		return plan.InstanceConfig{Backend: backend, InstanceSize: plan.InstanceSize{Memory: gigabytes << 30}}
	}
	existing := []plan.InstanceConfig{sized(plan.BackendLocal, 1), sized(plan.BackendKubernetes, 8)}
	backends := Set{Kubernetes: &Kubernetes{},
		Local: &Local{TotalMemory: 3 << 30, Instances: func() []plan.InstanceConfig { return existing }}}

	for _, c := range []struct {
		backend   string
		gigabytes int64
		want      string
	}{{plan.BackendLocal, 2, ""}, {plan.BackendLocal, 3, sqlerr.OutOfMemory}, {plan.BackendKubernetes, 16, ""}} {
		wanted := sized(c.backend, c.gigabytes)
		wanted.Name = "new"
		if err := backends.Named(c.backend).CheckMemory(wanted); sqlerr.Code(err) != c.want {
			t.Errorf("%d GB on %s: error = %v, want SQLSTATE %q", c.gigabytes, c.backend, err, c.want)
		}
	}

	rebuilt := sized(plan.BackendLocal, 1)
	rebuilt.Copies = 3
	rebuilt.Generation = 1
	existing[0].Copies = 3
	if err := backends.Local.CheckMemory(rebuilt); err != nil {
		t.Errorf("rebuild of an instance with copies: error = %v, want none", err)
	}
}

func TestDefaultMemoryLeavesRoomForRebuildAndOtherInstances(t *testing.T) {
	t.Parallel()
	var existing []plan.InstanceConfig
	l := Local{TotalMemory: 2 << 30, Instances: func() []plan.InstanceConfig { return existing }}
	for _, c := range []plan.InstanceConfig{{Name: "weekly", Copies: 3}, {Name: "second"}, {Name: "third"}} {
		c.InstanceSize = plan.InstanceSize{CPU: 1, Memory: 1 << 30, Settings: map[string]string{}}
		c.NetworkConfiguration.MaxConnections = 20
		if err := l.Place(t.Context(), &c, plan.Adjustable{Memory: true}); err != nil {
			t.Fatal(err)
		}
		existing = append(existing, c)

		c.Generation++
		if err := l.CheckMemory(c); err != nil {
			t.Errorf("rebuild of %s: error = %v, want none", c.Name, err)
		}
	}
}

func TestCPURequestFollowsTheData(t *testing.T) {
	t.Parallel()
	k := Kubernetes{CPU: 16}
	for bytes, want := range map[int64][2]int{70 << 20: {250, 4}, 7 << 30: {2000, 8}, 1 << 40: {8000, 16}} {
		if request, limit := k.podCPU(bytes); [2]int{request, limit} != want {
			t.Errorf("podCPU(%d) = %d, %d, want %v", bytes, request, limit, want)
		}
	}
}
