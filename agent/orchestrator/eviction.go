package orchestrator

import (
	"context"
	"fmt"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

const (
	buildAttempts = 3
	// evictionDelay is how long a kubelet may take to report that it has stopped a pod.
	evictionDelay = 5 * time.Second
)

// evictable is a host whose pod Kubernetes can remove.
type evictable interface {
	Evicted(ctx context.Context) bool
}

var errEvicted = sqlerr.New(sqlerr.ObjectNotInState, "the instance's pod was evicted during the build").
	WithHint("See the events of its namespace, and the setting instances.priority-class.")

// buildWithRetries repeats a build whose pod was evicted. Each attempt starts with an empty volume, because a build
// does not flush its files.
func (o *Orchestrator) buildWithRetries(ctx context.Context, i *instance, op *operation) error {
	for attempt := 1; ; attempt++ {
		err := o.build(ctx, i, op)
		if err == nil || !i.wasEvicted(ctx) {
			return err
		}
		if attempt == buildAttempts {
			return errEvicted
		}

		i.setServer(nil)
		r := o.change(i, func(r *record) {
			r.Message = fmt.Sprintf("the pod was evicted; attempt %d of %d", attempt+1, buildAttempts)
		})
		o.opts.Log.Warn("the pod of an instance was evicted; its build starts again", "instance", r.Config.Name)
	}
}

// wasEvicted reports whether an eviction explains a failed build.
func (i *instance) wasEvicted(ctx context.Context) bool {
	server := i.currentServer()
	if server == nil {
		return false
	}
	pod, inPod := server.Host.(evictable)
	if !inPod {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, evictionDelay)
	defer cancel()
	for range pace.Every(ctx, time.Second) {
		if pod.Evicted(ctx) {
			return true
		}
	}
	return false
}
