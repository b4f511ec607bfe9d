package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// AbortInterruptedUpdates audits the end of this agent's updates that have only a beginning in the audit log, as after
// a crash. It retries until it succeeds or ctx ends. No update may be running.
func (n *Node) AbortInterruptedUpdates(ctx context.Context) {
	for range pace.Every(ctx, time.Second) {
		err := n.abortOpenUpdates(ctx)
		if err == nil {
			return
		}
		n.opts.Log.Debug("could not audit the end of interrupted updates", "error", err) // usual while there is no leader
	}
}

func (n *Node) abortOpenUpdates(ctx context.Context) error {
	if err := n.link.barrier(ctx); err != nil {
		return err
	}

	methods := map[string]string{} // by instance
	for _, entry := range n.Local.Audit() {
		instance, method, isOwn := strings.Cut(entry.Detail, "@"+n.id+": ")
		switch {
		case !isOwn:
		case entry.Action == state.BeginUpdate:
			methods[instance] = method
		case entry.Action == state.CommitUpdate, entry.Action == state.AbortUpdate:
			delete(methods, instance)
		}
	}

	for _, instance := range slices.Sorted(maps.Keys(methods)) {
		err := n.RecordUpdate(ctx, state.AbortUpdate, instance, methods[instance])
		if err != nil && sqlerr.Code(err) != sqlerr.UndefinedObject { // the drop of an instance ends its update
			return err
		}
	}
	return nil
}
