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

func TestSeriesIDsRoundTrip(t *testing.T) {
	t.Parallel()
	s := VolumeHeapBytes.Series("public.orders")
	if s.ID != "volume.heap_bytes:public.orders" || s.Kind != "volume" || s.Object != "public.orders" ||
		s.Measure != "heap_bytes" || s.Step != 24*time.Hour {
		t.Errorf("series = %+v, want the daily volume heap_bytes of public.orders", s)
	}
	if s := HostCPU.Series(""); s.ID != "host.cpu" || s.Object != "host" {
		t.Errorf("series = %+v, want host.cpu of the object host", s)
	}

	for _, m := range measures {
		for _, object := range []string{"", "public.a:b"} {
			if got, of, ok := Parse(m.Series(object).ID); !ok || got != m || of != object {
				t.Errorf("Parse(%s) = %+v, %q, %v, want %+v, %q, true", m.Series(object).ID, got, of, ok, m, object)
			}
		}
	}

	if m, _, ok := Parse("agent.disk_free"); !ok || m != HostDiskFree.OfAgent() {
		t.Errorf("Parse(agent.disk_free) = %+v, %v, want the agent's free disk space", m, ok)
	}
	for _, id := range []string{"nothing:at all", "agent.nothing", ""} {
		if _, _, ok := Parse(id); ok {
			t.Errorf("Parse accepted the unknown series %q", id)
		}
	}
}

func TestOtherPackagesDoNotSpellSeriesNames(t *testing.T) {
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
