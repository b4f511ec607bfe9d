package masking

import (
	"bytes"
	"math"
	"strconv"
	"time"
)

var epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

const daySeconds = 86_400

// date masks days since the epoch. It preserves the year, so that ages and yearly partitions are unaffected.
func (p *permuter) date(days int64) int64 {
	if days == math.MaxInt64 || days == math.MinInt64 {
		return days
	}
	t := time.Unix(epoch.Unix()+days*daySeconds, 0).UTC()
	length := time.Date(t.Year(), 12, 31, 0, 0, 0, 0, time.UTC).YearDay()
	at := int64(t.YearDay() - 1)
	return days - at + int64(p.cipher.number(ofDay+uint32(t.Year())&0xffff, uint64(at), uint64(length)))
}

// timestamp masks microseconds since the epoch: the day, the time of day and the fraction.
func (p *permuter) timestamp(us int64) int64 {
	if us == math.MaxInt64 || us == math.MinInt64 {
		return us
	}
	seconds, micros := divide(us, 1e6)
	return p.seconds(seconds)*1e6 + p.micros(micros)
}

// timeOfDay masks microseconds since midnight.
func (p *permuter) timeOfDay(us int64) int64 { return p.clock(us/1e6)*1e6 + p.micros(us%1e6) }

// seconds masks seconds since the epoch.
func (p *permuter) seconds(s int64) int64 {
	days, rest := divide(s, daySeconds)
	return p.date(days)*daySeconds + p.clock(rest)
}

// divide rounds down, so that the remainder is never negative.
func divide(n, by int64) (quotient, remainder int64) {
	if n%by < 0 {
		return n/by - 1, n%by + by
	}
	return n / by, n % by
}

// clock masks seconds since midnight. 00:00 and 24:00 are unchanged.
func (p *permuter) clock(s int64) int64 {
	switch {
	case s == 0 || s >= daySeconds:
		return s
	case s%60 == 0:
		return 60 + 60*int64(p.cipher.number(ofNumber, uint64(s/60-1), daySeconds/60-1))
	}
	for { // cycle walking: only whole minutes map to whole minutes
		if s = 1 + int64(p.cipher.number(ofNumber, uint64(s-1), daySeconds-1)); s%60 != 0 {
			return s
		}
	}
}

func (p *permuter) micros(v int64) int64 {
	digits := strconv.AppendInt(make([]byte, 0, 7), 1e6+v, 10)[1:] // with leading zeros
	p.decimals(bytes.TrimRight(digits, "0"), false, true)
	v, _ = strconv.ParseInt(string(digits), 10, 64)
	return v
}

// fractionAndZone appends what follows the seconds of a time. It masks the fraction and preserves trailing zeros.
func (p *permuter) fractionAndZone(dst, v []byte) []byte {
	dst = append(dst, v...)
	if n := len(v) - len(zoneOf(v)); n > 0 {
		p.decimals(bytes.TrimRight(dst[len(dst)-len(v):][1:n], "0"), false, true)
	}
	return dst
}

// dayText masks a date or timestamp in text format, with the same result as in a typed column. The separator and time
// zone are preserved.
func (p *permuter) dayText(dst, v []byte) []byte {
	if len(v) == len(time.DateOnly) {
		t, _ := time.Parse(time.DateOnly, string(v))
		day := p.date((t.Unix() - epoch.Unix()) / daySeconds)
		return time.Unix(epoch.Unix()+day*daySeconds, 0).UTC().AppendFormat(dst, time.DateOnly)
	}
	head, rest := v[:len(time.DateTime)], v[len(time.DateTime):]
	t, err := time.Parse(time.DateTime, string(head[:10])+" "+string(head[11:]))
	if err != nil {
		return p.characters(dst, v, false)
	}
	offset := zoneOffset(zoneOf(rest))
	if t.Year() <= 1 || t.Year() >= 9999 { // a zone offset could leave the four-digit year range
		offset = 0
	}
	local := epoch.Unix() + p.seconds(t.Unix()-offset-epoch.Unix()) + offset
	start := len(dst)
	dst = time.Unix(local, 0).UTC().AppendFormat(dst, time.DateTime)
	dst[start+10] = v[10]
	return p.fractionAndZone(dst, rest)
}

func (p *permuter) clockText(dst, v []byte) []byte {
	layout := clockLayout(v)
	t, err := time.Parse(layout, string(v[:len(layout)]))
	if err != nil {
		return append(dst, v...) // 24:00:00
	}
	s := p.clock(int64(t.Hour()*3600 + t.Minute()*60 + t.Second()))
	return p.fractionAndZone(time.Unix(s, 0).UTC().AppendFormat(dst, layout), v[len(layout):])
}

func clockLayout(v []byte) string {
	if len(v) == len("15:04") {
		return "15:04"
	}
	return time.TimeOnly
}

// zoneOf skips the fraction in what follows the seconds of a time.
func zoneOf(v []byte) []byte {
	if fraction, ok := bytes.CutPrefix(v, []byte(".")); ok {
		return bytes.TrimLeft(fraction, "0123456789")
	}
	return v
}

// zoneOffset parses +02, +0230 or +02:30 and returns seconds. Anything else counts as UTC.
func zoneOffset(zone []byte) int64 {
	for _, layout := range []string{"-07", "-0700", "-07:00", "-07:00:00"} {
		if t, err := time.Parse(layout, string(zone)); err == nil {
			_, offset := t.Zone()
			return int64(offset)
		}
	}
	return 0
}
