package postgres

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestCopyKeepsContentAndHoles(t *testing.T) {
	t.Parallel()
	const page = 1 << 16
	for name, places := range map[string][]int64{"empty": nil, "whole": {0, 1, 2, 3, 4, 5, 6, 7}, "begins": {0},
		"ends": {7}, "between": {2, 3, 6}, "hole": {}} {
		dir := t.TempDir()
		from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
		f, err := os.Create(from)
		if err != nil {
			t.Fatal(err)
		}
		if places != nil {
			err = f.Truncate(8 * page)
		}

		for _, p := range places {
			if err == nil {
				_, err = f.WriteAt(bytes.Repeat([]byte{byte(p + 1)}, page), p*page)
			}
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		if err := copyFile(from, to); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		want, _ := os.ReadFile(from)
		got, err := os.ReadFile(to)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes became %d others, %v; want the same content", name, len(want), len(got), err)
		}
		var was, is syscall.Stat_t
		if syscall.Stat(from, &was) != nil || syscall.Stat(to, &is) != nil || is.Blocks > was.Blocks+8 {
			t.Errorf("%s: %d blocks became %d, want the holes kept", name, was.Blocks, is.Blocks)
		}
	}
}
