package table

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// Entry is a change that is in the change log but not yet merged into its table.
type Entry struct {
	N      int64 // journal record number
	LSN    history.LSN
	Op     change.Op
	Before Packed
	After  Packed
}

// Pending holds a table's unmerged changes in commit order, all with the same definition. latest maps a key to its
// newest row, and is built only when an unchanged TOAST value must be found.
type Pending struct {
	Shape   *change.Relation
	Entries []Entry
	Bytes   int
	block   []byte // arena for the rows of the last entries
	latest  map[string]Packed
	fetched map[string][]change.Value // TOAST values read from the stored rows, by key
	// truncated is true if a pending TRUNCATE has invalidated the stored rows.
	truncated bool
}

// note updates latest. A deleted key maps to nil.
func (tl *Pending) note(e *Entry) {
	k := Keys(tl.Shape)
	if e.Op == change.Truncate {
		clear(tl.latest)
		tl.truncated = true
		return
	}
	if e.Before != nil {
		tl.latest[string(e.Before.key(nil, k))] = nil
	}
	if e.After != nil {
		tl.latest[string(e.After.key(nil, k))] = e.After
	}
}

// Size estimates the bytes that a row takes in memory.
func Size(row []change.Value) int {
	n := 0
	for i := range row {
		n += len(row[i].Text) + 32
	}
	return n
}

func (tl *Pending) size(e *Entry) int {
	n := 64
	for _, row := range [...]Packed{e.Before, e.After} {
		if row != nil {
			n += len(row) + 32*len(tl.Shape.Columns)
		}
	}
	return n
}

// largestBlock limits the arena size. Arenas start small, because thousands of tables may have one change each.
const largestBlock = 256 << 10

func (tl *Pending) keep(row Packed) Packed {
	if row == nil {
		return nil
	}
	if tl.block == nil || len(row) > cap(tl.block)-len(tl.block) {
		tl.block = make([]byte, 0, max(len(row), min(2*cap(tl.block), largestBlock)))
	}
	at := len(tl.block)
	tl.block = append(tl.block, row...)
	return tl.block[at:len(tl.block):len(tl.block)]
}

// Add appends a copy of a change, and returns its estimated size in bytes.
func (tl *Pending) Add(e Entry) (bytes int) {
	if len(tl.Entries) == cap(tl.Entries) { // double the capacity; append grows long slices too slowly
		tl.Entries = slices.Grow(tl.Entries, max(64, len(tl.Entries)))
	}
	e.Before, e.After = tl.keep(e.Before), tl.keep(e.After)
	tl.Entries = append(tl.Entries, e)
	if tl.latest != nil {
		tl.note(&e)
	}
	bytes = tl.size(&e)
	tl.Bytes += bytes
	return bytes
}

// Split removes and returns the changes after a commit, or nil if there are none. The fetched rows are not passed on,
// because merging the earlier changes outdates them.
func (tl *Pending) Split(upTo history.LSN) *Pending {
	i := sort.Search(len(tl.Entries), func(i int) bool { return tl.Entries[i].LSN > upTo })
	if i == len(tl.Entries) {
		return nil
	}
	rest := &Pending{Shape: tl.Shape, Entries: tl.Entries[i:], Bytes: tl.Bytes, block: tl.block}
	tl.Entries, tl.Bytes = tl.Entries[:i:i], 0
	for i := range tl.Entries {
		tl.Bytes += tl.size(&tl.Entries[i])
	}
	rest.Bytes -= tl.Bytes
	return rest
}

// Complete returns a change's new row with its unchanged TOAST values filled in. They come from the old row if it was
// sent, else from the pending changes or the stored rows, by the old key. A copy that already includes the change is
// not used, because its value may be newer. Values that are not found stay Unchanged.
func (w Writer) Complete(tl *Pending, txs []change.Tx, i int) (row []change.Value, err error) {
	c := &txs[0].Changes[i]
	row = append(row, c.After...)
	old, key := c.Before, Keys(c.Relation)
	if key != nil && w.t.Synced && !w.t.Filter.Holds(txs[0].CommitLSN, txs[0].XID) {
		if old, err = tl.find(w, keyOf(replaced(c.Before, c.After), key), txs, i); err != nil {
			return nil, err
		}
	}

	for j := range row {
		if row[j].State != change.Unchanged {
			continue
		}
		switch {
		case c.Before != nil && sent(c.Before[j]):
			row[j] = c.Before[j]
		case old != nil && j < len(old) && sent(old[j]):
			row[j] = old[j]
		default:
			w.t.Unknown++
			w.t.Changed = true
		}
	}
	return row, nil
}

