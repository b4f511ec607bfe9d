package sampler

import (
	"context"
	"fmt"
	"math"
	"time"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/forecast/series"
)

// Heaps below bloatFloor are skipped, because their estimates would be noise.
const (
	bloatInterval = time.Hour
	bloatFloor    = 10 << 20
)

// The layout of a heap page and its rows (PostgreSQL manual, Database Page Layout).
const (
	pageHeader  = 24
	linePointer = 4
	rowHeader   = 23
	maxAlign    = 8
	shortValue  = 127 // varlena values up to this size have a 1-byte header and no alignment
)

// column holds a column's statistics. length is negative for variable-length types; width is the mean stored width.
type column struct {
	length, alignment int
	nulls, width      float64
}

// heap holds a table's catalog statistics. natts includes dropped columns.
type heap struct {
	block, pages, tuples, fillfactor float64
	natts                            int
	columns                          []column
}

// readBloat estimates the unused space in the heaps of large tables. Indexes and TOAST are not estimated.
func (s *Sampler) readBloat(ctx context.Context, b *batch) error {
	heaps, err := catalog.Heaps(ctx, s.conn, s.objects, bloatFloor)
	if err != nil {
		return fmt.Errorf("read statistics of columns: %w", err)
	}
	for _, t := range heaps {
		h := heap{block: t.BlockSize, pages: t.Pages, tuples: t.Tuples, fillfactor: t.FillFactor, natts: t.Attributes}
		for i := range t.Lengths {
			h.columns = append(h.columns, column{t.Lengths[i], t.Alignments[i], t.Nulls[i], t.Widths[i]})
		}
		b.add(series.VolumeBloatBytes, t.Table, h.bloat())
	}
	return nil
}

// bloat returns the size of the pages that the live rows would not need at the table's fill factor. It uses mean
// widths, like check_postgres and pgsql-bloat-estimation, and adds PostgreSQL's alignment padding.
func (h *heap) bloat() float64 {
	perPage := max(1, math.Floor((h.block*h.fillfactor/100-pageHeader)/(linePointer+h.row())))
	return max(0, h.pages-math.Ceil(h.tuples/perPage)) * h.block
}

// row returns the expected length of a row, including its header.
func (h *heap) row() float64 {
	whole := 1.0 // fraction of rows without NULLs
	if len(h.columns) < h.natts {
		whole = 0
	}
	at := offset{known: maxAlign}
	for _, c := range h.columns {
		whole *= 1 - c.nulls
		if c.nulls < 1 {
			at.add(c)
		}
	}
	at.align(maxAlign, 1)
	bitmap := math.Ceil((rowHeader+math.Ceil(float64(h.natts)/8))/maxAlign) * maxAlign
	return whole*(rowHeader+1) + (1-whole)*bitmap + at.bytes
}

// offset is the expected position of the next column. Its remainder modulo known, a power of two, is certain.
type offset struct {
	bytes            float64
	known, remainder int
}

func (o *offset) add(c column) {
	present := 1 - c.nulls
	if c.length > 0 || c.width > shortValue {
		o.align(c.alignment, present)
	}
	if c.length < 0 || c.nulls > 0 {
		o.bytes += present * c.width
		o.known, o.remainder = 1, 0
		return
	}
	o.bytes += float64(c.length)
	o.remainder = (o.remainder + c.length) % o.known
}

// align adds the expected padding for the fraction of rows that have the column. All offsets consistent with the known
// remainder are treated as equally likely.
func (o *offset) align(to int, share float64) {
	step := min(to, o.known)
	o.bytes += share * (float64((step-o.remainder%step)%step) + float64(to-step)/2)
	if to > o.known {
		o.known, o.remainder = to, 0
	} else {
		o.remainder = (o.remainder + (step-o.remainder%step)%step) % o.known
	}
}
