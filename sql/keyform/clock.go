package keyform

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// Clock describes the time in a key: the number of ticks since an epoch.
type Clock struct {
	Tick  float64 // in seconds
	Epoch float64 // in seconds since 1970

	// In a text, the ticks are the first Width of its last Length characters, without the hyphens of a UUID.
	Digits        string
	Width, Length int
	fixed         []Span // the characters after the ticks that are not free, such as a version

	// In a number, the ticks are followed by this many bits. Their value is Node plus a counter that stays below Counters.
	Bits           int
	Node, Counters int64
}

const (
	decimal   = "0123456789"
	lower     = "abcdefghijklmnopqrstuvwxyz"
	upper     = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	crockford = decimal + "ABCDEFGHJKMNPQRSTVWXYZ"
)

// Hexadecimal is the alphabet of UUIDs and of most digests.
const Hexadecimal = decimal + "abcdef"

// uuidClock describes a UUIDv7, and a ULID that is stored as a UUID.
var uuidClock = Clock{Tick: 0.001, Digits: Hexadecimal, Width: 12, Length: 32}

var tokenClocks = []Clock{
	{Tick: 0.001, Digits: Hexadecimal, Width: 12, Length: 32, fixed: []Span{{13, 1}, {17, 1}}},                       // UUIDv7
	{Tick: 0.001, Digits: crockford, Width: 10, Length: 26},                                                          // ULID
	{Tick: 0.001, Digits: strings.ToLower(crockford), Width: 10, Length: 26, fixed: []Span{{11, 1}, {14, 1}}},        // TypeID
	{Tick: 0.001, Epoch: -12 * math.Pow(36, 8) / 1000, Digits: decimal + lower, Width: 9, Length: 25},                // CUID, with its c
	{Tick: 1, Digits: Hexadecimal, Width: 8, Length: 24},                                                             // ObjectId
	{Tick: 0.125, Digits: decimal + lower[:22], Width: 7, Length: 20, fixed: []Span{{20, 1}}},                        // xid
	{Tick: math.Pow(62, 20) / math.Pow(2, 128), Epoch: 1.4e9, Digits: decimal + upper + lower, Width: 7, Length: 27}, // KSUID
}

// snowflakeClocks can be recognized without creation times.
var snowflakeClocks = []Clock{
	{Tick: 0.001, Bits: 16},                        // Mastodon
	{Tick: 0.001, Bits: 22, Epoch: 1288834974.657}, // Twitter
	{Tick: 0.001, Bits: 22, Epoch: 1420070400},     // Discord
}

// Seconds returns SQL for the time in a key, in seconds since 1970. It is valid in PostgreSQL and in DuckDB.
func (c *Clock) Seconds(key string) string {
	if c.Digits == "" {
		return c.FromTicks(fmt.Sprintf("floor(CAST(%s AS float8) / %d)", key, 1<<c.Bits))
	}

	text := "CAST(" + key + " AS text)"
	if c.Length == uuidClock.Length {
		text = "lower(replace(" + text + ", '-', ''))"
	}
	ticks := "CAST(0 AS float8)"
	for i := range c.Width {
		ticks = fmt.Sprintf("(%s * %d + strpos(%s, substr(right(%s, %d), %d, 1)) - 1)", ticks, len(c.Digits),
			quote.Literal(c.Digits), text, c.Length, i+1)
	}
	return c.FromTicks(ticks)
}

// FromTicks returns SQL that converts ticks to seconds since 1970.
func (c *Clock) FromTicks(ticks string) string {
	return fmt.Sprintf("(%s * CAST(%g AS float8) + CAST(%.3f AS float8))", ticks, c.Tick, c.Epoch)
}

// Ticks returns SQL that converts seconds since 1970 to ticks.
func (c *Clock) Ticks(seconds string) string {
	return fmt.Sprintf("CAST(floor((%s - %.3f) / %g) AS bigint)", seconds, c.Epoch, c.Tick)
}

// Bounds of plausible times, in seconds.
const (
	earliestKey = 1104537600 // 2005
	day         = 24 * 60 * 60
	minTimeSpan = 600 // of the creation times from which the layout of a number is derived
)

