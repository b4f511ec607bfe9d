package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestMajorNoticesAReplacedBinary(t *testing.T) {
	dir := t.TempDir()
	for _, want := range []int{9, 15, 15, 16} {
		script := fmt.Sprintf("#!/bin/sh\necho 'postgres (PostgreSQL) %d.1'\n# %[1]*[1]d\n", want)
		path := filepath.Join(dir, "postgres")
		if err := os.WriteFile(path+".new", []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
		if got, err := Major(dir); err != nil || got != want {
			t.Errorf("Major = %d, %v; want %d", got, err, want)
		}
	}
}
