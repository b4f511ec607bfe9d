package verify

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/quote"
)

// Limits on fetching and showing differing rows.
const (
	maxFetched = 100_000 // rows of each side in the fetched buckets
	maxNamed   = 5       // rows named in the text
	maxShown   = 8       // columns shown for a row without a key
	maxText    = 60
)

// rowCount counts the occurrences of a row on each side.
type rowCount struct {
	primary, shadow int64
	columns         []uint64 // hash of each column's value
	shown           []string // values of the key, or of the first columns
}

// differences counts the rows of a table that differ, and describes the first of them.
type differences struct {
	count    int64
	logged   int64 // the count that the log has
	partial  bool  // some buckets were not fetched
	examples []string
}

func (d *differences) text() string {
	s := strings.Join(d.examples, "; ")
	if rest := d.count - int64(len(d.examples)); rest > 0 {
		s += fmt.Sprintf("; and %d more", rest)
	}
	if d.partial {
		s += ", at least"
	}
	return s
}

// findDifferences fetches the rows of the differing buckets from both sides and compares them.
func (v *Verifier) findDifferences(ctx context.Context, l *capture.TableSnapshot, j *job, side *shadowSide,
	sums []sum) error {
	wanted, n := map[uint64]bool{}, int64(0)
	for i := range sums {
		if sums[i] == j.primary[i] {
			continue
		}
		if n += max(sums[i].rows, j.primary[i].rows); n > maxFetched && len(wanted) > 0 {
			j.diff.partial = true
			break
		}
		wanted[uint64(i)] = true
	}

	if len(wanted) == 0 {
		return nil
	}
	rel := &j.table.Relation
	rows := map[uint64]*rowCount{}
	key := table.PrimaryKey(rel)
	shown := shownColumns(rel, key)
	countOf := func(r *hashedRow) *rowCount {
		f := rows[r.hash]
		if f == nil {
			f = &rowCount{}
			for _, value := range r.values {
				f.columns = append(f.columns, side.hash.value(value, 0))
			}
			for _, i := range shown {
				f.shown = append(f.shown, shorten(r.values[i]))
			}
			rows[r.hash] = f
		}
		return f
	}

	var err error
	if j.plannable {
		err = fetchPrimary(ctx, l, j, shown, wanted, rows)
	} else {
		err = hashPrimary(ctx, l, &j.table, func(r *hashedRow) {
			if wanted[r.hash&(buckets-1)] {
				countOf(r).primary++
			}
		})
	}
	if err != nil {
		return err
	}

	err = side.rows(ctx, func(r *hashedRow) {
		if wanted[r.hash&(buckets-1)] {
			countOf(r).shadow += r.times
		}
	})
	if err != nil {
		return err
	}
	j.diff.add(rel, key, shown, rows)
	return nil
}

// shownColumns returns the columns that identify a row in the text: its key, or else the first columns.
func shownColumns(rel *change.Relation, key []int) []int {
	if key != nil {
		return key
	}
	first := make([]int, min(maxShown, len(rel.Columns)))
	for i := range first {
		first[i] = i
	}
	return first
}

// fetchPrimary reads the primary's rows of some buckets, in the same snapshot as their checksums. It reads hashes,
// and only the values that are shown.
func fetchPrimary(ctx context.Context, l *capture.TableSnapshot, j *job, shown []int, wanted map[uint64]bool,
	rows map[uint64]*rowCount) error {
	columns := columnNames(j.table.Relation.Columns)
	items := []string{rowSQL(columns, l.Encoding) + " AS h"}
	for _, c := range columns {
		items = append(items, hashSQL(c, "0", l.Encoding))
	}
	for _, i := range shown {
		c := quote.Ident(columns[i])
		items = append(items, fmt.Sprintf("CASE WHEN %s IS DISTINCT FROM NULL THEN left(concat(%[1]s), %d) END", c,
			maxText+1))
	}

	sql := fmt.Sprintf("SELECT * FROM (SELECT %s FROM ONLY %s%s OFFSET 0) t WHERE h & %d = ANY ('%s')", strings.Join(items, ", "),
		j.table.SQLName(), j.piece.onPrimary(&j.table), buckets-1, quote.Array(slices.Collect(maps.Keys(wanted))))
	return l.Rows(ctx, sql, func(r [][]byte) error {
		hashes := make([]uint64, 1+len(columns))
		for i := range hashes {
			n, err := strconv.ParseInt(string(r[i]), 10, 64)
			if err != nil {
				return fmt.Errorf("invalid hash %q from the primary", r[i])
			}
			hashes[i] = uint64(n)
		}

		f := rows[hashes[0]]
		if f == nil {
			f = &rowCount{columns: hashes[1:]}
			for _, value := range r[len(hashes):] {
				f.shown = append(f.shown, shorten(value))
			}
			rows[hashes[0]] = f
		}
		f.primary++
		return nil
	})
}

func shorten(value []byte) string {
	if value == nil {
		return "NULL"
	}
	if r := []rune(string(value)); len(r) > maxText {
		return string(r[:maxText]) + "..."
	}
	return string(value)
}

// add matches the two sides' rows by key, if there is one, and describes the differences.
func (d *differences) add(rel *change.Relation, key, shown []int, rows map[uint64]*rowCount) {
	pairs := map[string][]*rowCount{}
	for hash, f := range rows {
		if f.primary == f.shadow {
			continue
		}
		var of []byte
		for _, i := range key {
			of = binary.BigEndian.AppendUint64(of, f.columns[i])
		}
		if key == nil {
			of = binary.BigEndian.AppendUint64(of, hash)
		}
		pairs[string(of)] = append(pairs[string(of)], f)
	}

	for _, p := range pairs {
		slices.SortFunc(p, func(a, b *rowCount) int { return cmp.Compare(b.primary-b.shadow, a.primary-a.shadow) })
		d.count++
		if len(p) == 1 {
			d.count += max(p[0].primary-p[0].shadow, p[0].shadow-p[0].primary) - 1
		}
	}

	all := slices.SortedFunc(maps.Values(pairs), func(a, b []*rowCount) int {
		return cmp.Or(cmp.Compare(len(a[0].shown[0]), len(b[0].shown[0])), slices.Compare(a[0].shown, b[0].shown))
	})
	columns := columnNames(rel.Columns)
	for _, p := range all[:min(len(all), max(0, maxNamed-len(d.examples)))] {
		d.examples = append(d.examples, describe(p, columns, shown))
	}
}

func describe(p []*rowCount, columns []string, shown []int) string {
	key := quote.List(shown, func(c int) string { return columns[c] })
	f := p[0]
	row := fmt.Sprintf("(%s)=(%s): ", key, strings.Join(f.shown, ", "))
	switch last := p[len(p)-1]; {
	case len(p) > 1 && f.primary > f.shadow && last.shadow > last.primary:
		var differ []string
		for i := range columns {
			if f.columns[i] != last.columns[i] {
				differ = append(differ, columns[i])
			}
		}
		return row + "differs in " + strings.Join(differ, ", ")
	case f.shadow == 0 && f.primary == 1:
		return row + "only on the primary"
	case f.primary == 0 && f.shadow == 1:
		return row + "only in the shadow"
	}
	return row + fmt.Sprintf("%d times on the primary, %d times in the shadow", f.primary, f.shadow)
}
