package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestHelpShowsEveryHelpFile(t *testing.T) {
	files, err := helpFiles.ReadDir("help")
	if err != nil || len(files) == 0 {
		t.Fatalf("help files = %v, %v; want some", files, err)
	}
	for _, f := range files {
		command := strings.TrimSuffix(f.Name(), ".txt")
		var out bytes.Buffer
		Main([]string{command, "--help"}, nil, &out, &out)
		words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
		if text := help(command); text == "" || !strings.Contains(words(out.String()), words(text)) {
			t.Errorf("%s --help = %q, want it to contain %q", command, &out, text)
		}
	}
}
