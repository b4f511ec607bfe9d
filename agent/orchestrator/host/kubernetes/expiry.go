package kubernetes

import (
	"context"
	"errors"
	"math"
	"time"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
)

// A timer is a Job without pods that owns all other objects of an instance. Kubernetes deletes it at its deadline, so the
// instance expires even if the agent is gone.

const (
	// expiryGrace lets a running agent drop the instance first.
	expiryGrace = 2 * time.Minute
	// minBuildDeadline keeps a short ttl from ending a build.
	minBuildDeadline = 24 * time.Hour
)

func (c *Cluster) jobs() api.Resource { return c.resource("batch/v1", "jobs") }

// lacksTimer reports whether an error means that there is no timer. The agent's role need not include Jobs.
func lacksTimer(err error) bool { return api.Is(err, "NotFound") || api.Is(err, "Forbidden") }

// createTimer creates the timer and makes it the owner of the objects that follow.
func (c *Cluster) createTimer(ctx context.Context, o *objects, ttl time.Duration) error {
	o.DeadlineSeconds = int64((max(ttl, minBuildDeadline) + expiryGrace).Seconds())
	refused := c.apply(ctx, c.jobs(), o)

	var job struct{ Metadata struct{ UID string } }
	err := c.opts.Client.Get(ctx, c.jobs(), o.Name, &job)
	if lacksTimer(err) {
		c.opts.Log.Warn("could not create a Job; the instance will not expire without the agent", "instance", o.Instance,
			"error", errors.Join(refused, err))
		return nil
	}
	o.Owners = []ownerReference{{APIVersion: "batch/v1", Kind: "Job", Name: o.Name, UID: job.Metadata.UID}}
	return err
}

// ExpireAfter makes Kubernetes delete an instance shortly after the remaining time, if it has a timer.
func (c *Cluster) ExpireAfter(ctx context.Context, instance string, remaining time.Duration) error {
	var job struct {
		Metadata struct{ CreationTimestamp time.Time }
		Spec     struct{ ActiveDeadlineSeconds float64 }
	}
	name := c.object(instance)
	if err := c.opts.Client.Get(ctx, c.jobs(), name, &job); lacksTimer(err) {
		return nil
	} else if err != nil {
		return err
	}

	deadline := time.Since(job.Metadata.CreationTimestamp).Seconds() + remaining.Seconds() + expiryGrace.Seconds()
	if math.Abs(deadline-job.Spec.ActiveDeadlineSeconds) < expiryGrace.Seconds()/4 {
		return nil
	}
	return c.opts.Client.Patch(ctx, c.jobs(), name,
		api.Object{"spec": api.Object{"activeDeadlineSeconds": max(1, int64(deadline))}})
}
