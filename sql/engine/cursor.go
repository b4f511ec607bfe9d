package engine

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// maxCursorBytes limits the rows buffered by one scrollable cursor, and maxAllCursorBytes those of all cursors. As in
// PostgreSQL, a cursor declared with neither SCROLL nor NO SCROLL can move backward, but only until it has read
// maxImplicitScrollBytes bytes.
const (
	maxCursorBytes         = 64 << 20
	maxAllCursorBytes      = 512 << 20
	maxImplicitScrollBytes = 16 << 20
)

// cursor is a query over the shadow that stays open between FETCHes.
type cursor struct {
	name, text     string // of its placeholder cursor on the mirror
	fields         []result.Field
	portal         session.Portal
	rows           result.Rows // nil before a portal's first FETCH or Execute
	scroll, binary bool
	implicitScroll bool // scrollable without being declared SCROLL

	at             int64 // current row, from 1; 0 is before the first, read+1 after the last
	busy           *scan // the FETCH in progress
	abandoned      bool  // the client abandoned that FETCH; the next one skips its rest
	failed, closed bool

	pieces    []piece       // the last batch or, if scrollable, as many as fit
	size      int           // bytes in pieces
	kept      *atomic.Int64 // bytes buffered by all scrollable cursors
	read      int64         // rows read so far
	exhausted bool          // all rows have been read
}

// piece is a batch and the number of its first row.
type piece struct {
	start int64
	batch *result.Batch
	size  int
}

func (c *cursor) close() {
	if c.closed {
		return
	}
	c.closed = true
	if c.rows != nil {
		_ = c.rows.Close() // errors of an abandoned query are irrelevant
	}
	_ = c.portal.Close()
	c.keep(-c.size)
	c.pieces = nil
}

// keep adjusts the buffer accounting by size bytes.
func (c *cursor) keep(size int) {
	c.size += size
	c.kept.Add(int64(size))
}

// pull reads the next batch, or returns io.EOF.
func (c *cursor) pull(ctx context.Context) error {
	if c.exhausted {
		return io.EOF
	}
	b, err := c.rows.Next(ctx)
	if err != nil {
		c.exhausted = errors.Is(err, io.EOF)
		return err
	}

	if !c.scroll {
		c.pieces = append(c.pieces[:0], piece{c.read, b, 0})
	} else {
		kept, size := b.Copy()
		c.pieces = append(c.pieces, piece{c.read, kept, size})
		c.keep(size)
		full := func(limit int) bool { return c.size > limit || c.kept.Load() > maxAllCursorBytes }
		if c.implicitScroll && full(maxImplicitScrollBytes) {
			c.scroll = false
			c.keep(-c.size)
			c.pieces = slices.Delete(c.pieces, 0, len(c.pieces)-1)
		}
		for ; len(c.pieces) > 1 && full(maxCursorBytes); c.pieces = c.pieces[1:] {
			c.keep(-c.pieces[0].size)
			c.pieces[0] = piece{} // release the rows; the backing array remains
		}
	}
	c.read += int64(b.Len)
	return nil
}

// find returns the piece that holds a zero-based row, or io.EOF if the result is shorter.
func (c *cursor) find(ctx context.Context, row int64) (piece, error) {
	for row >= c.read {
		if err := c.pull(ctx); err != nil {
			return piece{}, err
		}
	}
	for _, p := range slices.Backward(c.pieces) {
		if row >= p.start {
			return p, nil
		}
	}
	return piece{}, sqlerr.New(sqlerr.ProgramLimitExceeded, "cursor \"%s\" no longer has these rows", c.name).
		WithDetail("It keeps the last %d MB that it read, and all cursors together %d MB.", maxCursorBytes>>20, maxAllCursorBytes>>20).
		WithHint("Select fewer rows, or reverse their order.")
}

var errForward = sqlerr.New(sqlerr.ObjectNotInState, "cursor can only scan forward").
	WithHint("Declare it with SCROLL option to enable backward scan.")

// scan is a move of the cursor over some rows, in one direction.
type scan struct {
	c       *cursor
	forward bool
	left    int64
	next    int64 // next row to return, zero-based
	done    int64
}

func (c *cursor) scan(forward bool, count int64) (*scan, error) {
	if forward {
		return &scan{c: c, forward: true, left: count, next: c.at}, nil
	}
	if !c.scroll {
		return nil, errForward
	}
	return &scan{c: c, left: count, next: c.at - 2}, nil
}