// findTextClock returns the first clock that gives plausible times.
func findTextClock(s Sample, clocks []Clock) *Clock {
	for _, c := range clocks {
		var times []float64
		for _, key := range s.Keys {
			times = append(times, c.readText(key))
		}
		if !s.arePlausible(times) {
			continue
		}
		if offset, ok := s.offsetOf(times); ok {
			c.Epoch += offset
		}
		return &c
	}
	return nil
}

// readText returns the time in a key, or 0 if the key has another layout.
func (c *Clock) readText(key string) float64 {
	if len(key) < c.Length {
		return 0
	}
	var ticks float64
	for i, character := range key[len(key)-c.Length:] {
		digit := strings.IndexRune(c.Digits, character)
		if digit < 0 {
			return 0
		}
		if i < c.Width {
			ticks = ticks*float64(len(c.Digits)) + float64(digit)
		}
	}
	return c.Epoch + ticks*c.Tick
}

// findNumberClock recognizes snowflakes. With creation times, they can have any epoch and any usual layout.
func findNumberClock(s Sample, numbers []int64) *Clock {
	read := func(c Clock) (times []float64) {
		for _, n := range numbers {
			times = append(times, c.Epoch+float64(n>>c.Bits)*c.Tick)
		}
		return times
	}

	if s.Created == nil || s.timeSpan() < minTimeSpan {
		for _, c := range snowflakeClocks {
			times := read(c)
			if s.arePlausible(times) && slices.Max(times) > float64(s.Now.Unix())-30*day {
				return c.withNode(numbers)
			}
		}
		return nil
	}

	clocks := []Clock{{Tick: 0.01, Bits: 24}} // Sonyflake
	for width := 8; width <= 24; width++ {
		clocks = append(clocks, Clock{Tick: 0.001, Bits: width})
	}
	for _, c := range clocks {
		if offset, ok := s.offsetOf(read(c)); ok {
			c.Epoch = offset
			return c.withNode(numbers)
		}
	}
	return nil
}

// minCounterBits leaves room for the rows of one tick, even if the sample shows no counter.
const minCounterBits = 10

// withNode returns the clock with the bits after the ticks that all numbers share, such as that of a shard.
func (c *Clock) withNode(numbers []int64) *Clock {
	mask := int64(1)<<c.Bits - 1
	var varying int64
	for _, n := range numbers {
		varying |= (n ^ numbers[0]) & mask
	}

	c.Counters = 1 << min(c.Bits, max(minCounterBits, bits.Len64(uint64(varying))))
	c.Node = numbers[0] & mask &^ (c.Counters - 1)
	return c
}

// isNearlyAll reports whether a number of keys is at least 95% of the sample.
func (s Sample) isNearlyAll(keys int) bool {
	return len(s.Keys) >= minKeys && 20*keys >= 19*len(s.Keys)
}

// arePlausible reports whether times vary, and lie in the recent past.
func (s Sample) arePlausible(times []float64) bool {
	plausible := 0
	for _, at := range times {
		if at >= earliestKey && at <= float64(s.Now.Unix())+day {
			plausible++
		}
	}
	return s.isNearlyAll(plausible) && slices.Min(times) < slices.Max(times)
}

func (s Sample) timeSpan() float64 {
	sorted := slices.Sorted(slices.Values(s.Created))
	return sorted[len(sorted)*9/10] - sorted[len(sorted)/10]
}

// offsetOf returns the difference between the creation times and the times in the keys, if it is constant.
func (s Sample) offsetOf(times []float64) (offset float64, isConstant bool) {
	if s.Created == nil {
		return 0, false
	}
	var offsets []float64
	for i, at := range times {
		offsets = append(offsets, s.Created[i]-at)
	}
	slices.Sort(offsets)
	offset = offsets[len(offsets)/2]

	tolerance := max(2, s.timeSpan()/200)
	equal := 0
	for _, other := range offsets {
		if math.Abs(other-offset) <= tolerance {
			equal++
		}
	}
	return offset, s.isNearlyAll(equal)
}
