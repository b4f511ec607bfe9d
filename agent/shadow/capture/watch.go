package capture

import (
	"context"
	_ "embed"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
)

//go:embed fingerprint.sql
var fingerprintSQL string

// Watch's catalog reads may use at most 1/watchShare of one CPU on the primary.
const watchShare = 20

// maxCountedRead caps the time that a full catalog read counts toward watchShare, so that changes are noticed promptly.
const maxCountedRead = 250 * time.Millisecond

// Watch polls a hash of the catalog, less often if the query is slow. It calls changed at the start, when the catalog
// may have changed, and when Publish skipped a table. Otherwise it calls unchanged with an LSN and a time on the
// primary's clock up to which the catalog is known to be the same.
func (s *Source) Watch(ctx context.Context, every time.Duration, unchanged func(history.LSN, time.Time),
	changed func(Catalog) error) error {
	return s.sessions.with(ctx, func(c *pgx.Conn) error {
		last := ""
		var seen, same, now fingerprint
		for {
			began := time.Now()
			var err error
			now, err = s.fingerprint(ctx, c, now)
			if err != nil {
				return err
			}

			took := time.Since(began)
			known := now.hash == last
			if known {
				// Both precede this query's snapshot, which shows the same catalog.
				seen, same = now, fingerprint{lsn: seen.lsn, at: now.at}
				unchanged(same.lsn, same.at)
			}

			if !known || s.publishAgain.Load() {
				cat, err := s.Catalog(ctx)
				if err != nil {
					return err
				}
				took = max(took, min(time.Since(began), maxCountedRead))
				cat.UnchangedLSN, cat.UnchangedTime = same.lsn, same.at
				if err := changed(cat); err != nil {
					return err
				}
				last, seen, same = now.hash, now, fingerprint{}
			}
			if !s.waitForNextPoll(ctx, every, watchShare*took) {
				return ctx.Err()
			}
		}
	})
}

// PollSoon shortens Watch's current pause, as far as its share of the primary's time allows.
func (s *Source) PollSoon() { pace.Wake(s.pollSoon) }

func (s *Source) waitForNextPoll(ctx context.Context, usual, least time.Duration) bool {
	earliest := time.Now().Add(least)
	select {
	case <-ctx.Done():
		return false
	case <-pace.After(max(usual, least)):
		return true
	case <-s.pollSoon:
		return pace.Sleep(ctx, time.Until(earliest))
	}
}

// fingerprint is a hash of the catalog. It was read after lsn, at (on the primary's clock) and snapshot were taken.
type fingerprint struct {
	hash     string
	snapshot string
	lsn      history.LSN
	at       time.Time
}

// cachedPlan makes the primary cache the plan of a repeated query, because planning takes longer than running it.
const cachedPlan = pgx.QueryExecModeCacheStatement

const snapshotSQL = "SELECT pg_current_snapshot()::text, pg_current_wal_insert_lsn()::text, statement_timestamp()"

// fingerprint rereads the hash only if a transaction has ended since last, so polling an idle primary is cheap.
func (s *Source) fingerprint(ctx context.Context, c *pgx.Conn, last fingerprint) (l fingerprint, err error) {
	var pos string
	if err := c.QueryRow(ctx, snapshotSQL, cachedPlan).Scan(&l.snapshot, &pos, &l.at); err != nil {
		return l, err
	}
	if l.snapshot == last.snapshot {
		l.hash = last.hash
	} else if err := c.QueryRow(ctx, fingerprintSQL, cachedPlan).Scan(&l.hash, &pos); err != nil {
		return l, err
	}
	if l.lsn, err = s.positions.parseInsert(pos); err == nil {
		recent := [2]fingerprint{l}
		if last := s.fingerprints.Load(); last != nil {
			recent[1] = last[0]
		}
		s.fingerprints.Store(&recent)
	}
	return l, err
}

// timeBefore returns a time at which WAL had not reached lsn; zero if none is known.
func (s *Source) timeBefore(lsn history.LSN) time.Time {
	if recent := s.fingerprints.Load(); recent != nil {
		for _, l := range recent {
			if l.lsn < lsn {
				return l.at
			}
		}
	}
	return time.Time{}
}
