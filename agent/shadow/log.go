package shadow

import (
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
)

// writer appends to the change log in the writer's transaction. It is recreated after a rollback.
type writer struct {
	*duckdb.Appender
	rows [2][]byte // buffers for pack
}

const changeColumns = 14

func (w *writer) flush() error {
	if w == nil {
		return nil
	}
	if cap(w.rows[0])+cap(w.rows[1]) > 1<<20 {
		w.rows = [2][]byte{} // do not retain a large buffer
	}
	return w.Flush()
}

// pair is the old and the new row of a change. Either may be nil.
type pair [2][]change.Value

// pack packs both rows. The result is valid until the next call.
func (w *writer) pack(rows pair) (packed [2]table.Packed) {
	for i, row := range rows {
		if row == nil {
			continue
		}
		if w.rows[i] == nil {
			w.rows[i] = make([]byte, 0, 256) // a row without columns must not be nil
		}
		w.rows[i] = table.PackRow(w.rows[i][:0], row)
		packed[i] = w.rows[i]
	}
	return packed
}

// record appends a change to the change log under the next record number. octal is true if it contains invalid UTF-8.
func (j *journal) record(f *form, tx *change.Tx, c *change.Change, kind uint8, packed [2]table.Packed, rows pair) (octal bool,
	err error) {
	j.pos.N++
	j.pos.Changes++
	n := j.pos.N
	if j.file.replaying {
		n = 0 // already sealed
	}
	w := j.out
	duckdb.Set(w.Appender, 0, n)
	duckdb.Set(w.Appender, 1, kind)
	duckdb.Set(w.Appender, 2, uint64(tx.CommitLSN))
	duckdb.Set(w.Appender, 3, c.Seq)
	if tx.CommitTime.IsZero() { // a non-transactional message has no time or XID
		w.Null(4)
		w.Null(5)
	} else {
		duckdb.Set(w.Appender, 4, tx.CommitTime.UnixMicro())
		duckdb.Set(w.Appender, 5, int64(tx.XID))
	}
	duckdb.Set(w.Appender, 6, f.oid)
	duckdb.Set(w.Appender, 7, f.version)
	duckdb.Set(w.Appender, 8, uint8(c.Op))
	for i, row := range [...]table.Packed{packed[0], packed[1], nil, nil} { // told_before and told_after are not used
		if row == nil {
			w.Null(9 + i)
		} else {
			w.Blob(9+i, row)
		}
	}
	j.file.archive.Grow(len(packed[0]) + len(packed[1]))
	bytes := int64(0)
	for _, row := range rows {
		if row != nil {
			n, valid := f.size(c.Op, row)
			bytes, octal = bytes+n, octal || !valid
		}
	}
	duckdb.Set(w.Appender, 13, bytes)
	return octal, w.Next()
}