// CompleteLogged is Complete for the first change of txs, which was logged while the table's rows were unknown.
func (w Writer) CompleteLogged(tl *Pending, txs []change.Tx) ([]change.Value, error) {
	row := txs[0].Changes[0].After
	if !HasUnchanged(row) {
		return row, nil
	}
	for _, v := range row {
		if v.State == change.Unchanged {
			w.t.Unknown-- // it was counted then
		}
	}
	return w.Complete(tl, txs, 0)
}

// sent reports whether a value was sent. NULL does not count, because in a key tuple it means not sent.
func sent(v change.Value) bool { return v.State == change.Set }

// HasUnchanged reports whether the stream omitted unchanged TOAST values from a row.
func HasUnchanged(row []change.Value) bool {
	return slices.ContainsFunc(row, func(v change.Value) bool { return v.State == change.Unchanged })
}

// replaced returns the row that has an update's old key. Without an old row, the key is unchanged.
func replaced[Row ~[]V, V any](before, after Row) Row {
	if before != nil {
		return before
	}
	return after
}

// find returns the newest version of a row by its key, or nil.
func (tl *Pending) find(w Writer, key string, txs []change.Tx, i int) ([]change.Value, error) {
	if tl.latest == nil {
		tl.latest = map[string]Packed{}
		for i := range tl.Entries {
			tl.note(&tl.Entries[i])
		}
	}
	if row, ok := tl.latest[key]; ok {
		return row.Values()
	}
	if tl.truncated {
		return nil, nil
	}
	row, ok := tl.fetched[key]
	if !ok {
		if err := tl.fetch(w, txs, i); err != nil {
			return nil, fmt.Errorf("find unchanged values: %w", err)
		}
		row = tl.fetched[key]
	}
	return row, nil
}

// A fetch aims for fetchBytes, based on the last one. The first reads firstFetch rows, and each grows at most
// eightfold.
const (
	fetchBytes = 32 << 20
	firstFetch = 500
)

// fetch prefetches the unchanged TOAST values of the next changes in one query, replacing the previous ones.
func (tl *Pending) fetch(w Writer, txs []change.Tx, from int) error {
	tl.fetched = map[string][]change.Value{}
	rel, most := txs[0].Changes[from].Relation, cmp.Or(w.t.fetchRows, firstFetch)
	cols := Keys(rel)
	want, names, numbers := [][]change.Value{}, []string{}, []int64{}
	for n := 0; n < len(txs) && len(want) < most; n, from = n+1, 0 {
		for j := from; j < len(txs[n].Changes) && len(want) < most; j++ {
			c := &txs[n].Changes[j]
			if c.Relation != rel || !HasUnchanged(c.After) {
				continue
			}
			id := replaced(c.Before, c.After)
			key := keyOf(id, cols)
			if _, ok := tl.fetched[key]; !ok {
				tl.fetched[key] = nil
				want, names, numbers = append(want, id), append(names, key), append(numbers, int64(len(want)))
			}
		}
	}

	wanted, err := sqlValues(w.conn, w.t.Current(), cols, want, numbers)
	if err != nil {
		return err
	}
	defer wanted.Close()

	size := 1
	l := w.t.Layout()
	sql := statement("fetch", "types", w.t.Current().Types, "wanted", wanted.SQL("w"), "rows", l.Referring(),
		"on", l.sameKey(l.generation(), "w"))
	err = w.conn.Each(context.Background(), sql, nil, func(cols []result.Column, i int) error {
		row := make([]change.Value, len(cols)-1)
		for j := range row {
			if c := &cols[j+1]; !c.Null(i) {
				row[j] = change.Value{State: change.Set, Text: append([]byte{}, c.Bytes[i]...)}
			}
		}
		tl.fetched[names[cols[0].Ints[i]]], size = row, size+Size(row)
		return nil
	})
	w.t.fetchRows = max(1, min(fetchBytes*len(want)/size, max(most, 8*len(want))))
	return err
}
