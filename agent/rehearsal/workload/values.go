package workload

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"
)

// source returns a parameter's value for one call, in PostgreSQL's text format.
type source func(d draw) []byte

// draw is the random seed of one call. Statements of a transaction share it, so that they target the same rows.
type draw uint64

// number returns a pseudorandom number determined by d and the arguments (splitmix64).
func (d draw) number(of ...uint64) uint64 {
	x := uint64(d)
	for _, v := range of {
		x += v*0x9e3779b97f4a7c15 + 0x632be59bd9b4e019
		x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
		x = (x ^ x>>27) * 0x94d049bb133111eb
		x ^= x >> 31
	}
	return x
}

// share is like number, but returns a value in [0, 1).
func (d draw) share(of ...uint64) float64 { return float64(d.number(of...)>>11) / (1 << 53) }

// recipe generates the values of one statement's parameters.
type recipe struct {
	statement.Statement
	expected float64 // rows per call
	measured bool    // expected was measured on the primary; otherwise it is 0
	isNew    bool    // production does not run it yet
	now      string  // SQL for the current time of the data
	mentions []*mention
	joined   []*origin  // origins with several relations
	choices  [][]source // per parameter, most likely source first
	pool     pool       // the calibration result; if empty, each first choice is used
	guessed  []int      // parameter numbers
	stored   []int      // indexes of the parameters whose values are written
	fresh    []int      // indexes of the parameters that get new keys
	states   stateUse
	hotRows  int
	plan     string
}

// unrelatedRow is the element number for drawing rows unrelated to those that a statement targets.
const unrelatedRow = 1 << 32

// fromRow returns a source that evaluates an expression on the call's target row.
func (r *recipe) fromRow(m *mention, p statement.Parameter, expression string) source {
	i := m.of(expression)
	if isLookup(p) {
		m.origin.filled = append(m.origin.filled, i)
	}
	return func(d draw) []byte { return m.row(d, uint64(p.Element)).at(i) }
}

// anyRow returns a source that evaluates an expression on an independently drawn row.
func (m *mention) anyRow(p statement.Parameter, expression string) source {
	s := m.table.sampled(false)
	filled := []int{s.of(expression)}
	return func(d draw) []byte { return d.row(s, filled, unrelatedRow, uint64(p.Number)).at(filled[0]) }
}

// different returns a source of values that the target row does not have, so that <> and NOT IN keep that row.
func different(own, other source, constants []source) source {
	candidates := append([]source{other, other, other}, constants...)
	return func(d draw) []byte {
		kept := own(d)
		for i, c := range candidates {
			if v := c(d.next(i)); v != nil && !bytes.Equal(v, kept) {
				return v
			}
		}
		return nil
	}
}

// first returns a source that falls back to b when a has no value.
func first(a, b source) source {
	return func(d draw) []byte {
		if v := a(d); v != nil {
			return v
		}
		return b(d)
	}
}

// anyNumber requests lists and ranges of random sizes, from which calibration selects.
const anyNumber = -1

// list returns a source of arrays with values from several rows, beginning with the call's target row.
func (r *recipe) list(m *mention, expression string, rows float64) source {
	i := m.of(expression)
	return func(d draw) []byte {
		share := d.share(uint64(m.table.oid), unrelatedRow)
		length := 1 + int(-4*math.Log(1-share))
		if rows >= 1 {
			length = int(rows + 0.5)
		} else if rows == anyNumber {
			length = int(math.Pow(1000, share))
		}
		var values []string
		for e := range min(length, 1000) {
			if v := m.row(d, uint64(e)).at(i); v != nil && !slices.Contains(values, string(v)) {
				values = append(values, string(v))
			}
		}
		return []byte(quote.Array(values))
	}
}

func asArray(value source) source {
	return func(d draw) []byte {
		if v := value(d); v != nil && string(v) != "{}" {
			return []byte(quote.Array([]string{string(v)}))
		}
		return nil
	}
}

// span describes a range parameter: whether it is the lower bound, whether the range has both bounds, and whether a key
// already selects the row, as in key = $1 AND expires > $2.
type span struct{ lower, both, keyed bool }

func (r *recipe) ranges(m *mention, name, value, order string, s span) []source {
	rows := r.expected
	if rows <= 1 {
		rows = 100 // an aggregate hides the number of rows
	}
	return []source{r.fromRange(m, name, value, order, s, rows),
		r.fromRange(m, name, value, order, span{lower: s.lower, both: s.both}, anyNumber),
		r.fromRange(m, name, value, order, span{lower: s.lower, keyed: true}, rows)}
}

