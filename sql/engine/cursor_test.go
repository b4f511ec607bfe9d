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

// It refuses to return to dropped rows, but still moves forward.
func TestScrollCursorDropsRowsBeyondItsMemoryBound(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	var kept atomic.Int64
	c := &cursor{name: "c", portal: &foreshadowStatement{}, rows: &wideRows{left: 20}, scroll: true, kept: &kept}
	if n, err := c.move(ctx, true, 14); n != 14 || err != nil || c.size > maxCursorBytes || len(c.pieces) != 7 {
		t.Errorf("moved %d, %v: %d pieces of %d bytes, want 14 rows and 7 pieces within the bound",
			n, err, len(c.pieces), c.size)
	}

	oldest := weak.Make(c.pieces[0].batch)
	if n, err := c.move(ctx, true, 1); n != 1 || err != nil {
		t.Errorf("move = %d, %v, want 1", n, err)
	}
	runtime.GC()
	if oldest.Value() != nil {
		t.Error("the cursor's dropped rows are still in memory")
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
			t.Errorf("fetch %+v: error = %v, want SQLSTATE %q", step.f, err, step.code)
		}
	}

	if s, err := c.scan(true, 1); err != nil {
		t.Error(err)
	} else if _, err := s.batch(ctx); !errors.Is(err, io.EOF) {
		t.Errorf("read after the last row = %v, want EOF", err)
	}

	other := &cursor{name: "other", portal: &foreshadowStatement{}, rows: &wideRows{left: 20}, scroll: true, kept: &kept}
	kept.Add(maxAllCursorBytes)
	if _, err := other.move(ctx, true, 15); err != nil || len(other.pieces) != 1 {
		t.Errorf("move with the shared budget used up: %v, %d pieces kept, want 1", err, len(other.pieces))
	}
	c.close()
	other.close()
	if kept.Load() != maxAllCursorBytes {
		t.Errorf("closed cursors keep %d bytes, want 0", kept.Load()-maxAllCursorBytes)
	}
}

func TestCursorWithoutScrollMovesBackOnlyWhileSmall(t *testing.T) {
	t.Parallel()
	var kept atomic.Int64
	c := &cursor{name: "c", portal: &foreshadowStatement{}, rows: &wideRows{left: 20}, scroll: true, implicitScroll: true, kept: &kept}
	if n, err := c.move(t.Context(), true, 1); n != 1 || err != nil {
		t.Errorf("move = %d, %v, want 1", n, err)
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
			t.Errorf("%+v: moved %d, %v, want %d and SQLSTATE %q", step, n, err, step.want, step.code)
		}
	}

	runtime.GC()
	if oldest.Value() != nil {
		t.Error("the cursor's dropped rows are still in memory")
	}
	c.close()
	if kept.Load() != 0 {
		t.Errorf("the closed cursor keeps %d bytes, want 0", kept.Load())
	}
}
