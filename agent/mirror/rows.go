package mirror

import (
	"context"
	"io"
	"strconv"
	"strings"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"

	"github.com/jackc/pgx/v5/pgproto3"
)

const (
	// fetchRows is the row limit of one Execute message. Other statements can run between fetches.
	fetchRows = 2048
	// batchRows and batchBytes bound one batch.
	batchRows  = 1024
	batchBytes = 256 << 10
	// heldBytes limits the memory for buffering an unread result while another statement runs.
	heldBytes = 64 << 20
)

// rows is a result that is read from its portal fetchRows at a time.
type rows struct {
	wire      *wire
	portal    string
	fields    []result.Field
	txEpoch   int
	held      []*result.Batch // received, but not returned by Next yet
	size      int
	lastLen   int // rows in the last batch
	lastBytes int // value bytes in the last batch
	done      bool
	closed    bool
	copying   bool
	limit     int64 // maximum rows to return; 0 = no limit
	named     bool  // the client named the portal, so it outlives this result
	count     int64
	tag       string
	err       error
	lastCtx   context.Context // context of the last Next; also bounds Close
}

// Fields describes the columns, also for COPY. It returns nil if the statement returns no rows.
func (r *rows) Fields() []result.Field { return r.fields }

// Tag returns the command tag, which is valid after io.EOF.
func (r *rows) Tag() string { return r.tag }

// Copy reports whether the statement was COPY TO STDOUT. Each row is then one Encoded value: a CopyData payload.
func (r *rows) Copy() bool { return r.copying }

// Next returns the next batch of Encoded columns.
func (r *rows) Next(ctx context.Context) (*result.Batch, error) {
	r.wire.mu.Lock()
	defer r.wire.mu.Unlock()
	r.lastCtx = ctx
	for {
		if len(r.held) > 0 {
			b := r.held[0]
			if r.held = r.held[1:]; len(r.held) == 0 {
				r.size = 0
			}
			return b, nil
		}
		if r.err != nil {
			return nil, r.err
		}
		if r.done || r.closed {
			return nil, io.EOF
		}
		if err := r.readMore(ctx); err != nil {
			return nil, err
		}
	}
}

// start executes the portal and reads the first batch.
func (r *rows) start() (result.Rows, error) {
	err := r.fetch()
	if err == nil {
		err = r.readBatch()
	}
	if err != nil { // a failed *rows must not become a non-nil interface
		return nil, err
	}
	return r, nil
}

// readMore continues the current fetch or starts a new one.
func (r *rows) readMore(ctx context.Context) error {
	if r.wire.dead != nil {
		return r.wire.dead
	}
	if err := r.wire.interrupted(ctx); err != nil {
		return r.fail(err)
	}
	defer r.wire.watch(ctx)()
	if err := r.wire.drainActive(r); err != nil && r.wire.dead != nil {
		return err
	}
	if r.wire.active != r {
		if r.txEpoch != r.wire.txEpoch {
			r.err = sqlerr.New(sqlerr.InvalidCursorName, "portal does not exist").
				WithHint("Read a result before its transaction ends.")
			return r.err
		}
		if err := r.fetch(); err != nil {
			return r.fail(err)
		}
	}
	return r.readBatch()
}

// fetch requests more rows and makes r the active result.
func (r *rows) fetch() error {
	most := int64(fetchRows)
	if r.limit > 0 {
		most = min(most, r.limit-r.count)
	}
	r.wire.send(&pgproto3.Execute{Portal: r.portal, MaxRows: uint32(most)}, &pgproto3.Flush{})
	r.wire.active = r
	return r.wire.flush()
}

func (r *rows) readBatch() error {
	b := r.newBatch()
	for b.rows < batchRows && b.bytes < batchBytes {
		msg, err := r.wire.receive()
		if err != nil {
			r.queue(b)
			return r.fail(err)
		}

		switch m := msg.(type) {
		case *pgproto3.ParseComplete, *pgproto3.BindComplete, *pgproto3.CopyDone:
		case *pgproto3.DataRow:
			b.add(m.Values)
		case *pgproto3.CopyOutResponse:
			r.copying, r.fields = true, copyFields(m)
		case *pgproto3.CopyData:
			b.add([][]byte{m.Data})
		case *pgproto3.CopyInResponse:
			return r.refuseCopyIn()
		case *pgproto3.PortalSuspended:
			r.wire.active = nil
			r.queue(b)
			r.done = r.limit > 0 && r.count >= r.limit
			return nil
		case *pgproto3.CommandComplete:
			r.queue(b)
			return r.finish(string(m.CommandTag))
		case *pgproto3.EmptyQueryResponse:
			return r.finish("")
		default:
			return r.fail(r.wire.unexpected(m))
		}
	}
	r.queue(b)
	return nil
}

// copyFields returns a field for each column of a COPY: bytea in binary format, otherwise text.
func copyFields(m *pgproto3.CopyOutResponse) []result.Field {
	out := make([]result.Field, len(m.ColumnFormatCodes))
	for i := range out {
		out[i].TypeOID = types.Text
		if m.OverallFormat == 1 {
			out[i].TypeOID = types.Bytea
		}
	}
	return out
}

