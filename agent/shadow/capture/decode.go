package capture

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"
	"unicode/utf8"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// A transaction is delivered in parts of at most this size.
const (
	partChanges = 10_000
	partBytes   = 16 << 20
)

// decoder turns pgoutput messages into transactions.
type decoder struct {
	shift         history.LSN // offset added to the primary's LSNs
	lookup        func(ctx context.Context, oid, xid uint32) (t *Table, isLater bool, err error)
	relations     map[uint32]*change.Relation
	provisional   map[uint32]relationMessage // messages whose transaction the catalog did not show yet
	filter        streamFilter
	emit          func(change.Tx) error
	idle          func(history.LSN) error     // called for a transaction without changes
	translate     *translator                 // nil if text comes as UTF-8
	timeBefore    func(history.LSN) time.Time // returns a time at which the WAL had not reached an LSN
	lastLocal     time.Time                   // commit time of the last transaction that originated on the primary
	sent          time.Time                   // send time of the current message
	at            history.LSN                 // LSN of the current message, if it is a change
	stale         bool                        // see keepsStaleCatalog
	tx            change.Tx
	inTransaction bool
	seq           int64
	bytes         int
	arena         []byte
	files         string          // directory for large values
	values        []change.Value  // preallocated for rows
	changes       []change.Change // spare capacity for changes
}

// message decodes one pgoutput message. The caller may reuse b.
func (d *decoder) message(ctx context.Context, b []byte) error {
	if len(b) == 0 {
		return errTruncated
	}
	r := &reader{b: b[1:]}
	switch b[0] {
	case 'I', 'U', 'D':
		return d.change(ctx, b[0], r)
	case 'B':
		if tx := (change.Tx{CommitLSN: r.lsn(), CommitTime: r.time(), XID: r.uint32()}); !r.short {
			d.begin(tx)
		}
	case 'C':
		r.take(9) // flags and the commit's LSN
		if end := r.lsn(); !r.short {
			return d.commit(end)
		}
	case 'R':
		if m := r.relation(); !r.short {
			return d.relation(ctx, m)
		}
	case 'T':
		return d.truncate(r)
	case 'M':
		return d.logicalMessage(r)
	case 'O':
		d.adjustTime()
	case 'Y': // types
	default:
		return fmt.Errorf("unknown replication message type %q", b[0])
	}
	return r.err()
}

func (d *decoder) truncate(r *reader) error {
	n := r.uint32()
	r.byte() // options
	for ; n > 0 && !r.short; n-- {
		if rel := d.relations[r.uint32()]; rel != nil && !r.short && !d.filter.tables[rel.OID] {
			if err := d.add(change.Change{Op: change.Truncate, Relation: rel}); err != nil {
				return err
			}
		}
	}
	return r.err()
}

// logicalMessage decodes a message from pg_logical_emit_message. A non-transactional message carries the end LSN of its
// record. The next commit may begin there, so the message is stored at that LSN minus one.
func (d *decoder) logicalMessage(r *reader) error {
	r.byte() // flags
	end, prefix := r.lsn()+d.shift, r.string()
	content := r.take(int(r.uint32()))
	if r.short {
		return errTruncated
	}
	if prefix == change.DDLPrefix && d.filter.exclusions != nil {
		content = redactDDL(content)
	}
	c := change.Change{Op: change.Message, After: []change.Value{{State: change.Set, Text: []byte(prefix)},
		{State: change.Set, Text: d.copyValue(content)}}}
	if prefix == change.DDLPrefix {
		c.Op = change.DDL
	}
	if d.inTransaction {
		d.bytes += len(content)
		return d.add(c)
	}
	return d.emit(change.Tx{CommitLSN: end - 1, EndLSN: end, Changes: []change.Change{c}, Last: true})
}

func (d *decoder) begin(tx change.Tx) {
	tx.CommitLSN += d.shift
	tx.Changes, tx.Stale = d.changes, d.stale
	d.tx, d.inTransaction, d.seq, d.bytes = tx, true, 0, 0
}

// adjustTime corrects the time of a transaction replicated from another server. It carries the origin's commit time,
// which may be days old, but AS OF needs times in commit order.
func (d *decoder) adjustTime() {
	d.tx.Replicated = true
	bounds := []time.Time{d.tx.CommitTime, d.lastLocal.Add(time.Microsecond), d.timeBefore(d.tx.CommitLSN)}
	d.tx.CommitTime = slices.MaxFunc(bounds, time.Time.Compare)
	if d.tx.CommitTime.After(d.sent) {
		d.tx.CommitTime = d.sent
	}
}

