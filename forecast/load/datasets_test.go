//go:build data || generators

package load

import (
	"encoding/csv"
	"os"
	"strconv"
	"testing"

	"foreshadow/forecast/forecasttest"
)

// data reads the training and test files of a data set.
func data(t testing.TB, directory, trainFile, testFile string) dataset {
	t.Helper()
	var d dataset
	d.ids, d.train = wide(t, forecasttest.Path(t, "data", directory, trainFile))
	_, d.test = wide(t, forecasttest.Path(t, "data", directory, testFile))
	return d
}

func m4(t testing.TB) dataset { return data(t, "m4", "Hourly-train.csv", "Hourly-test.csv") }

// wide reads a file of one series a line.
func wide(t testing.TB, file string) (ids []string, series [][]float64) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	r := csv.NewReader(f)
	r.FieldsPerRecord = -1
	rows, err := r.ReadAll()
	if err != nil {
		t.Fatal(err)
	}

	for _, row := range rows[1:] {
		var values []float64
		for _, cell := range row[1:] {
			if v, err := strconv.ParseFloat(cell, 64); err == nil {
				values = append(values, v)
			}
		}
		ids, series = append(ids, row[0]), append(series, values)
	}
	return ids, series
}
