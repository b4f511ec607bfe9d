package migrations

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadDecodesOrNamesEncoding(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"\xff\xfea\x00\xe9\x00": "aé", "\xfe\xff\x00a\x00\xe9": "aé", "a\x00\xe9\x00": "aé", "\x00a\x00\xe9": "aé",
		"\xff\xfe\x00\x00a\x00\x00\x00": "UTF-32", "\xff\xfea": "damaged UTF-16",
	} {
		name := filepath.Join(t.TempDir(), "1.sql")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(ReadText(name)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", content, got, want)
		}
	}
}
