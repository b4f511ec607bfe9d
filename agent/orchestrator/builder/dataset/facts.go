package dataset

import (
	"context"
	"crypto/sha256"
	"maps"
	"regexp"
	"sync"
)

// maxChangedShare is the share of a table's rows that may change before the table is inspected again.
const maxChangedShare = 0.05

// Facts holds the answers of inspections, so that the next build of an instance can skip them. It contains no values of
// rows: questions are hashed, and answers consist of booleans and positions. A nil *Facts remembers nothing.
type Facts struct {
	changes  map[string]int64 // rows changed since a table's last complete inspection, by "schema.table"
	outdated map[string]bool  // the tables whose earlier answers do not apply

	mu               sync.Mutex
	earlier, current map[questionHash]any
	reused           int
}

type questionHash [sha256.Size]byte

// NewFacts returns the facts for a build. earlier is nil, or comes from a finished build with the same schema and options.
// changes counts the rows that have changed since that build, by table or partition.
func NewFacts(earlier *Facts, changes map[string]int64) *Facts {
	f := &Facts{changes: map[string]int64{}, outdated: map[string]bool{}, current: map[questionHash]any{}}
	if earlier != nil {
		f.earlier = earlier.current
		maps.Copy(f.changes, earlier.changes)
		for name, rows := range changes {
			f.changes[name] += rows
		}
	}
	return f
}

// Expire discards the answers about tables in which too many rows have changed. It must be called after loading.
func (f *Facts) Expire(sh *Schema) {
	if f == nil {
		return
	}
	byTable := map[*Table]int64{}
	for name, place := range sh.Relations {
		byTable[place.Root] += f.changes[name]
	}

	clear(f.changes)
	for t, rows := range byTable {
		if float64(rows) > maxChangedShare*float64(t.SourceRows) {
			f.outdated[t.Label()] = true
		} else {
			f.changes[t.Label()] = rows
		}
	}
}

// Reused returns the number of answers that were taken from the earlier build.
func (f *Facts) Reused() int { return f.reused }

// Question is something that a build asks about the real rows of some tables.
type Question struct {
	Text   string // usually SQL
	Tables []*Table
}

// sampleSize matches the part of a query that depends on the exact number of rows.
var sampleSize = regexp.MustCompile(`TABLESAMPLE SYSTEM \([^)]*\)`)

func (q Question) hash() questionHash {
	return sha256.Sum256([]byte(sampleSize.ReplaceAllString(q.Text, "")))
}

// concernsSource reports whether the tables have exactly the source's rows.
func (q Question) concernsSource() bool {
	return Find(q.Tables, func(t *Table) bool { return t.Sampled || t.Shrunk || t.Moved || t.Grown }) == nil
}

// Recall returns the earlier build's answer and keeps it for the next one. It returns nil if the rows must be inspected.
func (f *Facts) Recall(q Question) any {
	if f == nil || !q.concernsSource() || Find(q.Tables, func(t *Table) bool { return f.outdated[t.Label()] }) != nil {
		return nil
	}
	hash := q.hash()

	f.mu.Lock()
	defer f.mu.Unlock()
	answer := f.earlier[hash]
	if answer != nil {
		f.current[hash] = answer
		f.reused++
	}
	return answer
}

// Remember keeps an answer for the next build. The answer must neither contain values of rows nor refer to the schema.
func (f *Facts) Remember(q Question, answer any) {
	if f == nil || !q.concernsSource() {
		return
	}
	hash := q.hash()

	f.mu.Lock()
	defer f.mu.Unlock()
	f.current[hash] = answer
}

// HoldsForMost runs a query for a boolean that a few rows cannot change, unless an earlier build has the answer. tables
// are those that the query reads.
func (s *Session) HoldsForMost(ctx context.Context, query string, tables ...*Table) (bool, error) {
	q := Question{query, tables}
	holds, isKnown := s.Facts.Recall(q).(bool)
	if isKnown {
		return holds, nil
	}
	if err := s.Scan(ctx, query, &holds); err != nil {
		return false, err
	}
	s.Facts.Remember(q, holds)
	return holds, nil
}

// HoldsForAll is like HoldsForMost, for a property that one row can violate. Only a violation is remembered.
func (s *Session) HoldsForAll(ctx context.Context, query string, tables ...*Table) (holds bool, err error) {
	q := Question{query, tables}
	if s.Facts.Recall(q) != nil {
		return false, nil
	}
	if err = s.Scan(ctx, query, &holds); err == nil && !holds {
		s.Facts.Remember(q, false)
	}
	return holds, err
}