// batch returns the next rows, or io.EOF at the end of the move.
func (s *scan) batch(ctx context.Context) (*result.Batch, error) {
	if s.left == 0 || s.next < 0 {
		return nil, io.EOF
	}
	p, err := s.c.find(ctx, s.next)
	if err != nil {
		return nil, err
	}
	at := int(s.next - p.start)
	n := 1
	if s.forward {
		n = int(min(int64(p.batch.Len-at), s.left))
	}
	s.step(int64(n))
	return p.batch.Slice(at, n), nil
}

func (s *scan) step(n int64) {
	s.done += n
	s.left -= n
	if s.forward {
		s.next += n
	} else {
		s.next -= n
	}
}

// finish positions the cursor at the end of the move, or outside the result if the rows ran out.
func (s *scan) finish() {
	c := s.c
	c.busy, c.abandoned = nil, false
	switch {
	case s.forward && s.left > 0:
		c.at = c.read + 1
	case s.forward:
		c.at += s.done
	case s.left > 0:
		c.at = 0
	default:
		c.at -= s.done
	}
}

// run advances over the remaining rows without returning them, and finishes the move.
func (s *scan) run(ctx context.Context) (int64, error) {
	if !s.forward {
		s.step(min(s.left, max(s.next+1, 0)))
	}
	for s.forward && s.left > 0 {
		if n := min(s.left, s.c.read-s.next); n > 0 {
			s.step(n)
		} else if err := s.c.pull(ctx); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return 0, err
		}
	}
	s.finish()
	return s.done, nil
}

func (c *cursor) move(ctx context.Context, forward bool, count int64) (int64, error) {
	s, err := c.scan(forward, count)
	if err != nil {
		return 0, err
	}
	return s.run(ctx)
}

// fail makes the cursor unusable, as any error does in PostgreSQL.
func (c *cursor) fail(err error) error {
	c.failed, c.busy = true, nil
	result.Pause(c.rows)
	return err
}

func (c *cursor) rewind() error {
	if c.at > 0 && !c.scroll {
		return errForward
	}
	c.at = 0
	return nil
}

func (c *cursor) onRow() bool { return c.at > 0 && c.at <= c.read }

// seek positions the cursor for a FETCH and returns the scan that yields its rows.
func (c *cursor) seek(ctx context.Context, f rewrite.Fetch) (*scan, error) {
	var err error
	n := f.Count
	switch {
	case f.Direction == rewrite.Absolute && n >= 0:
		if n-1 >= c.at { // no rewind is needed
			_, err = c.move(ctx, true, n-1-c.at)
		} else if err = c.rewind(); err == nil && n > 1 {
			_, err = c.move(ctx, true, n-1)
		}
		n = min(n, 1)
	case f.Direction == rewrite.Absolute:
		if _, err = c.move(ctx, true, rewrite.All); err == nil && n < -1 {
			_, err = c.move(ctx, false, -n-1)
		}
		n = -1
	case f.Direction == rewrite.Relative && n > 1:
		_, err = c.move(ctx, true, n-1)
		n = 1
	case f.Direction == rewrite.Relative && n < -1:
		_, err = c.move(ctx, false, -n-1)
		n = -1
	case f.Direction == rewrite.Backward:
		n = -n
	}
	if err != nil {
		return nil, err
	}

	if n == 0 && f.Direction != rewrite.Absolute && c.onRow() { // refetch the current row
		if _, err := c.move(ctx, false, 1); err != nil {
			return nil, err
		}
		n = 1
	}
	if n < 0 {
		return c.scan(false, -n)
	}
	return c.scan(true, n)
}

// moved executes MOVE and returns the count that PostgreSQL would report.
func (c *cursor) moved(ctx context.Context, f rewrite.Fetch) (int64, error) {
	switch {
	case f.Count == 0 && f.Direction != rewrite.Absolute && c.onRow():
		return 1, nil
	case f.Count == 0 && f.Direction != rewrite.Absolute:
		return 0, nil
	case f.Direction == rewrite.Backward && f.Count == rewrite.All:
		return max(c.at-1, 0), c.rewind()
	}
	s, err := c.seek(ctx, f)
	if err != nil {
		return 0, err
	}
	return s.run(ctx)
}
