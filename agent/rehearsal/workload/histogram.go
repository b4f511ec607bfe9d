package workload

import (
	"math/bits"
	"time"
)

// histogram counts durations in 16 buckets per doubling, so a quantile has an error of at most 3%.
type histogram struct {
	counts [61 * 16]uint32
	total  int64
}

func (h *histogram) add(d time.Duration) {
	h.counts[bucket(d)]++
	h.total++
}

func (h *histogram) merge(o *histogram) {
	for i, n := range o.counts {
		h.counts[i] += n
	}
	h.total += o.total
}

// bucket uses the position of the highest bit and the four bits below it.
func bucket(d time.Duration) int {
	v := uint64(max(d, 16))
	n := bits.Len64(v) - 5
	return n*16 + int(v>>n&15)
}

// quantile returns the middle of the bucket that holds quantile q, or 0 if the histogram is empty.
func (h *histogram) quantile(q float64) time.Duration {
	rank := int64(q*float64(h.total) + 0.5)
	for i, n := range h.counts {
		if rank -= int64(n); rank <= 0 && h.total > 0 && n > 0 {
			low := uint64(16+i%16) << (i / 16)
			return time.Duration(low + uint64(1)<<(i/16)/2)
		}
	}
	return 0
}
