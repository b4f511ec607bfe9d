package capture

import (
	"context"
	_ "embed"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/sql/history"
)

//go:embed fingerprint.sql
var fingerprintSQL string

// watchShare limits the reading of catalogs by Watch to this fraction of one CPU of the primary: one part in so many.
const watchShare = 20

// longestRead is as much of the time of a whole read of the catalog as counts for that: what changes meanwhile must not
// wait for long.
const longestRead = 250 * time.Millisecond

// Watch checks a hash of the catalog at an interval, longer if the query is slow. It calls changed at the start, when
// the catalog may have changed, and when Publish skipped a table; otherwise unchanged, with a position and a time,
// by the primary's clock, until which the catalog is known to be the same.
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
				// both are before this query's snapshot, which shows the same catalog
				seen, same = now, fingerprint{lsn: seen.lsn, at: now.at}
				unchanged(same.lsn, same.at)
			}
			if !known || s.publishAgain.Load() {
				cat, err := s.Catalog(ctx)
				if err != nil {
					return err
				}
				took = max(took, min(time.Since(began), longestRead))
				cat.UnchangedLSN, cat.UnchangedTime = same.lsn, same.at
				if err := changed(cat); err != nil {
					return err
				}
				last, seen, same = now.hash, now, fingerprint{}
			}
			if err := sleep(ctx, max(every, watchShare*took)); err != nil {
				return err
			}
		}
	})
}

// fingerprint is a hash of the catalog, read after lsn and at, which is by the primary's clock, and after the
// transactions that snapshot shows as ended.
type fingerprint struct {
	hash     string
	snapshot string
	lsn      history.LSN
	at       time.Time
}

// planned has the primary keep the plan of a query that is repeated, as planning takes longer than the query.
const planned = pgx.QueryExecModeCacheStatement

const snapshotSQL = "SELECT pg_current_snapshot()::text, pg_current_wal_insert_lsn()::text, statement_timestamp()"

// fingerprint reads the hash only if a transaction has ended since the last one: on an idle primary, many tables cost
// nothing.
func (s *Source) fingerprint(ctx context.Context, c *pgx.Conn, last fingerprint) (l fingerprint, err error) {
	var pos string
	if err := c.QueryRow(ctx, snapshotSQL, planned).Scan(&l.snapshot, &pos, &l.at); err != nil {
		return l, err
	}
	if l.snapshot == last.snapshot {
		l.hash = last.hash
	} else if err := c.QueryRow(ctx, fingerprintSQL, planned).Scan(&l.hash, &pos); err != nil {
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