// commit ends the transaction. An empty transaction is not counted, because the primary might not resend it: it is only
// sent if its beginning was streamed, which depends on memory use.
func (d *decoder) commit(end history.LSN) error {
	d.tx.EndLSN, d.tx.Last, d.inTransaction = end+d.shift, true, false
	if !d.tx.Replicated {
		d.lastLocal = d.tx.CommitTime
	}
	if d.seq == 0 {
		return d.idle(d.tx.EndLSN)
	}
	return d.emit(d.part())
}

// part removes and returns the buffered changes of the transaction.
func (d *decoder) part() change.Tx {
	part, n := d.tx, len(d.tx.Changes)
	part.Changes, d.changes = part.Changes[:n:n], part.Changes[n:]
	d.tx.Changes, d.bytes = d.changes, 0
	return part
}

// relation handles a table's new definition. Attribute numbers, defaults of added columns and base types of domains
// come from the catalog if it still shows the same columns. Otherwise they are marked as unknown.
func (d *decoder) relation(ctx context.Context, rel *change.Relation) error {
	if err := d.translate.names(ctx, rel); err != nil {
		return err
	}
	return d.complete(ctx, relationMessage{*rel, d.tx.XID})
}

// relationMessage is a definition as it was streamed, and its transaction.
type relationMessage struct {
	change.Relation
	xid uint32
}

// complete compares a message with the catalog, and makes the result the table's definition.
func (d *decoder) complete(ctx context.Context, m relationMessage) error {
	t, isLater, err := d.lookup(ctx, m.OID, m.xid)
	if err != nil {
		return err
	}

	rel := new(m.Relation)
	rel.Columns = slices.Clone(m.Columns)
	exact := d.filter.apply(rel, t)
	known := cmp.Or(t, &Table{})
	now, full := &known.Relation, rel.Identity == change.IdentityFull

	same := exact && t != nil && now.Schema == rel.Schema && now.Name == rel.Name && now.Identity == rel.Identity &&
		len(now.Columns) == len(rel.Columns)
	for i := range rel.Columns {
		c := &rel.Columns[i]
		// Under FULL, every column is flagged as a key. With a partial key, the columns sent do not identify a row.
		c.Key = c.Key && !full && !known.partialKey
		j := slices.IndexFunc(now.Columns, func(o change.Column) bool { return o.Name == c.Name })
		if j < 0 || known.rawTypes[j] != c.TypeOID {
			same = false
			continue
		}
		o := &now.Columns[j]
		same = same && j == i && (c.TypMod == o.TypMod || c.TypeOID != o.TypeOID) && (full || c.Key == o.Key)
		if c.TypeOID != o.TypeOID { // a domain
			c.TypeOID, c.TypMod = o.TypeOID, o.TypMod
		}
		c.TypeName, c.Key = o.TypeName, c.Key || full && o.Key
	}
	if !exact || !isLater {
		rel.Later = &change.Relation{} // keeps the shadow from inferring the attribute numbers
	} else if t != nil {
		rel.Later = now
	}
	d.relations[rel.OID] = rel
	delete(d.provisional, rel.OID)
	if same {
		d.relations[rel.OID] = now
	} else if !isLater {
		d.provisional[rel.OID] = m
	}
	return nil
}

func (d *decoder) change(ctx context.Context, kind byte, r *reader) error {
	d.bytes += len(r.b)
	oid := r.uint32()
	if len(r.b) == 0 {
		return errTruncated
	}
	if m, ok := d.provisional[oid]; ok && m.xid != d.tx.XID { // the primary does not send the definition again
		if err := d.complete(ctx, m); err != nil {
			return err
		}
		delete(d.provisional, oid)
	}
	if d.filter.tables[oid] {
		return nil
	}

	c := change.Change{Relation: d.relations[oid], Op: change.Delete}
	if c.Relation == nil {
		return fmt.Errorf("change for relation %d, which was not described", oid)
	}
	switch kind {
	case 'I':
		c.Op = change.Insert
	case 'U':
		c.Op = change.Update
	}

	for len(r.b) > 0 {
		part := r.byte()
		row, err := d.tuple(ctx, r, part == 'K', c.Relation)
		if err != nil {
			return err
		}
		if part == 'N' {
			c.After = row
		} else {
			c.Before = row
		}
	}
	return d.add(c)
}

// add appends a change, and emits the transaction's current part when that is full.
func (d *decoder) add(c change.Change) error {
	d.tx.FirstLSN = cmp.Or(d.tx.FirstLSN, d.at)
	c.Seq = d.seq
	d.seq++
	if n := len(d.tx.Changes); n == cap(d.tx.Changes) {
		const block = 256 // shared by several transactions
		d.tx.Changes = append(make([]change.Change, 0, max(block, 2*n)), d.tx.Changes...)
	}
	d.tx.Changes = append(d.tx.Changes, c)
	if d.bytes < partBytes && len(d.tx.Changes) < partChanges {
		return nil
	}
	return d.emit(d.part())
}

