package migrations

import (
	"fmt"
	"strings"
	"testing"
)

func TestReadDecodesOrNamesEncoding(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"\xff\xfea\x00\xe9\x00": "aé", "\xfe\xff\x00a\x00\xe9": "aé", "a\x00\xe9\x00": "aé", "\x00a\x00\xe9": "aé",
		"\xff\xfe\x00\x00a\x00\x00\x00": "UTF-32", "\xff\xfea": "damaged UTF-16",
	} {
		if got := fmt.Sprint(decodeText("1.sql", content)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", content, got, want)
		}
	}
}
