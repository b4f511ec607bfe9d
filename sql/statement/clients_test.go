//go:build data

package statement

import (
	"os"
	"path/filepath"
	"testing"

	"foreshadow/forecast/forecasttest"
)

func TestNormalizedClientQueriesCanBePrepared(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(forecasttest.Path(t, "bi-queries"), "*.sql"))
	if err != nil || len(files) == 0 {
		t.Fatalf("DATA_DIR must contain bi-queries/*.sql: found %d files, error %v", len(files), err)
	}
	var texts []string
	schema := ""
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if filepath.Base(file) == "schema.sql" {
			schema = string(text)
			continue
		}
		texts = append(texts, string(text))
	}
	runnable(t, schema, texts)
}
