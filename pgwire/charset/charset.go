// Package charset converts between UTF-8, which the agent uses internally, and client encodings. It does not depend on
// the protocol.
package charset

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"foreshadow/sql/sqlerr"
)

// Charset is an encoding other than UTF-8. A nil Charset means UTF-8 and converts nothing.
type Charset struct {
	Name string // as PostgreSQL reports it
	enc  encoding.Encoding
}

// all lists each encoding's PostgreSQL name, followed by its normalized aliases.
var all = []struct {
	names string
	enc   encoding.Encoding
}{
	{"LATIN1 iso88591", charmap.ISO8859_1}, {"LATIN2 iso88592", charmap.ISO8859_2}, {"LATIN3 iso88593", charmap.ISO8859_3},
	{"LATIN4 iso88594", charmap.ISO8859_4}, {"LATIN5 iso88599", charmap.ISO8859_9}, {"LATIN6 iso885910", charmap.ISO8859_10},
	{"LATIN7 iso885913", charmap.ISO8859_13}, {"LATIN8 iso885914", charmap.ISO8859_14},
	{"LATIN9 iso885915", charmap.ISO8859_15}, {"LATIN10 iso885916", charmap.ISO8859_16},
	{"ISO_8859_5 iso88595", charmap.ISO8859_5}, {"ISO_8859_6 iso88596", charmap.ISO8859_6},
	{"ISO_8859_7 iso88597", charmap.ISO8859_7}, {"ISO_8859_8 iso88598", charmap.ISO8859_8},
	{"WIN1250 windows1250", charmap.Windows1250}, {"WIN1251 windows1251 win", charmap.Windows1251},
	{"WIN1252 windows1252", charmap.Windows1252}, {"WIN1253 windows1253", charmap.Windows1253},
	{"WIN1254 windows1254", charmap.Windows1254}, {"WIN1255 windows1255", charmap.Windows1255},
	{"WIN1256 windows1256", charmap.Windows1256}, {"WIN1257 windows1257", charmap.Windows1257},
	{"WIN1258 windows1258 abc tcvn tcvn5712 vscii", charmap.Windows1258}, {"WIN866 windows866 alt", charmap.CodePage866},
	{"WIN874 windows874", charmap.Windows874}, {"KOI8R koi8", charmap.KOI8R}, {"KOI8U", charmap.KOI8U},
	{"SJIS shiftjis mskanji win932 windows932", japanese.ShiftJIS}, {"EUC_JP", japanese.EUCJP}, {"EUC_KR", korean.EUCKR},
	{"UHC win949 windows949", korean.EUCKR}, {"GBK win936 windows936", simplifiedchinese.GBK},
	{"GB18030", simplifiedchinese.GB18030}, {"BIG5 win950 windows950", traditionalchinese.Big5},
}

// Find returns the encoding with any of PostgreSQL's spellings of name, or nil for UTF-8 and unknown names.
func Find(name string) *Charset {
	name = plain(name)
	for _, c := range all {
		names := strings.Fields(c.names)
		if slices.ContainsFunc(names, func(n string) bool { return plain(n) == name }) {
			return &Charset{names[0], c.enc}
		}
	}
	return nil
}

// plain normalizes an encoding name as PostgreSQL does.
func plain(name string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

func ascii(b []byte) bool {
	return bytes.IndexFunc(b, func(r rune) bool { return r >= utf8.RuneSelf }) < 0
}

// Decode converts client text to UTF-8.
func (c *Charset) Decode(b []byte) ([]byte, error) {
	if c == nil || ascii(b) {
		return b, nil
	}
	out, err := c.enc.NewDecoder().Bytes(b)
	if err != nil || bytes.ContainsRune(out, utf8.RuneError) {
		return nil, sqlerr.New("22021", "invalid byte sequence for encoding \"%s\"", c.Name)
	}
	return out, nil
}

// Encode converts UTF-8 to the client's encoding.
func (c *Charset) Encode(b []byte) ([]byte, error) {
	if c == nil || ascii(b) {
		return b, nil
	}
	out, err := c.enc.NewEncoder().Bytes(b)
	if err == nil {
		return out, nil
	}
	for _, r := range string(b) {
		if _, err := c.enc.NewEncoder().String(string(r)); err != nil {
			return nil, sqlerr.New("22P05", "character with byte sequence %s in encoding \"UTF8\" has no equivalent in "+
				"encoding \"%s\"", fmt.Sprintf("% #x", string(r)), c.Name)
		}
	}
	return nil, fmt.Errorf("write text in %s: %w", c.Name, err)
}

// String is like Encode, but replaces unconvertible characters with question marks. It is for text that must always be
// sent, such as errors.
func (c *Charset) String(s string) string {
	if c == nil || ascii([]byte(s)) {
		return s
	}
	var out []byte
	for _, r := range s {
		b, err := c.Encode([]byte(string(r)))
		if err != nil {
			b = []byte("?")
		}
		out = append(out, b...)
	}
	return string(out)
}