// finish records the command tag. The row count is replaced, because the server counts only the last fetch.
func (r *rows) finish(tag string) error {
	r.wire.active, r.done, r.tag = nil, true, tag
	for _, verb := range []string{"SELECT ", "FETCH "} {
		if strings.HasPrefix(tag, verb) && (r.fields != nil || r.named) {
			r.tag = verb + strconv.FormatInt(r.count, 10)
		}
	}
	if !r.named {
		r.wire.be.fe.Send(&pgproto3.Close{ObjectType: 'P', Name: r.portal})
	}
	return r.wire.commandComplete(tag)
}

func (r *rows) fail(err error) error {
	if r.wire.active == r {
		r.wire.active = nil
	}
	r.err = err
	return err
}

func (r *rows) refuseCopyIn() error {
	r.wire.send(&pgproto3.CopyFail{Message: "COPY FROM STDIN is not supported"})
	if err := r.wire.flush(); err != nil {
		return r.fail(err)
	}
	if _, err := r.wire.receive(); r.wire.dead != nil {
		return r.fail(err)
	}
	return r.fail(sqlerr.New(sqlerr.FeatureNotSupported, "COPY FROM STDIN is not supported").
		WithHint("The shadow is read-only. Write to the primary."))
}

func (r *rows) readAll() error {
	for !r.done && r.err == nil {
		if r.wire.active != r {
			if err := r.fetch(); err != nil {
				return err
			}
		}
		if err := r.drain(); err != nil {
			return err
		}
	}
	return r.err
}

func (r *rows) texts() [][]*string {
	var out [][]*string
	for _, b := range r.held {
		for i := range b.Len {
			row := make([][]byte, len(b.Columns))
			for c := range b.Columns {
				row[c] = b.Columns[c].Bytes[i]
			}
			out = append(out, asText(row))
		}
	}
	return out
}

func asText(row [][]byte) []*string {
	out := make([]*string, len(row))
	for i, v := range row {
		if v != nil {
			out[i] = new(string(v))
		}
	}
	return out
}

// drain buffers the rest of the fetch, because another statement needs the connection. If the result is too large, the
// next read of this result fails, and the other statement proceeds.
func (r *rows) drain() error {
	for r.wire.active == r {
		if err := r.readBatch(); err != nil {
			if r.wire.dead != nil {
				return err
			}
			return nil // Next returns this result's error
		}
		if r.size > heldBytes {
			r.held, r.size = nil, 0
			if r.err == nil {
				r.err = sqlerr.New(sqlerr.OutOfMemory, "unread result exceeds %d MB", heldBytes>>20).
					WithDetail("Another statement ran before the result was read.").
					WithHint("Read a result to its end first, or use a cursor.")
			}
		}
	}
	return nil
}

// Close discards the remaining rows. The portal is closed with the next message.
func (r *rows) Close() error {
	r.wire.mu.Lock()
	defer r.wire.mu.Unlock()
	if r.closed {
		return nil
	}
	r.closed = true
	r.held = nil
	if r.wire.dead != nil {
		return nil
	}
	if r.wire.active == r && r.lastCtx != nil {
		defer r.wire.watch(r.lastCtx)()
	}

	for r.wire.active == r {
		if err := r.readBatch(); err != nil {
			break
		}
	}
	if !r.named && !r.done && r.err == nil && r.wire.dead == nil && r.txEpoch == r.wire.txEpoch {
		r.wire.be.fe.Send(&pgproto3.Close{ObjectType: 'P', Name: r.portal})
	}
	return nil
}

// batch collects rows. It copies the values, as the next message overwrites them.
type batch struct {
	columns []result.Column
	arena   []byte
	rows    int
	bytes   int // of values and their slice headers
	guess   int // expected number of rows
}

// newBatch sizes its buffer from the previous batch, so small results allocate little and large ones rarely reallocate.
func (r *rows) newBatch() *batch {
	return &batch{arena: make([]byte, 0, min(r.lastBytes+r.lastBytes/8+256, 2*batchBytes)), guess: r.lastLen}
}

func (b *batch) add(values [][]byte) {
	if b.columns == nil {
		b.columns = make([]result.Column, len(values))
		for i := range b.columns {
			b.columns[i] = result.Column{Kind: result.Encoded, Bytes: make([][]byte, 0, b.guess)}
		}
	}
	for i, v := range values {
		var kept []byte
		if v != nil {
			if cap(b.arena)-len(b.arena) < len(v) {
				b.arena = make([]byte, 0, max(min(2*cap(b.arena), batchBytes), len(v)))
			}
			start := len(b.arena)
			b.arena = append(b.arena, v...)
			kept = b.arena[start:len(b.arena):len(b.arena)]
		}
		b.columns[i].Bytes = append(b.columns[i].Bytes, kept)
		b.bytes += len(v) + 24
	}
	b.rows++
}

func (r *rows) queue(b *batch) {
	if b.rows == 0 || r.closed {
		return
	}
	r.held = append(r.held, &result.Batch{Len: b.rows, Columns: b.columns})
	r.lastLen, r.lastBytes = b.rows, b.bytes-24*b.rows*len(b.columns)
	r.size += b.bytes
	r.count += int64(b.rows)
}
