package release

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"foreshadow/agent/database/cache"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/sql/quote"
)

// access describes which values a test may read, and therefore reuse from an earlier test.
type access struct {
	onCopy    cache.Rights      // of the tester's role
	onPrimary cache.Rights      // of the login, which apply to the captured rows
	hidden    difference.Record // see host.Details.Hidden
	err       error             // why the access to the captured rows is unknown, so that no states may be read
}

// readAccess returns the test's current access. nextXID is that of the unchanged copy.
func readAccess(ctx context.Context, t *measurement, nextXID string) (a access, err error) {
	conn, err := t.candidate.ConnectForLoad(ctx, load.Unprivileged(t.Tester.Role), t.candidate.Name)
	if err != nil {
		return a, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if a.onCopy, err = catalog.Values[string](ctx, conn, readableQuery(nextXID)); err != nil {
		return a, fmt.Errorf("read the tester's privileges: %w", err)
	}

	a.onPrimary, a.err = readLoginRights(ctx, t)
	if a.err == nil && t.candidate.Hidden != nil {
		a.hidden, a.err = t.candidate.Hidden(ctx)
	}
	return a, nil
}

func readLoginRights(ctx context.Context, t *measurement) (rights cache.Rights, err error) {
	// The change log has no rows of a table with row-level security, so the version does not matter.
	rows, err := constraintChecker{t}.readCaptured(ctx, readableQuery("any"), math.MaxInt32)
	for line := range strings.Lines(rows) {
		rights = append(rights, "captured "+line)
	}
	return rights, err
}

func readableQuery(version string) string {
	return quote.Fill(sqlFile("readable"), quote.Fields{"version": quote.Standard("version " + version)})
}

// rights returns the access as one list. Any change of the hidden columns removes a right from it.
func (a access) rights() cache.Rights {
	if a.err != nil {
		return a.onCopy
	}
	unhidden := "all except " + quote.List(a.hidden, difference.Difference.Subject)
	return slices.Concat(a.onCopy, a.onPrimary, cache.Rights{unhidden})
}
