// Package forecasttest finds the real data on which the accuracy of forecasts is measured.
package forecasttest

import (
	"os"
	"path/filepath"
	"testing"
)

// SharedData finds a file under shared/data in any ancestor of the working directory, or skips the test.
func SharedData(t testing.TB, parts ...string) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		file := filepath.Join(append([]string{dir, "shared", "data"}, parts...)...)
		if _, err := os.Stat(file); err == nil {
			return file
		}
	}
	t.Skipf("SKIPPED: no shared/data/%s in any parent directory; accuracy is not measured here", filepath.Join(parts...))
	return ""
}
