// Package forecasttest finds the real data on which the accuracy of forecasts is measured.
package forecasttest

import (
	"compress/gzip"
	"encoding/csv"
	"os"
	"path/filepath"
	"strconv"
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

// RunningTotals reads a shared set of growth; the test is skipped where there is none.
func RunningTotals(t *testing.T, set string) (series [][]float64) {
	t.Helper()
	f, err := os.Open(SharedData(t, "growth", set+".csv.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	text, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	r := csv.NewReader(text)
	r.FieldsPerRecord = -1
	rows, err := r.ReadAll()
	if err != nil {
		t.Fatal(err)
	}

	for _, row := range rows[1:] {
		values := make([]float64, len(row)-2)
		for i, cell := range row[2:] {
			if values[i], err = strconv.ParseFloat(cell, 64); err != nil {
				values[i] = values[max(i-1, 0)]
			}
		}
		series = append(series, values)
	}
	return series
}
