package verify

import (
	"sync"
	"time"
)

const day = 24 * time.Hour

// Budget limits the time for which scheduled comparisons hold snapshots on a primary in each UTC day. The verifiers of
// all its databases share one.
type Budget struct {
	Daily time.Duration // 0 means no limit

	mu   sync.Mutex
	used usage
}

// usage is the part of a day's budget that has been spent.
type usage struct {
	Day   time.Time
	Spent time.Duration
}

// spend adds to the usage of the current day, and returns it.
func (b *Budget) spend(now time.Time, took time.Duration) usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	if today := now.UTC().Truncate(day); !b.used.Day.Equal(today) {
		b.used = usage{Day: today}
	}
	b.used.Spent += took
	return b.used
}

// restore accounts for the usage that a verifier has stored, which includes that of the others.
func (b *Budget) restore(now time.Time, stored usage) {
	today := b.spend(now, 0).Day
	b.mu.Lock()
	defer b.mu.Unlock()
	if stored.Day.Equal(today) {
		b.used.Spent = max(b.used.Spent, stored.Spent)
	}
}

// renewal returns the start of the next day, and whether comparisons must wait for it.
func (b *Budget) renewal(now time.Time) (at time.Time, exhausted bool) {
	used := b.spend(now, 0)
	return used.Day.Add(day), b.Daily > 0 && used.Spent >= b.Daily
}
