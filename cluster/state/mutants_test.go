package state

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var mutants = flag.Bool("mutants", false, "try every fault of testdata/mutants.txt on the tests")

// mutant is a fault in the rules.
type mutant struct{ name, file, old, new string }

// TestMutantsAreDetected shows that the tests would notice if a rule were wrong: each fault of testdata/mutants.txt is
// put into a copy of its file, with which the tests must fail. Without -mutants it only checks that the faults still
// fit.
func TestMutantsAreDetected(t *testing.T) {
	t.Parallel()
	for _, m := range readMutants(t) {
		t.Run(m.name, func(t *testing.T) {
			b, err := os.ReadFile(m.file)
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(b), m.old); n != 1 {
				t.Fatalf("%s contains this text %d times, want once: %s", m.file, n, m.old)
			}
			if *mutants {
				t.Parallel()
				m.try(t, strings.Replace(string(b), m.old, m.new, 1))
			}
		})
	}
}

// readMutants reads the file: paragraphs of a name, a file, and lines with - and +.
func readMutants(t *testing.T) (out []mutant) {
	t.Helper()
	b, err := os.ReadFile("testdata/mutants.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range strings.Split(string(b), "\n# ")[1:] {
		lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
		m := mutant{name: lines[0], file: lines[1]}
		var before, after []string
		for _, l := range lines[2:] {
			if old, ok := strings.CutPrefix(l, "-"); ok {
				before = append(before, old)
			} else {
				after = append(after, strings.TrimPrefix(l, "+"))
			}
		}
		m.old, m.new = strings.Join(before, "\n"), strings.Join(after, "\n")
		out = append(out, m)
	}
	return out
}

var failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)

// try runs the tests of this package with another text of the file.
func (m mutant) try(t *testing.T, text string) {
	t.Helper()
	dir := t.TempDir()
	path, err := filepath.Abs(m.file)
	if err != nil {
		t.Fatal(err)
	}

	changed, overlay, tests := filepath.Join(dir, m.file), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "tests")
	replace, _ := json.Marshal(map[string]any{"Replace": map[string]string{path: changed}})
	if err := os.WriteFile(changed, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(overlay, replace, 0o600); err != nil {
		t.Fatal(err)
	}

	out, err := exec.Command("go", "test", "-c", "-o", tests, "-overlay", overlay, ".").CombinedOutput()
	if err != nil {
		t.Fatalf("it does not build: %s", out)
	}
	for _, which := range []string{"-test.skip=TestMutants|TestInvariants", "-test.run=TestInvariants"} { // slow
		out, err = exec.Command(tests, which, "-test.failfast", "-rapid.nofailfile", "-rapid.shrinktime=0s").CombinedOutput()
		if err != nil {
			break
		}
	}
	if err == nil {
		t.Fatal("no test noticed")
	}
	if by := failedTest.FindAllSubmatch(out, -1); by != nil {
		t.Logf("noticed by %s", by[len(by)-1][1])
	} else {
		t.Logf("noticed: %.300s", out)
	}
}
