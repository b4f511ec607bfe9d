package lexer

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"foreshadow/sql/quote"
)

// Conforming rewrites a text written for standard_conforming_strings = off, where backslashes in plain strings are
// escapes, to standard syntax. A rewritten string is never longer and is padded with spaces, so all tokens keep their
// offsets.
func Conforming(sql string) string {
	var out []byte
	for at := 0; at < len(sql); {
		if sql[at] == '\\' || sql[at]|0x20 == 'n' && strings.HasPrefix(sql[at+1:], "'") { // N'...' is a plain string
			at++
			continue
		}
		if sql[at] != '\'' {
			at = next(sql, at).To
			continue
		}

		t := quoted(sql, at+1, Literal, true)
		if strings.Contains(sql[at:t.To], `\`) {
			if out == nil {
				out = []byte(sql)
			}
			if t.Unterminated {
				copy(out[at+1:], strings.ReplaceAll(sql[at+1:], "'", " "))
				break
			}
			for i := at + copy(out[at:t.To], quote.Standard(t.Value)); i < t.To; i++ {
				out[i] = ' '
			}
		}
		at = t.To
	}

	if out == nil {
		return sql
	}
	return string(out)
}

// escape decodes the text after a backslash, and returns its value and length. An invalid escape becomes a question
// mark.
func escape(s string) (value string, length int) {
	digits := func(from, most int, in string) string {
		n := from
		for n < len(s) && n < from+most && strings.IndexByte(in, s[n]) >= 0 {
			n++
		}
		return s[from:n]
	}

	const hex = "0123456789abcdefABCDEF"
	code := func(d string, base int) byte {
		v, _ := strconv.ParseUint(d, base, 16) // digits only; \777 is truncated to a byte
		return byte(v)
	}

	switch c := s[0]; {
	case c >= '0' && c <= '7':
		d := digits(0, 3, "01234567")
		return string([]byte{code(d, 8)}), len(d)
	case c == 'x' && digits(1, 2, hex) != "":
		d := digits(1, 2, hex)
		return string([]byte{code(d, 16)}), 1 + len(d)
	case c == 'u' || c == 'U':
		want := map[byte]int{'u': 4, 'U': 8}[c]
		d := digits(1, want, hex)
		v, err := strconv.ParseUint(d, 16, 32)
		if len(d) < want || err != nil {
			return "?", 1
		}
		return string(rune(v)), 1 + want
	case strings.IndexByte("ntrbf", c) >= 0:
		return string("\n\t\r\b\f"[strings.IndexByte("ntrbf", c)]), 1
	}

	_, n := utf8.DecodeRuneInString(s)
	return s[:n], n
}

// readable replaces zero bytes and invalid UTF-8 with question marks.
func readable(value string) string {
	if strings.IndexByte(value, 0) < 0 && utf8.ValidString(value) {
		return value
	}
	return strings.ToValidUTF8(strings.ReplaceAll(value, "\x00", "?"), "?")
}
