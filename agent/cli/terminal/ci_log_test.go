package terminal

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCommandsAreEscapedInWritesOfAnySize(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"::error::a\n \t::b\r\u00a0::c":       "/**/::error::a\n \t/**/::b\r\u00a0/**/::c",
		"a ##[error]b ###vso[task.complete]":  "a ## [error]b ###vso [task.complete]",
		"section_end:1:a\r\x1b[0K":            "section_end:1:a\r \x1b[0K",
		"a::int[] #[b] ## c[1] \x1b[31md\r\n": "a::int[] #[b] ## c[1] \x1b[31md\r\n",
	} {
		for size := 1; size <= len(text); size++ {
			var got strings.Builder
			out := EscapeCommands(&got)
			for part := range slices.Chunk([]byte(text), size) {
				if n, err := out.Write(part); n != len(part) || err != nil {
					t.Fatalf("Write(%q) = %d, %v; want its length", part, n, err)
				}
			}
			if got.String() != want {
				t.Errorf("in parts of %d bytes: got %q, want %q", size, &got, want)
			}
		}
	}
}

func TestEscapedJSONHasTheSameValues(t *testing.T) {
	t.Parallel()
	want := []string{"##[error]a\n::b", "##", "##vso["}
	var out strings.Builder
	var got []string
	err := json.NewEncoder(EscapeCommandsInJSON(&out)).Encode(want)
	err = errors.Join(err, json.Unmarshal([]byte(out.String()), &got))
	if err != nil || !slices.Equal(got, want) || strings.Count(out.String(), "[") != 1 {
		t.Errorf("got %s with error %v, want the values %q without a command", &out, err, want)
	}
}

func TestErrorsContainNoCommands(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	PrintError(errors.New("a\n::error::b ##[c]"), &out)
	if want := "foreshadow: a\n/**/::error::b ## [c]\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestEscapedStreamsAreStillMerged(t *testing.T) {
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if !(Streams{Out: file, Err: file}).WithEscapedErr().AreMerged() {
		t.Error("AreMerged() = false, want true")
	}
}

func TestMigrationToolCanStillHideASecret(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	fmt.Fprint(Streams{Err: &out}.WithEscapedErr().Err, "::add-mask::secret\n::error::text\n")
	if got, want := out.String(), "::add-mask::secret\n/**/::error::text\n"; got != want {
		t.Errorf("output = %q, want %q", got, want)
	}
}
