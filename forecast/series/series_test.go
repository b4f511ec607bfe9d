package series

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	t.Parallel()
	s := VolumeHeapBytes.Series("public.orders")
	if s.ID != "volume.heap_bytes:public.orders" || s.Kind != "volume" || s.Object != "public.orders" ||
		s.Measure != "heap_bytes" || s.Step != 24*time.Hour {
		t.Errorf("%+v", s)
	}
	if s := HostCPU.Series(""); s.ID != "host.cpu" || s.Object != "host" {
		t.Errorf("%+v", s)
	}

	for _, m := range measures {
		for _, object := range []string{"", "public.a:b"} {
			if got, of, ok := Parse(m.Series(object).ID); !ok || got != m || of != object {
				t.Errorf("%s: %+v, %q, %v", m.Series(object).ID, got, of, ok)
			}
		}
	}

	if m, _, ok := Parse("agent.disk_free"); !ok || m != HostDiskFree.OfAgent() {
		t.Errorf("%+v, %v", m, ok)
	}
	for _, id := range []string{"nothing:at all", "agent.nothing", ""} {
		if _, _, ok := Parse(id); ok {
			t.Errorf("%q is known", id)
		}
	}
}

// TestNames holds that production code takes the names of series from here.
func TestNames(t *testing.T) {
	t.Parallel()
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") ||
			strings.Contains(path, "forecast/series/") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}

		var s scanner.Scanner
		set := token.NewFileSet()
		s.Init(set.AddFile(path, -1, len(text)), text, nil, 0)
		for pos, tok, literal := s.Scan(); tok != token.EOF; pos, tok, literal = s.Scan() {
			if tok != token.STRING {
				continue
			}
			name, _ := strconv.Unquote(literal)
			if _, _, known := Parse(strings.Trim(name, "'")); known {
				t.Errorf("%s: use package series for %s", set.Position(pos), literal)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
