package duckdb

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/sql/result"
)

func TestGoFunctionGetsArgumentsAndReportsErrors(t *testing.T) {
	t.Parallel()
	db, err := Open(filepath.Join(t.TempDir(), "f.duckdb"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	c, err := db.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	repeat := func(args []result.Column, i int, b []byte) ([]byte, error) {
		if args[1].Null(i) {
			return nil, nil
		}
		if args[0].Ints[i] == 99 {
			return nil, errors.New("99 is too often")
		}
		for range args[0].Ints[i] {
			b = append(b, args[1].Bytes[i]...)
		}
		return append(b, '.'), nil
	}

	if err := c.Define("repeated", []string{"UINTEGER", "BLOB"}, repeat); err != nil {
		t.Fatal(err)
	}
	got, _, err := One[string](c, "SELECT string_agg(DISTINCT coalesce(repeated((i % 3 * 10)::UINTEGER, CASE WHEN i % 3 < 2 "+
		"THEN 'ab'::BLOB END), 'NULL'), ' ') FROM range(100000) AS r(i)")
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{".", strings.Repeat("ab", 10) + ".", "NULL"} {
		if !strings.Contains(" "+got+" ", " "+want+" ") {
			t.Errorf("%q is not in %q", want, got)
		}
	}
	if _, _, err := One[string](c, "SELECT repeated(99::UINTEGER, 'ab'::BLOB)"); err == nil || !strings.Contains(err.Error(), "99 is too often") {
		t.Errorf("the error of the function came as %v, want a mention of %q", err, "99 is too often")
	}
}
