package encode

import (
	"fmt"
	"math"
	"strconv"

	"foreshadow/sql/result"
)

// span is an interval split into signed output fields.
type span struct {
	year, mon, day    int64
	hour, min, sec    int64
	fraction          int64 // microseconds, with the sign of the time
	started, negative bool  // state of the output so far
}

func textInterval(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	switch v := c.Intervals[i]; {
	case e.set.finiteIntervals:
	case v.Months == math.MaxInt32 && v.Days == math.MaxInt32 && v.Micros == math.MaxInt64:
		return append(dst, "infinity"...), nil
	case v.Months == math.MinInt32 && v.Days == math.MinInt32 && v.Micros == math.MinInt64:
		return append(dst, "-infinity"...), nil
	}
	return appendInterval(dst, c.Intervals[i], e.set.interval), nil
}

// appendInterval writes a finite interval as PostgreSQL's EncodeInterval does.
func appendInterval(dst []byte, v result.Span, style string) []byte {
	seconds := v.Micros / microsPerSecond
	s := &span{
		year: int64(v.Months / 12), mon: int64(v.Months % 12), day: int64(v.Days),
		hour: seconds / 3600, min: seconds / 60 % 60, sec: seconds % 60, fraction: v.Micros % microsPerSecond,
	}
	switch style {
	case "postgres_verbose":
		return s.verbose(dst)
	case "sql_standard":
		return s.standard(dst)
	case "iso_8601":
		return s.iso(dst)
	}
	return s.postgres(dst)
}

func (s *span) timeIsZero() bool     { return s.hour == 0 && s.min == 0 && s.sec == 0 && s.fraction == 0 }
func (s *span) timeIsNegative() bool { return s.hour < 0 || s.min < 0 || s.sec < 0 || s.fraction < 0 }

// seconds writes the unsigned seconds with at least width digits before the point.
func (s *span) seconds(dst []byte, width int) []byte {
	return appendFraction(appendPadded(dst, int(abs(s.sec)), width), abs(s.fraction))
}

// clock writes the unsigned time with at least width digits for the hours.
func (s *span) clock(dst []byte, width int) []byte {
	dst = append(appendPadded(dst, int(abs(s.hour)), width), ':')
	return s.seconds(append(append2(dst, int(abs(s.min))), ':'), 2)
}

// units names the fields that parts returns.
var units = [...]string{"year", "mon", "day", "hour", "min"}

func (s *span) parts() []int64 { return []int64{s.year, s.mon, s.day, s.hour, s.min} }

func (s *span) postgres(dst []byte) []byte {
	for i, v := range s.parts()[:3] {
		if v != 0 {
			dst = appendUnit(s.separate(dst, v < 0), v, units[i])
		}
	}
	if s.started && s.timeIsZero() {
		return dst
	}
	dst = s.separate(dst, s.timeIsNegative())
	if s.negative {
		dst = append(dst, '-')
	}
	return s.clock(dst, 2)
}

// separate begins a field. A positive field after a negative one gets a plus sign.
func (s *span) separate(dst []byte, negative bool) []byte {
	if s.started {
		dst = append(dst, ' ')
	}
	if s.negative && !negative {
		dst = append(dst, '+')
	}
	s.started, s.negative = true, negative
	return dst
}

func appendUnit(dst []byte, v int64, unit string) []byte {
	dst = append(append(strconv.AppendInt(dst, v, 10), ' '), unit...)
	if v != 1 {
		dst = append(dst, 's')
	}
	return dst
}

func (s *span) verbose(dst []byte) []byte {
	dst = append(dst, '@')
	for i, v := range s.parts() { // the first field's sign determines "ago", and later signs are relative to it
		if v == 0 {
			continue
		}
		if s.negative = s.negative || !s.started && v < 0; s.negative {
			v = -v
		}
		s.started, dst = true, appendUnit(append(dst, ' '), v, units[i])
	}

	if s.sec != 0 || s.fraction != 0 {
		dst = append(dst, ' ')
		switch minus := s.sec < 0 || s.fraction < 0; {
		case minus && !s.started:
			s.negative = true
		case minus != s.negative:
			dst = append(dst, '-')
		}
		dst = append(s.seconds(dst, 1), " sec"...)
		if abs(s.sec) != 1 || s.fraction != 0 {
			dst = append(dst, 's')
		}
		s.started = true
	}

	if !s.started {
		dst = append(dst, " 0"...)
	}
	if s.negative {
		dst = append(dst, " ago"...)
	}
	return dst
}

func (s *span) iso(dst []byte) []byte {
	if s.year == 0 && s.mon == 0 && s.day == 0 && s.timeIsZero() {
		return append(dst, "PT0S"...)
	}
	dst = append(dst, 'P')
	for i, v := range s.parts() {
		if units[i] == "hour" && !s.timeIsZero() {
			dst = append(dst, 'T')
		}
		if v != 0 {
			dst = append(strconv.AppendInt(dst, v, 10), "YMDHM"[i])
		}
	}
	if s.sec == 0 && s.fraction == 0 {
		return dst
	}
	if s.sec < 0 || s.fraction < 0 {
		dst = append(dst, '-')
	}
	return append(s.seconds(dst, 1), 'S')
}

func (s *span) standard(dst []byte) []byte {
	negative := s.year < 0 || s.mon < 0 || s.day < 0 || s.timeIsNegative()
	positive := s.year > 0 || s.mon > 0 || s.day > 0 || s.hour > 0 || s.min > 0 || s.sec > 0 || s.fraction > 0
	months := s.year != 0 || s.mon != 0
	days := s.day != 0 || !s.timeIsZero()
	switch {
	case !negative && !positive:
		return append(dst, '0')
	case negative && positive || months && days:
		// There is no SQL-standard literal, so each of the three parts gets a sign.
		return s.clock(fmt.Appendf(dst, "%c%d-%d %+d %c", signOf(s.year < 0 || s.mon < 0), abs(s.year), abs(s.mon), s.day,
			signOf(s.timeIsNegative())), 1)
	case negative:
		dst = append(dst, '-')
	}
	if months {
		return fmt.Appendf(dst, "%d-%d", abs(s.year), abs(s.mon))
	}
	if s.day != 0 {
		dst = fmt.Appendf(dst, "%d ", abs(s.day))
	}
	return s.clock(dst, 1)
}

func signOf(negative bool) byte {
	if negative {
		return '-'
	}
	return '+'
}

func abs(v int64) int64 { return max(v, -v) }
