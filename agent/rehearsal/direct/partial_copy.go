package direct

import (
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/local"
	"foreshadow/agent/rehearsal"
)

const otherDatabasesSQL = `SELECT 'base/' || oid FROM pg_database WHERE datname NOT IN (current_database(), 'postgres', 'template1')`

// CopyWithout implements rehearsal.PartialCopier.
func (c *Copies) CopyWithout(ctx context.Context, original *host.Lease, omitted []string) (*host.Lease, error) {
	others, err := rehearsal.OwnerRows[struct{ Path string }](ctx, original, otherDatabasesSQL)
	if err != nil {
		return nil, err
	}
	for _, database := range others {
		omitted = append(omitted, database.Path)
	}

	server := original.Sibling(fmt.Sprint("partial", c.partialCount.Add(1)))
	if err := server.Host.(*local.Host).CopyWithout(ctx, original.ID, server.ID, omitted); err != nil {
		return nil, errors.Join(err, server.Remove(context.WithoutCancel(ctx)))
	}
	copied := &host.Lease{Server: server, Details: original.Details}
	copied.Release = func() { c.remove(ctx, server) }
	return copied, nil
}
