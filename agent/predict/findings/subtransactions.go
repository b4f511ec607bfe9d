package findings

import (
	"context"
	"fmt"

	"foreshadow/agent/postgres/conninfo"
)

// subtransactionReads counts the lookups in pg_subtrans that missed its cache. Queries need such lookups while a
// snapshot cannot list all subtransactions, and miss the cache if a transaction is also old. The count is an average since
// the last reset, so a recent burst can be missed.
type subtransactionReads struct {
	subject
	Cache          string // its name in pg_stat_slru
	Reads, Seconds float64
}

func checkSubtransactions(ctx context.Context, f *finder) error {
	const minReads, minRate = 100_000, 10
	for i, db := range append([]*conninfo.Reader{f.db}, f.Replicas...) {
		r, err := queryOne[subtransactionReads](ctx, db, script("subtransactions"))
		if err != nil {
			return err
		}
		if r.Reads < max(minReads, minRate*r.Seconds) {
			continue
		}

		object := "server"
		if i > 0 {
			object = fmt.Sprint("replica ", i)
		}
		f.add("subtransactions", r, publicSubject("subtransactions", object, Warning))
	}
	return nil
}
