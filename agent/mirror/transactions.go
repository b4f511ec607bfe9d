package mirror

import (
	"context"
	"strconv"
)

// Clients such as DataGrip record a transaction ID when they read the catalog, and later ask for newer objects. A new
// generation must therefore restore its objects with higher transaction IDs than the previous generation has assigned.

// xidsPerPage is the number of transactions per pg_xact page. The server only creates a page for its first ID.
const xidsPerPage = 32768

// xidMargin is a margin for transactions that clients begin before the new generation takes over.
const xidMargin = 1000

// maxStartXID is the highest starting transaction ID. Soon above it, autovacuum would freeze every new catalog.
const maxStartXID = 150_000_000

// nextXID returns a transaction ID that the server has not assigned and will not assign soon.
func (s privateServer) nextXID(ctx context.Context) (int, error) {
	rows, err := s.query(ctx, "template1", "SELECT pg_catalog.txid_snapshot_xmax(pg_catalog.txid_current_snapshot())")
	if err != nil {
		return 0, err
	}
	next, err := strconv.Atoi(rows[0])
	return next + xidMargin, err
}

// continueXIDs makes the transaction IDs of a new, stopped server continue after those of old.
func (g *generation) continueXIDs(ctx context.Context, o Options, old *generation) error {
	next, err := old.server.nextXID(ctx)
	if err != nil || next > maxStartXID {
		o.Log.Debug("clients may have to read the whole catalog again", "transaction", next, "error", err)
		return nil
	}
	return reserve(ctx, g.server.Server, "-x", (next/xidsPerPage+1)*xidsPerPage)
}

// maxConsumedXIDs limits how many transaction IDs an update consumes. This many take about two seconds.
const maxConsumedXIDs = 200_000
