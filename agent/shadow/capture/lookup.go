package capture

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// maxCommitWait limits the wait for a commit that was streamed, but that other sessions do not see yet. This lasts until
// a synchronous standby has confirmed it.
const maxCommitWait = time.Second

// tableLookup reads the catalog for the relation messages of one stream.
type tableLookup struct {
	source  *Source
	xid     uint32 // of the last message
	visible bool   // the catalog shows that transaction
}

// read returns a table's current definition, or nil. isLater is false if it may be older than the transaction xid.
func (l *tableLookup) read(ctx context.Context, oid, xid uint32) (t *Table, isLater bool, err error) {
	err = l.source.sessions.with(ctx, func(c *pgx.Conn) error {
		if xid != l.xid || !l.visible {
			if l.visible, err = l.awaitCommit(ctx, c, xid); err != nil {
				return err
			}
			l.xid = xid
		}
		t, err = l.source.readTable(ctx, c, oid)
		return err
	})
	return t, l.visible, err
}

func (l *tableLookup) awaitCommit(ctx context.Context, c *pgx.Conn, xid uint32) (visible bool, err error) {
	for delay := time.Millisecond; delay < maxCommitWait; delay *= 2 {
		b, err := l.source.positions.bounds(ctx, c, nil)
		if err != nil {
			return false, err
		}
		if int32(xid-b.Xmax) < 0 && !slices.Contains(b.Xip, xid) {
			return true, nil
		}
		if xid == l.xid { // each transaction is awaited only once
			break
		}

		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
	return false, nil
}
