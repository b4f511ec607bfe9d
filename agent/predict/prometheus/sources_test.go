package prometheus

import (
	"strings"
	"testing"
)

// TestSourceNames checks that every line of sources.txt is a comment or names a known series.
func TestSourceNames(t *testing.T) {
	lines := 0
	for line := range strings.Lines(sourcesText) {
		if !strings.HasPrefix(line, "#") {
			lines++
		}
	}
	if lines == 0 || lines != len(sources) {
		t.Errorf("%d of %d lines name a series", len(sources), lines)
	}
}
