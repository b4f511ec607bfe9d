package doctest

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestOnlyVariablePartsMayDiffer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		shown, printed string
		measured, want bool
	}{
		{"pass: 3 ms, 1 MB\n", "pass:  1.2 s,\n 980 kB", false, true},
		{"2027-01-02 03:04:05.6+00 a46492f2872f\n", "2030-11-12 13:14:15+01 544846880123", false, true},
		{"pass: 3 ms\n", "fail: 3 ms", true, false},
		{"3 ms\n", "3 MB", true, false},
		{"2 calls\n", "3 calls", false, false},
		{"2 calls\n", "3 calls", true, true},
		{"took 8 ms\n", "took 2 ms; blocked calls: 1, the longest for 0.3 ms", true, true},
		{"took 8 ms\n", "took 2 ms; blocked calls: 1, the longest for 0.3 ms", false, false},
		{"took 8 ms\n", "took 2 ms; blocked calls: 1, the longest for 3 s", true, false},
		{"p50\n", "p90", true, false},
		{"a | b\n", "a | b | c", true, false},
		{"a\n...\nd\n", "a\nb\nc\nd", false, true},
		{"a\n...\nc\n", "a\nb\nc\nd", false, false},
		{"...\nsafe\n...\n", "a\nunsafe\nb", false, false},
		{"", "a", false, false},
	} {
		if got := matches(c.shown, c.printed, c.measured); got != c.want {
			t.Errorf("matches(%q, %q, %v) = %v, want %v", c.shown, c.printed, c.measured, got, c.want)
		}
	}
}

func TestRewriteKeepsOmissionsAndIndentation(t *testing.T) {
	t.Parallel()
	for shown, want := range map[string]string{
		"":                    " a 1\n b 2\n c 3\n",
		"x\n...\n":            " a 1\n ...\n",
		"...\nb 0\n":          " ...\n b 2\n c 3\n",
		"a 0\n...\nc 0\n":     " a 1\n ...\n c 3\n",
		"...\nremoved\n...\n": " a 1\n b 2\n c 3\n",
	} {
		got := replaceBlock(" ```output\n old\n ```\n", 0, excerpt(shown, "a 1\nb 2\nc 3\n"))
		if want := " ```output\n" + want + " ```\n"; got != want {
			t.Errorf("%q is rewritten as %q, want %q", shown, got, want)
		}
	}
}

// typicalOutput matches a block that has a table of psql, or begins with a message or a verdict.
var typicalOutput = regexp.MustCompile(`--\+--|\(\d+ rows?\)|^(NOTICE|WARNING|ERROR|pass|fail|unknown): `)

func TestEveryOutputIsCheckedAndNarrow(t *testing.T) {
	t.Parallel()
	checking := checkingTests(t)
	for _, e := range Examples(t) {
		if typicalOutput.MatchString(e.Command) {
			t.Errorf("%s: no test checks this block, because its language is not output:\n%s", e.Page, e.Command)
		}
		if e.Test == "" {
			continue
		}

		if !checking[e.Test] {
			t.Errorf("%s: an output names %s, want a test that calls doctest.Run", e.Page, e.Test)
		}
		if strings.Trim(e.output, ".\n") == "" || strings.Contains(e.output, "(0 rows)") {
			t.Errorf("%s: the output of this command shows nothing:\n%s", e.Page, e.Command)
		}
		for line := range strings.SplitSeq(e.output, "\n") {
			if width := utf8.RuneCountInString(line); width > maxWidth {
				t.Errorf("%s: an output has %d columns, want at most %d:\n%s", e.Page, width, maxWidth, line)
			}
		}
	}
}

// checkingTests returns the names of the tests that check outputs.
func checkingTests(t *testing.T) map[string]bool {
	function := regexp.MustCompile(`(?ms)^func (Test\w+)\(.*?^}`)
	names := map[string]bool{"TestDocs": true}
	err := fs.WalkDir(os.DirFS(root(t)), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, "_test.go") {
			return err
		}
		for _, match := range function.FindAllStringSubmatch(read(t, name), -1) {
			if strings.Contains(match[0], "\tdoctest.Run(t, ") {
				names[match[1]] = true
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
