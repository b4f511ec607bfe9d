package kubernetes

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/sql/sqlerr"
)

type pod struct {
	Metadata struct {
		Annotations            map[string]string
		UID, DeletionTimestamp string
	}
	Status struct {
		PodIP, Phase      string
		Conditions        []condition
		ContainerStatuses []struct{ State, LastState containerState }
	}
}

type condition struct{ Type, Status, Reason, Message string }

type containerState struct {
	Waiting, Terminated *struct{ Reason, Message string }
}

// runs reports whether the pod is ready and has the settings identified by start. An empty start matches any.
func (p *pod) runs(start string) bool {
	if p.Metadata.DeletionTimestamp != "" || start != "" && p.Metadata.Annotations[startAnnotation] != start {
		return false
	}
	return p.hasCondition("Ready")
}

func (p *pod) hasCondition(name string) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c condition) bool { return c.Type == name && c.Status == "True" })
}

// terminating reports whether the pod was deleted, preempted or evicted.
func (p *pod) terminating() bool {
	return p.Metadata.DeletionTimestamp != "" || p.Status.Phase == "Failed" || p.hasCondition("DisruptionTarget")
}

// Evicted reports whether the pod in which the build began is terminating or gone.
func (s *Server) Evicted(ctx context.Context) bool {
	if s.buildPod == "" {
		return false
	}

	var p pod
	if err := s.cluster.opts.Client.Get(ctx, s.cluster.pods(), s.pod, &p); err != nil {
		return api.Is(err, "NotFound")
	}
	return p.Metadata.UID != s.buildPod || p.terminating()
}

// dialTimeout ends a connection attempt to a pod on a lost node.
const dialTimeout = 10 * time.Second

func (s *Server) errNotRunning(reason string) error {
	return sqlerr.New(sqlerr.CannotConnectNow, "pod %q is not running: %s", s.pod, reason).
		WithHint("For details, run kubectl describe pod -n %s %s.", s.cluster.opts.Namespace, s.pod)
}

// waitReason returns the reason, as Kubernetes reports it, why the pod is not ready.
func (p *pod) waitReason() string {
	if p.terminating() {
		return "the pod is terminating"
	}
	for _, c := range p.Status.ContainerStatuses {
		if w := c.State.Waiting; w != nil && w.Reason != "" && w.Reason != "ContainerCreating" {
			if t := c.LastState.Terminated; t != nil {
				return w.Reason + ": PostgreSQL ended with " + t.Reason
			}
			return w.Reason + ": " + w.Message
		}
	}
	for _, c := range p.Status.Conditions {
		if c.Type == "PodScheduled" && c.Status == "False" {
			return c.Reason + ": " + c.Message
		}
	}
	return "the pod is starting"
}

// refusalTimeout is how long a rejection of a new pod is tolerated. The quota may still count a terminating pod.
const refusalTimeout = time.Minute

// noPod returns the reason why there is no pod. If giveUp is set and Kubernetes refuses to create the pod, it also
// returns an error.
func (s *Server) noPod(ctx context.Context, giveUp bool) (string, error) {
	if s.operated {
		return s.phase(ctx), nil
	}
	why, _ := s.cluster.opts.Client.LastEvent(ctx, s.kind(), s.name, failedCreate) // the agent may lack permission to read events
	if why != "" && giveUp {
		return why, &api.Error{Code: http.StatusForbidden, Reason: failedCreate, Message: why}
	}
	return cmp.Or(why, "the StatefulSet has no pod yet"), nil
}

// failedCreate is the reason of the event by which a StatefulSet reports that its pod was refused.
const failedCreate = "FailedCreate"

// ready waits until the pod with the settings identified by start accepts connections. An empty start matches any.
func (s *Server) ready(ctx context.Context, start string) error {
	waiting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	trouble, began := "", time.Now()
	c, ofPod := s.cluster, start
	if s.operated { // the operator keeps the pod when settings change
		ofPod = ""
	}

	err := poll(waiting, func() (bool, error) {
		var p pod
		if err := c.opts.Client.Get(waiting, c.pods(), s.pod, &p); err != nil {
			trouble = err.Error()
			if api.Is(err, "NotFound") {
				trouble, err = s.noPod(waiting, start == loadingStart && time.Since(began) > refusalTimeout)
			}
			s.onWait(trouble)
			return false, err
		}
		if !p.runs(ofPod) {
			trouble = p.waitReason()
			s.onWait(trouble)
			return false, nil
		}
		trouble, s.buildPod = "the pod does not accept connections", p.Metadata.UID
		return s.answers(waiting, start), nil
	})

	if api.Is(err, failedCreate) {
		return rejectionError(c.pods(), err)
	}
	if err != nil && waiting.Err() != nil && ctx.Err() == nil {
		return sqlerr.New(sqlerr.CannotConnectNow, "pod %q in namespace %q is not ready after %v", s.pod, c.opts.Namespace, startTimeout).
			WithDetail("%s", trouble).WithHint("For details, run kubectl describe %s %s and inspect its pod.", s.kind().Plural, s.name)
	}
	return err
}
