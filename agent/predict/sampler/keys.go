package sampler

import (
	"context"
	"errors"
	"fmt"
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

// lookUp is the result of querying a table: the largest key, if no sequence provides it, or the next sequence value
// that a row already uses. Either may be nil.
type lookUp struct {
	last, taken *float64
	at          time.Time
}

// Lookups query the primary's tables, so they are infrequent and limited per round.
const (
	lookupInterval = time.Hour
	maxLookups     = 50
)

// readKeys reads every key's last value and its ceiling: the maximum of its type or sequence, or a value that a row
// already uses, as after a sequence reset.
func (s *Sampler) readKeys(ctx context.Context, b *batch) error {
	all, err := catalog.IntegerKeys(ctx, s.db, s.objects)
	if err != nil {
		return fmt.Errorf("read keys: %w", err)
	}
	keys := make([]key, len(all))
	for i, k := range all {
		keys[i].IntegerKey = k
	}
	if err := s.readSequences(ctx, keys); err != nil {
		return fmt.Errorf("read sequences: %w", err)
	}
	var failed error
	left, start := s.lookups, time.Now()
	for _, k := range keys {
		name := k.name()
		found := s.found[name]
		wanted := k.Primary && (k.last == nil || k.Sequence != 0) || k.last == nil && k.Sequence != 0
		if wanted && b.at.Sub(found.at) >= lookupInterval &&
			failed == nil && left > 0 && time.Since(start) < s.lookupTime {
			left--
			if found, err = s.lookUp(ctx, &k, b.at); err != nil {
				failed = fmt.Errorf("look up key %s: %w", name, err)
			}
			s.found[name] = found // also after a failure, so that other keys get a turn
		}
		if k.last == nil {
			k.last = found.last
		}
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

func (s *Sampler) lookUp(ctx context.Context, k *key, at time.Time) (lookUp, error) {
	found := lookUp{at: at}
	var err error
	if k.last != nil {
		found.taken, err = s.lookAhead(ctx, k)
		return found, err
	}
	if k.Primary {
		found.last, err = s.queryKey(ctx, k, "SELECT max(%s)::float8 FROM %s")
	}
	if err != nil || k.Sequence == 0 {
		return found, err
	}
	next, err := s.restartValue(ctx, k)
	if next != nil && (found.last == nil || (*next > *found.last) == (k.Increment > 0)) {
		found.last = next
	}
	return found, err
}

// restartValue returns the position of a sequence that has not been called since it was created or restarted, for which
// pg_sequence_last_value returns NULL. It returns nil for the default start value, and if the role may not read it.
func (s *Sampler) restartValue(ctx context.Context, k *key) (*float64, error) {
	names, err := catalog.Map[uint32, string](ctx, s.db, `SELECT oid, oid::regclass::text FROM pg_class
		WHERE oid = $1 AND relpersistence = 'p' AND has_table_privilege(oid, 'SELECT')`, k.Sequence)
	if err != nil || len(names) == 0 {
		return nil, err
	}
	return s.queryValue(ctx, "SELECT max(last_value)::float8 FROM "+names[k.Sequence]+" WHERE last_value NOT IN (1, -1)")
}

// lookAhead finds the next existing key that the sequence will produce. Values between its increments are ignored,
// since another server may assign them. The query's snapshot is older than the sequence value that it reads, so newly
// assigned keys are not mistaken for collisions.
func (s *Sampler) lookAhead(ctx context.Context, k *key) (*float64, error) {
	first, beyond := "min", ">"
	if k.Increment < 0 {
		first, beyond = "max", "<"
	}
	const last = "(SELECT pg_sequence_last_value(%[3]d))"
	return s.queryKey(ctx, k, fmt.Sprint("SELECT ", first, "(%[1]s)::float8 FROM %[2]s WHERE %[1]s ", beyond, " ", last,
		" AND (%[1]s::numeric - ", last, ") %% ", k.Increment, " = 0"))
}

// queryKey queries a key's column.
func (s *Sampler) queryKey(ctx context.Context, k *key, query string) (*float64, error) {
	args := []any{quote.Ident(k.Column), quote.Qualified(k.Schema, k.Table), k.Sequence}
	if k.Sequence == 0 || k.last == nil {
		args = args[:2]
	}
	return s.queryValue(ctx, fmt.Sprintf(query, args...))
}

// queryValue returns nil for a relation that is locked, dropped or not readable.
func (s *Sampler) queryValue(ctx context.Context, sql string) (result *float64, err error) {
	err = s.db.QueryRow(ctx, sql).Scan(&result)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok &&
		slices.Contains([]string{"55P03", "57014", "42501", "42P01", "42703"}, e.Code) {
		return nil, nil
	}
	return result, err
}
