package cli

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/cli/help"
)

func TestHelpShowsEveryHelpFile(t *testing.T) {
	files, err := filepath.Glob("help/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("help files = %v, %v; want some", files, err)
	}
	for _, f := range files {
		command := strings.TrimSuffix(filepath.Base(f), ".txt")
		var out bytes.Buffer
		Main([]string{command, "--help"}, nil, &out, &out)
		words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
		if text := help.Text(command); text == "" || !strings.Contains(words(out.String()), words(text)) {
			t.Errorf("%s --help = %q, want it to contain %q", command, &out, text)
		}
	}
}
