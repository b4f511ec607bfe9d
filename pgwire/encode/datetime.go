package encode

import (
	"math"
	"strconv"
	"time"

	"foreshadow/sql/result"
)

const (
	microsPerSecond = 1_000_000
	microsPerDay    = 86_400 * microsPerSecond
	epochUnix       = 946_684_800 // PostgreSQL's epoch, 2000-01-01, in Unix seconds
)

func floorDiv(a, b int64) int64 {
	if a%b < 0 {
		return a/b - 1
	}
	return a / b
}

func appendPadded(dst []byte, v, width int) []byte {
	for limit := [...]int{1, 10, 100, 1000, 10_000, 100_000}[width-1]; limit > v && limit > 1; limit /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(v), 10)
}

func append2(dst []byte, v int) []byte { return append(dst, byte('0'+v/10), byte('0'+v%10)) }

// orInfinity adds the infinities to an encoder of dates or timestamps.
func orInfinity(finite appendFunc) appendFunc {
	return func(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
		switch c.Ints[i] {
		case math.MaxInt64:
			return append(dst, "infinity"...), nil
		case math.MinInt64:
			return append(dst, "-infinity"...), nil
		}
		return finite(e, dst, c, i)
	}
}

func textDate(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	dst, era := e.set.appendDate(dst, c.Ints[i])
	return append(dst, era...), nil
}

// dayOf returns a day since 2000-01-01.
func dayOf(days int64) time.Time { return time.Unix(days*86_400+epochUnix, 0).UTC() }

// inEra converts an astronomical year to AD ("") or BC, which have no year 0.
func inEra(year int) (_ int, era string) {
	if year <= 0 {
		return 1 - year, " BC"
	}
	return year, ""
}

// appendDate writes a date in the session's DateStyle. The era goes at the very end of a value.
func (s *Settings) appendDate(dst []byte, days int64) (_ []byte, era string) {
	t := dayOf(days)
	year, month, day := t.Date()
	year, era = inEra(year)
	if s.style != styleISO {
		return appendPadded(t.AppendFormat(dst, dayLayouts[s.style][s.order]), year, 4), era
	}
	dst = append(appendPadded(dst, year, 4), '-')
	return append2(append(append2(dst, int(month)), '-'), day), era
}

func textTime(_ *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return appendClock(dst, c.Ints[i]), nil
}

// appendClock writes microseconds of a day as HH:MM:SS with as many decimals as are needed.
func appendClock(dst []byte, micros int64) []byte {
	seconds, fraction := micros/microsPerSecond, micros%microsPerSecond
	dst = append(append2(dst, int(seconds/3600)), ':')
	dst = append(append2(dst, int(seconds/60%60)), ':')
	return appendFraction(append2(dst, int(seconds%60)), fraction)
}

// appendFraction writes fractional seconds without trailing zeros.
func appendFraction(dst []byte, micros int64) []byte {
	if micros == 0 {
		return dst
	}
	dst = append(dst, '.')
	dst = appendPadded(dst, int(micros), 6)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	return dst
}

func textTimestamp(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	return e.set.appendTimestamp(dst, c.Ints[i], false, 0, ""), nil
}

func textTimestampTZ(e *Encoder, dst []byte, c *result.Column, i int) ([]byte, error) {
	v := c.Ints[i]
	offset, abbrev := e.zone.at(floorDiv(v, microsPerSecond) + epochUnix)
	return e.set.appendTimestamp(dst, v+int64(offset)*microsPerSecond, true, offset, abbrev), nil
}

// appendTimestamp writes a local timestamp in the session's DateStyle, with its zone if zoned is set.
func (s *Settings) appendTimestamp(dst []byte, micros int64, zoned bool, offset int, abbrev string) []byte {
	days := floorDiv(micros, microsPerDay)
	clock := micros - days*microsPerDay
	var era string
	if s.style == "POSTGRES" { // Wed Dec 17 07:37:16 1997 PST
		t := dayOf(days)
		year, bc := inEra(t.Year())
		dst = appendClock(t.AppendFormat(dst, [...]string{"Mon Jan 02 ", "Mon 02 Jan "}[s.order]), clock)
		dst, era = appendPadded(append(dst, ' '), year, 4), bc
	} else {
		dst, era = s.appendDate(dst, days)
		dst = appendClock(append(dst, ' '), clock)
	}
	if zoned && s.style == styleISO {
		dst = appendOffset(dst, offset)
	} else if zoned {
		dst = append(append(dst, ' '), abbrev...)
	}
	return append(dst, era...)
}

// appendOffset writes seconds east of UTC as +HH, with minutes and seconds when there are any.
func appendOffset(dst []byte, offset int) []byte {
	sign, offset := signOf(offset < 0), max(offset, -offset)
	dst = append2(append(dst, sign), offset/3600)
	if offset%3600 != 0 {
		dst = append2(append(dst, ':'), offset/60%60)
	}
	if offset%60 != 0 {
		dst = append2(append(dst, ':'), offset%60)
	}
	return dst
}
