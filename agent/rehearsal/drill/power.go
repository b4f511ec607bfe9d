package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
)

// powerCut simulates a power failure. It records the WAL flush position at the time of the crash; later WAL was only in
// the operating system's cache and would be lost. Data files need no such treatment, because PostgreSQL flushes the WAL
// for a change before it writes the page.
type powerCut struct {
	flushed  history.LSN
	lost     int64 // unflushed bytes
	timeline uint32
	segment  int64 // WAL segment size
}

const flushedSQL = `SELECT f::text, (pg_current_wal_insert_lsn() - f)::bigint, timeline_id,
  pg_size_bytes(current_setting('wal_segment_size')) FROM pg_control_checkpoint(), pg_current_wal_flush_lsn() f`

// cutPower suspends the server and records its flush LSN. The server stays suspended, and the caller must kill it.
func cutPower(ctx context.Context, server *host.Lease) (*powerCut, error) {
	for range 10 {
		p, err := readFlushLSN(ctx, server)
		if err == nil || ctx.Err() != nil {
			return p, errors.Join(err, ctx.Err())
		}
		pace.Sleep(ctx, 50*time.Millisecond)
	}
	return nil, errors.New("read the WAL flush LSN: suspended server processes held locks in every attempt")
}

func readFlushLSN(ctx context.Context, server *host.Lease) (*powerCut, error) {
	conn, err := server.Connect(ctx, "postgres")
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	var p powerCut
	var lsn string
	ask := func(ctx context.Context) error {
		return conn.QueryRow(ctx, flushedSQL).Scan(&lsn, &p.lost, &p.timeline, &p.segment)
	}
	if err := ask(ctx); err != nil { // warm the catalog caches before freezing
		return nil, err
	}
	if err := server.Freeze(ctx, conn.PgConn().PID()); err != nil {
		return nil, err
	}

	soon, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	err = ask(soon)
	if err == nil {
		p.flushed, err = history.ParseLSN(lsn)
	}
	if err != nil {
		return nil, errors.Join(err, server.Thaw(ctx))
	}
	return &p, nil
}

// cut removes the unflushed WAL from the files of a stopped server.
func (p *powerCut) cut(ctx context.Context, files host.Files) error {
	number, perID := int64(p.flushed)/p.segment, int64(1<<32)/p.segment
	last := fmt.Sprintf("%08X%08X%08X", p.timeline, number/perID, number%perID)
	return files.CutWAL(ctx, last, int64(p.flushed)%p.segment)
}
