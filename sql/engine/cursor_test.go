package engine

import (
	"context"
	"errors"
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"weak"

	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

// wideRows are rows of 8 MB, one a batch.
type wideRows struct{ left int }

func (w *wideRows) Fields() []result.Field { return nil }
func (w *wideRows) Tag() string            { return "" }
func (w *wideRows) Close() error           { return nil }

func (w *wideRows) Next(context.Context) (*result.Batch, error) {
	if w.left == 0 {
		return nil, io.EOF
	}
	w.left--
	return &result.Batch{Len: 1, Columns: []result.Column{{Kind: result.Text, Bytes: [][]byte{make([]byte, 8<<20)}}}}, nil
}

// TestCursorMemory holds that a scrollable cursor keeps no more than its bound, refuses what it has dropped, and goes
// forward all the same.
func TestCursorMemory(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	var kept atomic.Int64
	c := &cursor{name: "c", portal: &foreshadowStatement{}, rows: &wideRows{left: 20}, scroll: true, kept: &kept}
	if n, err := c.move(ctx, true, 14); n != 14 || err != nil || c.size > maxCursorBytes || len(c.pieces) != 7 {
		t.Errorf("moved %d, %v: %d pieces of %d bytes", n, err, len(c.pieces), c.size)
	}

	oldest := weak.Make(c.pieces[0].batch)
	if n, err := c.move(ctx, true, 1); n != 1 || err != nil {
		t.Errorf("moved %d, %v", n, err)
	}
	runtime.GC()
	if oldest.Value() != nil {
		t.Error("rows that it has dropped are still in memory")
	}

	for _, step := range []struct {
		f    rewrite.Fetch
		code string
	}{
		{rewrite.Fetch{Direction: rewrite.Absolute, Count: 10}, ""},
		{rewrite.Fetch{Direction: rewrite.Absolute, Count: 1}, sqlerr.ProgramLimitExceeded},
		{rewrite.Fetch{Direction: rewrite.Absolute, Count: 20}, ""},
	} {
		s, err := c.seek(ctx, step.f)
		if err == nil {
			if _, err = s.batch(ctx); err == nil {
				s.finish()
			}
		}
		if sqlerr.Code(err) != step.code {
			t.Errorf("%+v: %v", step.f, err)
		}
	}

	if s, err := c.scan(true, 1); err != nil {
		t.Error(err)
	} else if _, err := s.batch(ctx); !errors.Is(err, io.EOF) {
		t.Errorf("behind the last row: %v", err)
	}

	other := &cursor{name: "other", portal: &foreshadowStatement{}, rows: &wideRows{left: 20}, scroll: true, kept: &kept}
	kept.Add(maxAllCursorBytes)
	if _, err := other.move(ctx, true, 15); err != nil || len(other.pieces) != 1 {
		t.Errorf("%v: %d pieces, though other cursors keep all there is to keep", err, len(other.pieces))
	}
	c.close()
	other.close()
	if kept.Load() != maxAllCursorBytes {
		t.Errorf("closed cursors keep %d bytes", kept.Load()-maxAllCursorBytes)
	}
}

// TestCursorUnasked holds that a cursor declared without SCROLL goes back while little was read, and only forward later.
func TestCursorUnasked(t *testing.T) {
	t.Parallel()
	var kept atomic.Int64
	c := &cursor{name: "c", portal: &foreshadowStatement{}, rows: &wideRows{left: 20}, scroll: true, implicitScroll: true, kept: &kept}
	if n, err := c.move(t.Context(), true, 1); n != 1 || err != nil {
		t.Errorf("moved %d, %v", n, err)
	}

	oldest := weak.Make(c.pieces[0].batch)
	for _, step := range []struct {
		forward     bool
		count, want int64
		code        string
	}{
		{false, 1, 0, ""}, {true, 6, 6, ""}, {false, 1, 0, sqlerr.ObjectNotInState}, {true, 20, 14, ""},
	} {
		if n, err := c.move(t.Context(), step.forward, step.count); n != step.want || sqlerr.Code(err) != step.code {
			t.Errorf("%+v: moved %d, %v", step, n, err)
		}
	}

	runtime.GC()
	if oldest.Value() != nil {
		t.Error("rows that it has given up are still in memory")
	}
	c.close()
	if kept.Load() != 0 {
		t.Errorf("it keeps %d bytes", kept.Load())
	}
}
