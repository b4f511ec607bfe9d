package migrations

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"foreshadow/sql/lexer"
)

const byteOrderMark = "\ufeff"

// decodeText removes a byte order mark, and converts UTF-16 to UTF-8 even if it has none.
func decodeText(name, content string) (string, error) {
	if !isUTF16(content) {
		return strings.TrimPrefix(content, byteOrderMark), nil
	}

	order := unicode.LittleEndian
	if content[0] == 0 {
		order = unicode.BigEndian
	}
	text, err := unicode.UTF16(order, unicode.UseBOM).NewDecoder().String(content)
	if err != nil || len(content)%2 != 0 || strings.Contains(text, "\x00") {
		return "", fmt.Errorf("%s is encoded in UTF-32 or damaged UTF-16; save it as UTF-8", name)
	}
	return strings.TrimPrefix(text, byteOrderMark), nil
}

// isUTF16 recognizes UTF-16 by its byte order mark, or by the zero byte of its first character.
func isUTF16(content string) bool {
	start := content[:min(2, len(content))]
	return start == "\xff\xfe" || start == "\xfe\xff" || strings.Contains(start, "\x00")
}

// decode returns the text of a migration. Most tools send the bytes of a file unchanged, and the server rejects a byte
// order mark and UTF-16.
func (t *tool) decode(f *file) (string, error) {
	content, err := f.read()
	if err != nil {
		return "", err
	}

	rest, hasMark := strings.CutPrefix(content, byteOrderMark)
	if !t.readsBOM && (isUTF16(content) || hasMark && !t.discardsFirstLine(rest)) {
		return "", refuseEncoding(f, t)
	}
	return decodeText(f.path, content)
}

func (t *tool) discardsFirstLine(text string) bool {
	if t.upMarker == nil {
		return false
	}
	at := t.upMarker.FindStringIndex(text)
	return at != nil && strings.TrimSpace(text[:at[0]]) != ""
}

func refuseEncoding(f *file, t *tool) error {
	return refuse(f.path, t.name+" cannot run a file that has a byte order mark or is in UTF-16",
		"Save it as UTF-8 without a byte order mark.")
}

// repairComments replaces invalid UTF-8 in comments, such as a name in Latin-1.
func repairComments(text string) string {
	if utf8.ValidString(text) {
		return text
	}

	var out strings.Builder
	copied := 0
	for token := range lexer.Tokens(text) {
		if token.Kind == lexer.Comment {
			out.WriteString(text[copied:token.From] + strings.ToValidUTF8(text[token.From:token.To], "?"))
			copied = token.To
		}
	}
	return out.String() + text[copied:]
}

// invalidOffset returns the offset of the first byte that PostgreSQL rejects in UTF-8 text, or -1.
func invalidOffset(text string) int {
	for i, r := range text {
		if r == 0 || r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)) {
			return i
		}
	}
	return -1
}
