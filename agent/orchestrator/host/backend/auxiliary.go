package backend

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/kubernetes"
)

// auxiliaryMark is in the names of auxiliary servers only, followed by Auxiliary.runID.
const auxiliaryMark = "~"

// Auxiliary names the temporary servers beside instances, which have no records, and recognizes the abandoned ones.
type Auxiliary struct {
	runID     string // differs after each start of the agent
	count     atomic.Int64
	abandoned sync.Map // names of the servers that could not be removed
}

// NewAuxiliary treats all existing auxiliary servers as abandoned.
func NewAuxiliary() *Auxiliary { return &Auxiliary{runID: strings.ToLower(rand.Text()[:5])} }

// IsAuxiliary reports whether a server's name comes from NewID.
func IsAuxiliary(id string) bool { return strings.Contains(id, auxiliaryMark) }

// NewID returns a name for a server on the host of an instance.
func (a *Auxiliary) NewID(hostName, kind string) string {
	return fmt.Sprint(hostName, ".", kind, a.count.Add(1), auxiliaryMark, a.runID)
}

// Remove removes a server, even if ctx has ended. After a failure, the server is removed when its host is next opened.
func (a *Auxiliary) Remove(ctx context.Context, server *host.Server) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	err := server.Remove(ctx)
	if err == nil || errors.Is(err, kubernetes.ErrSQLOnly) {
		return nil
	}
	a.abandoned.Store(server.ID, true)
	return err
}

// removeAbandoned removes the auxiliary servers that a restart of the agent or of a pod has left in that pod.
func (a *Auxiliary) removeAbandoned(ctx context.Context, pod host.Host) error {
	names, err := pod.Servers(ctx)
	for _, name := range names {
		_, runID, isAuxiliary := strings.Cut(name, auxiliaryMark)
		_, released := a.abandoned.Load(strings.TrimSuffix(name, ".upgrade"))
		if isAuxiliary && (released || !strings.HasPrefix(runID, a.runID)) {
			err = errors.Join(err, pod.Control(name).Remove(ctx))
		}
	}
	return err
}
