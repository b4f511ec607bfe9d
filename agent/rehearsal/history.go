package rehearsal

import (
	"context"
	"time"

	"foreshadow/sql/history"
)

// History gives access to the primary's history as the agent captured it.
type History interface {
	// Behind returns the transactions that committed after an LSN, listing no more than most of them.
	Behind(ctx context.Context, at history.LSN, most int) (LostTransactions, error)
	// Counts returns each table's row count at an LSN, by OID. Some tables may be omitted.
	Counts(ctx context.Context, at history.LSN) (map[uint32]int64, error)
}

// LostTransactions describes the transactions that a restored database lacks. It is zero if there are none.
type LostTransactions struct {
	Count          int64
	Restored, Last time.Time // times of the last restored commit and the last commit overall; zero if unknown
	LastLSN        history.LSN
	Transactions   []Transaction // oldest first
}

// Transaction is a transaction that a restored database lacks.
type Transaction struct {
	LSN     history.LSN
	XID     int64
	At      time.Time
	Changes string // change counts by table and kind
}
