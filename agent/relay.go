package agent

import (
	"context"
	"net"
)

// relayToOwner implements pgwire.Relay. An observer serves a client itself if it has the instance that the client asks
// for, or if the owner is unavailable, so that members can still make decisions.
func (a *Agent) relayToOwner(ctx context.Context, database string, header []byte) net.Conn {
	if !a.group.Observer() || a.instances.Registry.Exists(database) || a.successors.Exists(database) ||
		a.engine.IsTemporary(database) {
		return nil
	}
	owner, err := a.group.Owner()
	if err != nil || !owner.Reporting {
		return nil
	}

	stream, err := a.cluster.OpenStream(ctx, owner.ID, header)
	if err != nil {
		a.log.Warn("could not relay a session to the owner; serving it here", "owner", owner.ID, "error", err)
		return nil
	}
	return stream
}

// serveRelayed accepts sessions from the observers of this agent's group.
func (a *Agent) serveRelayed(from string, header []byte, stream net.Conn) {
	if a.opened.Load() && !a.group.Observer() && a.group.Includes(from) {
		a.wire.ServeRelayed(from, header, stream)
	}
}
