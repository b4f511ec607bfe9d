// Package doctest compares the outputs that the manual shows with real ones. Only tests import it.
//
// A fenced block of the language "output" shows what the preceding block prints. A line "..." in it stands for omitted
// lines. These words can follow the language:
//
//   - the name of the test that runs the command, if it is not TestDocs;
//   - "measured", if all numbers and briefly blocked calls may vary, and not only times, sizes and identifiers;
//   - "slow", if TestDocs skips the command with -short.
//
// A command whose first line is a comment such as "-- as alice" or "# as alice" runs under that login.
//
// If the test binary has the flag -rewrite, that flag replaces the blocks that differ.
package doctest

import (
	"cmp"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Example is a fenced block of the manual, with the output that follows it, if any.
type Example struct {
	Page     string // relative to the repository's root
	Language string
	Login    string // from the comment in the first line, which Command omits
	Command  string
	Test     string // the test that checks the output; empty if the page shows none
	Slow     bool

	output   string
	measured bool
	block    int // position of the output among the page's blocks
}

var (
	// The groups are the indentation, the language, the words after it, and the contents.
	fencedBlock = regexp.MustCompile("(?ms)^( *)```(\\w*) *([^\n]*)\n(.*?)^ *```")
	testName    = regexp.MustCompile(`Test\w+`)
	loginLine   = regexp.MustCompile(`^(?:--|#) as (\w+)\n`)

	pagesMu sync.Mutex // parallel tests read and rewrite the same pages
)

// Pages returns the paths of the manual's pages, relative to the repository's root.
func Pages(t testing.TB) (pages []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root(t)), "docs", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".md") {
			pages = append(pages, name)
		}
		return err
	})
	if err != nil || len(pages) == 0 {
		t.Fatalf("the manual has no pages: %v", err)
	}
	return pages
}

// Examples returns the examples of the README and of the manual, in order.
func Examples(t testing.TB) []Example {
	t.Helper()
	pagesMu.Lock()
	defer pagesMu.Unlock()

	examples := parse(t, "README.md")
	for _, page := range Pages(t) {
		examples = append(examples, parse(t, page)...)
	}
	return examples
}

func parse(t testing.TB, page string) (examples []Example) {
	t.Helper()
	for i, block := range fencedBlock.FindAllStringSubmatch(read(t, page), -1) {
		contents := strings.ReplaceAll("\n"+block[4], "\n"+block[1], "\n")[1:]
		if block[2] != "output" {
			if block[3] != "" {
				t.Fatalf("%s: GitHub hides the label %q; name a login in a comment instead:\n%s", page, block[3], contents)
			}
			e := Example{Page: page, Language: block[2], Command: contents}
			if m := loginLine.FindStringSubmatch(contents); m != nil {
				e.Login = m[1]
				e.Command = strings.TrimPrefix(contents, m[0])
			}
			examples = append(examples, e)
			continue
		}
		if len(examples) == 0 || examples[len(examples)-1].Test != "" {
			t.Fatalf("%s: no command precedes this output:\n%s", page, contents)
		}

		e := &examples[len(examples)-1]
		e.output = contents
		e.block = i
		e.Test = cmp.Or(testName.FindString(block[3]), "TestDocs")
		e.Slow = slices.Contains(strings.Fields(block[3]), "slow")
		e.measured = slices.Contains(strings.Fields(block[3]), "measured")
	}
	return examples
}

// Run checks every output that names the calling test. The function run returns what a command prints.
func Run(t testing.TB, run func(command string) string) {
	t.Helper()
	examples := slices.DeleteFunc(Examples(t), func(e Example) bool { return e.Test != t.Name() })
	if len(examples) == 0 {
		t.Errorf("no output in the manual names %s", t.Name())
	}
	for _, e := range examples {
		e.Check(t, run(strings.TrimSpace(e.Command)))
	}
}

// Check compares the example's output with what its command printed.
func (e Example) Check(t testing.TB, printed string) {
	t.Helper()
	if matches(e.output, printed, e.measured) {
		return
	}
	if rewrite := flag.Lookup("rewrite"); rewrite == nil || rewrite.Value.String() != "true" {
		t.Errorf("%s: %sprinted:\n%s\nwant (-rewrite updates the page):\n%s", e.Page, e.Command, printed, e.output)
		return
	}

	pagesMu.Lock()
	defer pagesMu.Unlock()
	t.Logf("%s: %sprinted:\n%s", e.Page, e.Command, printed)
	text := replaceBlock(read(t, e.Page), e.block, excerpt(e.output, printed))
	if err := os.WriteFile(filepath.Join(root(t), e.Page), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func replaceBlock(text string, block int, lines []string) string {
	at := fencedBlock.FindAllStringSubmatchIndex(text, -1)[block]
	indentation := text[at[2]:at[3]]
	var contents strings.Builder
	for _, line := range lines {
		contents.WriteString(strings.TrimRight(indentation+line, " ") + "\n")
	}
	return text[:at[8]] + contents.String() + text[at[9]:]
}

func read(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// root returns the repository's root directory.
func root(t testing.TB) string {
	t.Helper()
	for _, dir := range []string{"../..", "../../.."} {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatal("the test's package must be two or three directories below go.mod")
	return ""
}
