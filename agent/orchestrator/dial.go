package orchestrator

import (
	"cmp"
	"context"
	"errors"
	"net"

	"foreshadow/agent/orchestrator/build/planonly"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Dial connects to an instance as a role and forwards the startup parameters that a client may set. It returns 57P03 if
// the instance is not ready, 55000 if its build failed, and 53300 at the connection limit.
func (o *Orchestrator) Dial(ctx context.Context, name, role string, params map[string]string) (*session.Proxy, error) {
	i, release, err := o.acquireSlot(name)
	if err != nil {
		return nil, err
	}

	var client *inside.Client
	database := i.record.Config.Name
	server, err := o.ensureRunning(ctx, i)
	switch {
	case sqlerr.Code(err) == sqlerr.CannotConnectNow: // it has the reason
	case err != nil:
		err = sqlerr.New(sqlerr.CannotConnectNow, "predictive instance %q is not running", database).
			WithDetail("%s", err.Error())
	case server == nil:
		err = errUnknownInstance(database)
	default:
		client, err = server.Dial(ctx, database, role, params)
		if role == inside.Approver && sqlerr.Code(err) == sqlerr.InvalidAuthorization {
			if server.AddApprover(ctx, database, i.record.Config.approvers()) == nil {
				client, err = server.Dial(ctx, database, role, params)
			}
		}
	}
	if err != nil {
		release()
		if o.recordOf(i).State == superseded {
			return o.Dial(ctx, name, role, params)
		}
		return nil, err
	}

	if i.record.Config.planOnly() {
		client.Start = append(inside.Notice(planonly.Notice), client.Start...)
	}
	if notice := clockNotice(ctx, &i.record.Config, server); notice != "" {
		client.Start = append(inside.Notice(notice), client.Start...)
	}
	return &session.Proxy{Conn: &countedConn{client.Conn, release}, Start: client.Start, Cancel: client.Cancel}, nil
}

type countedConn struct {
	net.Conn
	release func()
}

// Close may be called repeatedly.
func (c *countedConn) Close() error {
	c.release()
	err := c.Conn.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Use leases a ready instance for the agent's internal use. The lease counts as a connection.
func (o *Orchestrator) Use(ctx context.Context, name string) (*host.Lease, error) {
	i, release, err := o.acquireSlot(name)
	if err != nil {
		return nil, err
	}
	running, err := o.ensureRunning(ctx, i)
	if running == nil {
		release()
		if o.recordOf(i).State == superseded {
			return o.Use(ctx, name)
		}
		if err != nil {
			return nil, err
		}
		return nil, errUnknownInstance(name)
	}
	l := lease(&i.record.Config, running)
	l.Release = release
	return l, nil
}

// lease returns a Lease for a running server. The caller sets Release.
func lease(c *InstanceConfig, running *host.Server) *host.Lease {
	return &host.Lease{Server: running, Details: host.Details{Name: c.Name, Source: c.Source, Horizon: c.Horizon,
		Load: cmp.Or(c.Load, 1), Empty: c.planOnly(), Sample: c.DataSeed.Fidelity == fidelitySample,
		Memory: c.InstanceSize.Memory, Backdated: c.backdating()}}
}

func (c *InstanceConfig) approvers() inside.Approvers {
	return inside.Approvers{Read: c.NetworkConfiguration.ApproversRead, Own: c.NetworkConfiguration.ApproversOwn}
}
