package prometheus

import (
	"strings"
	"testing"
)

func TestEverySourceNamesAKnownSeries(t *testing.T) {
	lines := 0
	for line := range strings.Lines(sourcesText) {
		if !strings.HasPrefix(line, "#") {
			lines++
		}
	}
	if lines == 0 || lines != len(sources) {
		t.Errorf("%d of %d lines name a series, want all", len(sources), lines)
	}
}
