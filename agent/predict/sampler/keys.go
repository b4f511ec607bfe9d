package sampler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast/series"
	"foreshadow/sql/quote"
)

// key is an integer key or a sequence, with its last value if that is known.
type key struct {
	catalog.IntegerKey
	last *float64
}

func (k *key) name() string {
	if k.Column == "" {
		return k.Schema + "." + k.Table
	}
	return k.Schema + "." + k.Table + "." + k.Column
}

// lookUp is the result of querying a table: the extremes of a key, if no sequence provides them, and the next sequence
// value that a row already uses. Each may be nil.
type lookUp struct {
	first, last, taken *float64
	due                time.Time
	err                error
	fails              int
}

// Lookups query the primary's tables, so they are infrequent and limited per round.
const (
	lookupInterval = time.Hour
	maxLookups     = 50
)

// readKeys reads every key's last value and its ceiling: the maximum of its type or sequence, or a value that a row
// already uses, as after a sequence reset.
func (s *Sampler) readKeys(ctx context.Context, b *batch) error {
	excluded, err := s.o.Exclusions.Refresh(ctx, s.db)
	if err != nil {
		return err
	}
	all, err := catalog.IntegerKeys(ctx, s.db, s.objects, s.once, excluded...)
	if err != nil {
		return fmt.Errorf("read keys: %w", err)
	}
	keys := make([]key, len(all))
	for i, k := range all {
		keys[i].IntegerKey = k
	}
	failed := s.readSequences(ctx, keys) // lookups replace the values that are missing

	s.unknownKeys = nil
	left, start := s.lookups, time.Now()
	for _, k := range keys {
		name := k.name()
		found, tried := s.found[name]
		if (k.Unique || k.last == nil) && !b.at.Before(found.due) {
			if left > 0 && time.Since(start) < s.lookupTime {
				left--
				found = s.renewLookUp(ctx, &k, found, b.at)
				s.found[name] = found
			} else if !tried {
				found.err = errSlow
			}
		}
		if k.last == nil && found.err != nil && !(s.once && isLockedOrDenied(found.err)) {
			s.unknownKeys = fmt.Errorf("look up %s: %w", name, found.err)
		}

		k.last, k.First = cmp.Or(k.last, found.last), cmp.Or(k.First, found.first)
		if k.last == nil || k.Limit == nil {
			continue
		}
		b.add(series.KeyLast, name, *k.last)
		b.add(series.KeyMax, name, *k.Limit)
		if k.First != nil {
			b.add(series.KeyFirst, name, *k.First)
		}
		if found.taken != nil {
			b.add(series.KeyTaken, name, *found.taken)
		}
	}
	return failed
}

// isLockedOrDenied recognizes the relations that a report lists itself, with their remedy.
func isLockedOrDenied(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (e.Code == "55P03" || e.Code == "42501")
}

// checkKeysKnown reports the keys that readKeys left without a value, so that they do not postpone the others.
func (s *Sampler) checkKeysKnown(context.Context, *batch) error { return s.unknownKeys }

// sequenceBatchSize limits the sequences read per transaction. Each takes an entry in the lock table, which the
// application also needs.
const sequenceBatchSize = 100

// readSequences sets the last values of the keys whose sequences the role may read. For others, the largest key is
// looked up in the index.
func (s *Sampler) readSequences(ctx context.Context, keys []key) error {
	for part := range slices.Chunk(keys, sequenceBatchSize) {
		oids := make([]uint32, len(part))
		for i, k := range part {
			oids[i] = k.Sequence
		}
		const sql = `SELECT seqrelid, pg_sequence_last_value(seqrelid)::float8 FROM pg_sequence
			WHERE seqrelid = ANY ($1) AND has_sequence_privilege(seqrelid, 'USAGE, SELECT')`
		last, err := catalog.Map[uint32, *float64](ctx, s.db, sql, oids)
		if err != nil {
			return err
		}
		for i := range part {
			part[i].last = last[part[i].Sequence]
		}
	}
	return nil
}

// renewLookUp queries a key's table, and schedules the next lookup.
func (s *Sampler) renewLookUp(ctx context.Context, k *key, before lookUp, at time.Time) lookUp {
	found := lookUp{due: at.Add(lookupInterval)}
	if k.last != nil {
		last := fmt.Sprintf("SELECT pg_sequence_last_value(%d)", k.Sequence)
		found.taken, found.err = s.findTaken(ctx, k, last, false)
	} else {
		found.err = s.lookUpPosition(ctx, k, &found)
	}

	if found.err != nil {
		found.fails = before.fails + 1
		found.due = at.Add(retryPause(found.fails, lookupInterval))
	}
	return found
}

// lookUpPosition finds the position of a key that has no sequence, or whose sequence gave no last value. The latter
// also happens if the sequence has not been called since it was created or restarted.
func (s *Sampler) lookUpPosition(ctx context.Context, k *key, found *lookUp) error {
	if k.Unique {
		query := fmt.Sprintf("SELECT min(%s)::float8, max(%[1]s)::float8 FROM %s", quote.Ident(k.Column),
			quote.Qualified(k.Schema, k.Table))
		if err := s.db.QueryRow(ctx, query).Scan(&found.first, &found.last); err != nil || k.Sequence == 0 {
			return err
		}
		if k.Increment < 0 {
			found.first, found.last = found.last, found.first
		}
	}

	var sequence string
	var readable bool
	err := s.db.QueryRow(ctx, "SELECT $1::oid::regclass::text, has_table_privilege($1::oid, 'SELECT')", k.Sequence).
		Scan(&sequence, &readable)
	if err != nil || !readable && k.Unique {
		return err
	}
	var next float64
	if err := s.db.QueryRow(ctx, "SELECT last_value::float8 FROM "+sequence).Scan(&next); err != nil {
		return err
	}

	switch {
	case found.last == nil && math.Abs(next) == 1: // unused
	case found.last == nil || (next-*found.last)*float64(k.Increment) > 0:
		found.last = &next
	case *found.last / *k.Limit < 0.5: // beyond that, the end of the range matters more than an unused sequence
		found.taken, err = s.findTaken(ctx, k, "SELECT last_value FROM "+sequence+" WHERE NOT is_called", true)
		if found.taken != nil {
			found.last = new(next - float64(k.Increment))
		}
	}
	return err
}

// findTaken finds the next existing key that the sequence will produce after the position that a subquery returns, or
// also at it if inclusive is set. Values between its increments are ignored, since another server may assign them. The
// query's snapshot is older than the position that it reads, so newly assigned keys are not mistaken for collisions.
func (s *Sampler) findTaken(ctx context.Context, k *key, position string, inclusive bool) (taken *float64, err error) {
	first, beyond := "min", ">"
	if k.Increment < 0 {
		first, beyond = "max", "<"
	}
	if inclusive {
		beyond += "="
	}

	query := fmt.Sprintf("SELECT %s(%s)::float8 FROM %s WHERE %[2]s %[4]s (%s) AND (%[2]s::numeric - (%[5]s)) %% %d = 0",
		first, quote.Ident(k.Column), quote.Qualified(k.Schema, k.Table), beyond, position, k.Increment)
	err = s.db.QueryRow(ctx, query).Scan(&taken)
	return taken, err
}
