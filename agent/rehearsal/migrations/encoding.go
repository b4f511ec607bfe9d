package migrations

import (
	"bytes"
	"fmt"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// ReadText reads a file without its byte order mark, and converts UTF-16 to UTF-8.
func ReadText(name string) (string, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}

	// Without a byte order mark, UTF-16 is recognized by the zero byte of its first character.
	if start := string(text[:min(2, len(text))]); start == "\xff\xfe" || start == "\xfe\xff" || strings.Contains(start, "\x00") {
		order := unicode.LittleEndian
		if start[0] == 0 {
			order = unicode.BigEndian
		}
		truncated := len(text)%2 != 0
		text, err = unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(text)
		if err != nil || truncated || bytes.Contains(text, []byte{0}) {
			return "", fmt.Errorf("%s is encoded in UTF-32 or damaged UTF-16; save it as UTF-8", name)
		}
	}
	return strings.TrimPrefix(string(text), "\ufeff"), nil
}