// fromRange returns a source of bounds for a range with about the given number of rows. It favors recent rows, as
// applications do. A write with only an upper bound targets the oldest rows, like a cleanup job. So does a new
// statement, which must not fail because a guessed bound selects nearly all rows.
func (r *recipe) fromRange(m *mention, name, value, order string, s span, rows float64) source {
	key := value + "\x00" + order
	o := m.table.ranges[key]
	if o == nil {
		o = &ordered{}
		m.table.ranges[key] = o
	}
	id := uint64(0)
	for _, b := range []byte(name) {
		id = id*31 + uint64(b)
	}

	return func(d draw) []byte {
		n := len(o.values)
		if n == 0 {
			return nil
		}
		width := min(n-1, int(rows/max(m.table.rows, 1)*float64(n)+0.5))
		if rows == anyNumber {
			width = int(math.Pow(float64(n+1), d.share(id, unrelatedRow))) - 1
		}

		last := n - 1 - int(math.Pow(d.share(uint64(m.table.oid), m.ordinal, id), 3)*float64(n-1-width))
		switch {
		case s.keyed && s.lower:
			return o.values[0]
		case s.keyed:
			return o.values[n-1]
		case s.both && s.lower:
			return o.values[last-width]
		case s.both || !s.lower && r.Kind == statement.Read && rows != anyNumber && !r.isNew:
			return o.values[last]
		case s.lower:
			return o.values[n-1-width]
		}
		return o.values[width]
	}
}

// unusedValues returns a source of values that no row has. Texts begin with the run's start time, so that they differ
// between runs. Times follow the latest one.
func unusedValues(c *column, donor source, moment int64) source {
	prefix := strconv.FormatInt(moment, 36)
	switch {
	case c.category == "N":
		c.highest = maxNotRead
		return func(draw) []byte { return strconv.AppendInt(nil, c.highest+c.fresh.Add(1), 10) }
	case c.isInstant():
		c.highest = maxNotRead
		return func(draw) []byte {
			at := time.UnixMilli(1000*cmp.Or(c.highest, moment) + c.fresh.Add(1)*c.timeStep().Milliseconds())
			return at.UTC().AppendFormat(nil, "2006-01-02 15:04:05.999+00")
		}
	case c.typ == pgtype.UUIDOID:
		return func(draw) []byte {
			n := draw(moment).number(uint64(c.fresh.Add(1)))
			return uuid(n, draw(n).number(1))
		}
	case c.typ == pgtype.ByteaOID:
		return func(d draw) []byte { // keeps the length of a hash
			v := fmt.Appendf(nil, `\x%016x`, draw(moment).number(uint64(c.fresh.Add(1))))
			old := donor(d)
			return append(v, old[min(len(v), len(old)):]...)
		}
	case c.category == "I":
		return func(draw) []byte {
			n := c.fresh.Add(1)
			return fmt.Appendf(nil, "fd00::%x:%x:%x", uint16(moment), uint16(n>>16), uint16(n))
		}
	}
	return func(d draw) []byte {
		v := []rune(prefix + strconv.FormatInt(c.fresh.Add(1), 36) + "." + string(donor(d)))
		if c.length >= 0 {
			v = v[:min(len(v), c.length)]
		}
		return []byte(string(v))
	}
}

// timeStep returns a distance between times that the column's precision preserves.
func (c *column) timeStep() time.Duration {
	switch {
	case c.typ == pgtype.DateOID:
		return 24 * time.Hour
	case strings.Contains(c.definition, "("):
		return time.Second
	}
	return time.Millisecond
}

// uuid formats a random (version 4) UUID.
func uuid(high, low uint64) []byte {
	high, low = high&^0xf000|0x4000, low&^(3<<62)|2<<62
	return fmt.Appendf(nil, "%08x-%04x-%04x-%04x-%012x", high>>32, uint16(high>>16), uint16(high), low>>48, low&(1<<48-1))
}

func always(text string) source { return func(draw) []byte { return []byte(text) } }

func null(draw) []byte { return nil }

func constants(texts ...string) (out []source) {
	for _, text := range texts {
		out = append(out, always(text))
	}
	return out
}
