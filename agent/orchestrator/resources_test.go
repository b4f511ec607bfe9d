package orchestrator

import (
	"testing"

	"foreshadow/sql/sqlerr"
)

func TestLocalInstancesShareTheContainersMemory(t *testing.T) {
	t.Parallel()
	plan := func(backend string, gigabytes int64) InstanceConfig {
		return InstanceConfig{Backend: backend, InstanceSize: InstanceSize{Memory: gigabytes << 30}}
	}
	o := &Orchestrator{opts: Options{LocalMemory: 3 << 30}}
	o.instances = map[string]*instance{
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
