package masking

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"slices"
	"time"
	"unicode/utf8"
)

// form is the recognized format of a text. Masking preserves the form and gives the same result in a text column, a
// column of the corresponding type, a JSON document and a statement. Joins between such columns therefore still match.
type form uint8

const (
	plain       form = iota
	number           // digits and punctuation: phone and card numbers, post codes
	email            //
	hexadecimal      // digests and hardware addresses
	uuid             //
	day              // 2006-01-02
	moment           // the same with a time
	clock            // 15:04 or 15:04:05
	ip4              //
	ip6              //
	iban             // with valid check digits
	structured       // a JSON document
)

type counts struct {
	digits, letters, hex, others int // others counts non-ASCII bytes
	at, dots, dashes, colons     int
	rest                         int // all other ASCII characters
}

func count(v []byte) (c counts) {
	for _, b := range v {
		switch {
		case b >= '0' && b <= '9':
			c.digits++
		case b|0x20 >= 'a' && b|0x20 <= 'z':
			c.letters++
			if b|0x20 <= 'f' {
				c.hex++
			}
		case b >= 0x80:
			c.others++
		case b == '@':
			c.at++
		case b == '.':
			c.dots++
		case b == '-':
			c.dashes++
		case b == ':':
			c.colons++
		default:
			c.rest++
		}
	}
	return c
}

// formOf classifies a text. The result is independent of letter case, and depends on digit values only for dates,
// addresses and checksums.
func formOf(v []byte) form {
	if len(v) > 2 && (v[0] == '{' || v[0] == '[') && isDocument(v) {
		return structured
	}
	c := count(v)
	switch {
	case c.at == 1 && c.dots > 0 && isEmail(v):
		return email
	case c.others > 0 || c.digits+c.letters == 0:
		return plain
	case c.dashes >= 2 && c.digits >= 8 && len(v) >= 10 && isDay(v[:10]):
		if len(v) == 10 {
			return day
		}
		if isClock(v[10:]) {
			return moment
		}
	case c.dots == 3 && c.letters+c.colons+c.dashes+c.rest == 0 && isAddress(v):
		return ip4
	case c.colons >= 2 && c.letters == c.hex && c.rest == 0 && isAddress(v):
		return ip6
	}

	switch {
	case c.letters == 0 && c.colons > 0 && c.dots+c.dashes+c.rest == 0 && isTimeOfDay(v):
		return clock
	case c.letters == 0:
		return number
	case c.digits > 2 && c.digits+c.letters >= 15 && c.digits+c.letters <= 34 && isIBAN(v):
		return iban
	case c.letters > c.hex || c.dots+c.rest > 0:
		return plain
	case c.dashes == 4 && len(v) == 36 && v[8] == '-' && v[13] == '-' && v[18] == '-' && v[23] == '-':
		return uuid
	case c.digits > 0 && c.digits+c.letters >= 12, c.colons == 5 && len(v) == 17:
		return hexadecimal
	}
	return plain
}

// isDocument reports whether v is valid JSON without escapes that have alternative spellings.
// json.Valid accepts invalid UTF-8, which decoding would replace with longer characters.
func isDocument(v []byte) bool {
	return json.Valid(v) && utf8.Valid(v) && !bytes.Contains(v, []byte(`\u`)) && !bytes.Contains(v, []byte(`\/`))
}

func isEmail(v []byte) bool {
	at, dot := bytes.IndexByte(v, '@'), bytes.LastIndexByte(v, '.')
	return at > 0 && dot > at+1 && dot < len(v)-1 && bytes.IndexByte(v, ' ') < 0
}

func isDay(v []byte) bool {
	return v[4] == '-' && v[7] == '-' && valid(time.Parse(time.DateOnly, string(v)))
}

func isTimeOfDay(v []byte) bool {
	return len(v) == len(clockLayout(v)) && valid(time.Parse(clockLayout(v), string(v)))
}

// isClock reports whether v is the time part of a PostgreSQL or ISO 8601 timestamp: a separator, hours, minutes and
// seconds, with an optional fraction and time zone.
func isClock(v []byte) bool {
	return len(v) >= 9 && (v[0] == ' ' || v[0]|0x20 == 't') && valid(time.Parse(time.TimeOnly, string(v[1:9]))) &&
		len(bytes.TrimLeft(zoneOf(v[9:]), "0123456789+-:zZ")) == 0
}

func isAddress(v []byte) bool {
	a, err := netip.ParseAddr(string(v))
	return err == nil && !a.Is4In6()
}

func startsLikeIBAN(v []byte) bool {
	return len(v) >= 15 && v[0]|0x20 >= 'a' && v[1]|0x20 >= 'a' && isDigit(v[2]) && isDigit(v[3])
}

func isIBAN(v []byte) bool {
	return startsLikeIBAN(v) &&
		!slices.ContainsFunc(v, func(b byte) bool { return b != ' ' && positionOf(rune(b)).radix == 0 }) &&
		ibanCheck(v) == int(v[2]-'0')*10+int(v[3]-'0')
}

func ibanCheck(v []byte) int {
	rest := 0
	for _, b := range slices.Concat(v[4:], v[:2]) {
		switch p := positionOf(rune(b)); p.alphabet {
		case digits:
			rest = (rest*10 + int(p.index)) % 97
		case small, capital:
			rest = (rest*100 + int(p.index) + 10) % 97
		}
	}
	return 98 - rest*100%97
}
