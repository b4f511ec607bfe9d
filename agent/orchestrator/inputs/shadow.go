package inputs

import (
	"context"
	_ "embed" // for behind.sql
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/orchestrator/seed"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/ingest"
	"foreshadow/sql/history"
)

// The orchestrator finds these optional interfaces by type assertion.
var (
	_ orchestrator.History    = seedStore{}
	_ orchestrator.Completer  = seedStore{}
	_ orchestrator.Pinner     = seedStore{}
	_ seed.Sampler            = seedStore{}
	_ orchestrator.Properties = Schema{}
)

// seedStore supplies the shadow's rows for seeding an instance.
type seedStore struct {
	*shadow.DB
	ingest *ingest.Ingest // nil without a primary
}

// Complete waits until new tables are copied and tables that are not fully replicated are copied again. Stale rows
// could otherwise violate unique constraints.
func (s seedStore) Complete(ctx context.Context) error {
	if s.ingest == nil {
		return nil
	}
	return s.ingest.Copied(ctx)
}

// LSNAt returns the LSN for a time, after waiting for the transactions committed by then. It fails if the time is in a
// capture gap.
func (s seedStore) LSNAt(ctx context.Context, at time.Time) (history.LSN, error) {
	if s.ingest != nil {
		if err := s.ingest.Reached(ctx, at); err != nil {
			return 0, err
		}
	}
	lsn, _, err := s.PositionAt(ctx, at)
	if err != nil {
		return 0, err
	}
	if lsn == 0 {
		return s.DB.LSNAt(ctx, at) // returns the error
	}
	return lsn, s.CheckKnown(history.AsOf{LSN: lsn, Time: at})
}

// Relations returns the relations that store rows.
func (s seedStore) Relations(_ context.Context, asOf history.LSN) ([]change.Relation, error) {
	return s.ReadableAt(asOf), nil
}

//go:embed behind.sql
var behindSQL string

// shadowHistory exposes the shadow's history to drills that restore an old state.
type shadowHistory struct{ *shadow.DB }

// Behind returns the transactions committed after an LSN.
func (p shadowHistory) Behind(ctx context.Context, at history.LSN, most int) (b rehearse.LostTransactions, err error) {
	log, err := p.Source(ctx, history.Ref{Name: "change_log", Unread: []string{"forecast_run", "surprise"}})
	if err != nil {
		return b, err
	}
	from, limit := strconv.FormatUint(uint64(at), 10), strconv.Itoa(most)
	sql := strings.Replace(behindSQL, "/*log*/", log, 1)
	rows, err := p.Query(ctx, history.Query{SQL: sql, Params: []*string{&from, &limit}})
	if err != nil {
		return b, fmt.Errorf("read the change log: %w", err)
	}
	defer rows.Close()
	for {
		batch, err := rows.Next(ctx)
		if errors.Is(err, io.EOF) {
			return b, nil
		}
		if err != nil {
			return b, fmt.Errorf("read the change log: %w", err)
		}
		for i := range batch.Len {
			text := func(column int) string {
				if c := &batch.Columns[column]; !c.Null(i) {
					return string(c.Bytes[i])
				}
				return ""
			}
			number := func(column int) int64 { n, _ := strconv.ParseInt(text(column), 10, 64); return n }
			b.Transactions = append(b.Transactions, rehearse.Transaction{LSN: history.LSN(number(0)), XID: number(1),
				At: time.UnixMicro(number(2)).UTC(), Changes: text(3)})
			b.Count, b.LastLSN, b.Last = number(4), history.LSN(number(5)), time.UnixMicro(number(6)).UTC()
			if text(7) != "" {
				b.Restored = time.UnixMicro(number(7)).UTC()
			}
		}
	}
}

// Counts returns the row count of each table at an LSN, by OID. It omits tables without a replica identity.
func (p shadowHistory) Counts(ctx context.Context, at history.LSN) (map[uint32]int64, error) {
	out := map[uint32]int64{}
	for _, r := range p.Readable() {
		if r.Identity == change.IdentityNothing {
			continue
		}
		n, err := p.Count(ctx, r.OID, at)
		if err != nil {
			return nil, fmt.Errorf("count the rows of %s.%s: %w", r.Schema, r.Name, err)
		}
		out[r.OID] = n
	}
	return out, nil
}
