package durable

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// WriteJSON replaces a file, with mode 0600, by the JSON encoding of value.
func WriteJSON(path string, value any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return WriteFile(path, content, 0o600)
}

// WriteIndentedJSON is like WriteJSON, for files that operators read.
func WriteIndentedJSON(path string, value any) error {
	content, err := json.MarshalIndent(value, "", " ")
	if err != nil {
		return err
	}
	return WriteFile(path, content, 0o600)
}

// ReadJSON decodes a file into value. Errors name the file. The error for a missing file matches fs.ErrNotExist.
func ReadJSON(path string, value any) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, value); err != nil {
		return fmt.Errorf("decode %s: %w", path, err)
	}
	return nil
}

// Records is a directory that holds each record in a file NAME.json.
type Records[T any] struct {
	Dir string
	// Numbered restricts the records to files whose NAME is an integer.
	Numbered bool
	// Unreadable, if set, receives the error for each unreadable record, and Load skips the record instead of failing.
	Unreadable func(error)
}

// Path returns the file of a record.
func (d Records[T]) Path(name string) string { return filepath.Join(d.Dir, name+".json") }

// Prepare creates the directory if necessary, and removes incomplete writes. It must not run concurrently with writes.
func (d Records[T]) Prepare() error {
	if err := os.MkdirAll(d.Dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(d.Dir)
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".json") && incomplete(e.Name()) {
			_ = os.Remove(filepath.Join(d.Dir, e.Name()))
		}
	}
	return err
}

// Numbers returns the names of the records that are integers, in ascending order.
func (d Records[T]) Numbers() (numbers []int64, err error) {
	entries, err := os.ReadDir(d.Dir)
	for _, e := range entries {
		name, isJSON := strings.CutSuffix(e.Name(), ".json")
		if number, err := strconv.ParseInt(name, 10, 64); isJSON && err == nil {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// Load calls Prepare, and returns the records in the order of their file names.
func (d Records[T]) Load() ([]T, error) {
	if err := d.Prepare(); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(d.Dir)
	if err != nil {
		return nil, err
	}

	var all []T
	for _, e := range entries {
		name, isJSON := strings.CutSuffix(e.Name(), ".json")
		if _, err := strconv.ParseInt(name, 10, 64); !isJSON || d.Numbered && err != nil {
			continue
		}
		var record T
		switch err := ReadJSON(d.Path(name), &record); {
		case err == nil:
			all = append(all, record)
		case d.Unreadable == nil:
			return nil, err
		default:
			d.Unreadable(err)
		}
	}
	return all, nil
}

// incomplete reports whether a name is that of a temporary file. Earlier versions used NAME.tmp and .new-NUMBER.
func incomplete(name string) bool {
	return strings.HasSuffix(name, ".new") || strings.HasSuffix(name, ".tmp") || strings.HasPrefix(name, ".new-")
}