// tuple decodes one row. In a key tuple, NULL in a column outside the key means that the value was not sent.
func (d *decoder) tuple(ctx context.Context, r *reader, key bool, rel *change.Relation) ([]change.Value, error) {
	discarded := d.filter.columns[rel.OID]
	width := len(rel.Columns) + len(discarded)
	if n := r.uint16(); n != width && !r.short {
		return nil, fmt.Errorf("row of %q has %d columns, expected %d", rel.Name, n, width)
	}

	row := d.row(len(rel.Columns))
	skipped := 0
	for position := range width {
		if skipped < len(discarded) && discarded[skipped] == position {
			if r.byte() == 't' {
				r.take(int(r.uint32()))
			}
			skipped++
			continue
		}

		i := position - skipped
		switch kind := r.byte(); {
		case r.short:
		case kind == 'n':
			if key && !rel.Columns[i].Key {
				row[i].State = change.NotSent
			}
		case kind == 'u':
			row[i].State = change.Unchanged
		case kind == 't':
			text, err := d.translate.text(ctx, r.take(int(r.uint32())))
			if err == nil {
				row[i], err = d.value(&rel.Columns[i], text)
			}
			if err != nil {
				return nil, err
			}
		default:
			return nil, fmt.Errorf("row of %q has a value of unknown kind %q", rel.Name, kind)
		}
	}
	return row, r.err()
}

// value copies a value out of its message. Large values go to a file, so that they use no memory until they are stored.
func (d *decoder) value(c *change.Column, text []byte) (v change.Value, err error) {
	if len(text) < largeMessage || d.files == "" || c.TypeOID >= change.FirstUserOID || !utf8.Valid(text) {
		return change.Value{State: change.Set, Text: d.copyValue(text)}, nil
	}
	f, err := os.CreateTemp(d.files, "value-")
	if err == nil {
		_, err = f.Write(text)
		err = errors.Join(err, f.Close())
		v = change.Value{State: change.InFile, Text: []byte(f.Name()), Size: uint32(len(text))}
	}
	if err != nil {
		return v, fmt.Errorf("write a large value to a temporary file: %w", err)
	}
	d.bytes -= len(text) - v.Weight()
	return v, nil
}

// row allocates a row from a block that many rows share.
func (d *decoder) row(n int) []change.Value {
	const block = 1024
	if n > block/4 {
		return make([]change.Value, n)
	}
	if n > len(d.values) {
		d.values = make([]change.Value, block)
	}
	row := d.values[:n:n]
	d.values = d.values[n:]
	return row
}

// copyValue copies a value from the receive buffer into a block that many values share.
func (d *decoder) copyValue(b []byte) []byte {
	if len(b) > cap(d.arena)-len(d.arena) {
		if len(b) > 16<<10 {
			return slices.Clone(b)
		}
		d.arena = make([]byte, 0, 128<<10)
	}
	at := len(d.arena)
	d.arena = append(d.arena, b...)
	return d.arena[at:len(d.arena):len(d.arena)]
}

// reader parses a replication message. Beyond the end it returns zeros and sets short.
type reader struct {
	b     []byte
	short bool
}

var errTruncated = errors.New("truncated replication message")

func (r *reader) err() error {
	if r.short {
		return errTruncated
	}
	return nil
}

func (r *reader) take(n int) []byte {
	if n > len(r.b) {
		r.b, r.short = nil, true
		return make([]byte, 8)
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) byte() byte       { return r.take(1)[0] }
func (r *reader) uint16() int      { return int(binary.BigEndian.Uint16(r.take(2))) }
func (r *reader) uint32() uint32   { return binary.BigEndian.Uint32(r.take(4)) }
func (r *reader) lsn() history.LSN { return history.LSN(binary.BigEndian.Uint64(r.take(8))) }
func (r *reader) time() time.Time {
	return postgresEpoch.Add(time.Duration(r.lsn()) * time.Microsecond)
}
func (r *reader) string() (s string) {
	end := bytes.IndexByte(r.b, 0)
	if end < 0 {
		r.b, r.short = nil, true
		return ""
	}
	return string(r.take(end + 1)[:end])
}

var postgresEpoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// relation reads a relation message. A domain's column has the domain's type, and not its base type.
func (r *reader) relation() *change.Relation {
	rel := &change.Relation{OID: r.uint32(), Schema: r.string(), Name: r.string(), Identity: change.Identity(r.byte())}
	for n := r.uint16(); n > 0 && !r.short; n-- {
		rel.Columns = append(rel.Columns, change.Column{Key: r.byte()&1 == 1, Name: r.string(), TypeOID: r.uint32(),
			TypMod: int32(r.uint32()), Rewrite: true})
	}
	return rel
}
