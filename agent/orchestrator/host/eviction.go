package host

import (
	"context"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// evictionDelay is how long a kubelet may take to report that it has stopped a pod.
const evictionDelay = 5 * time.Second

// evictable is a host whose pod Kubernetes can remove.
type evictable interface {
	Evicted(ctx context.Context) bool
}

// ErrEvicted is the result of a build whose pod was evicted.
var ErrEvicted = sqlerr.New(sqlerr.ObjectNotInState, "the instance's pod was evicted during the build").
	WithHint("See the events of its namespace, and the setting instances.priority-class.")

// Evicted reports whether the server's pod has been evicted.
func (s *Server) Evicted(ctx context.Context) bool {
	pod, inPod := s.Host.(evictable)
	return inPod && pod.Evicted(ctx)
}

// AwaitEviction reports whether an eviction explains a failure that has just happened.
func (s *Server) AwaitEviction(ctx context.Context) bool {
	pod, inPod := s.Host.(evictable)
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
