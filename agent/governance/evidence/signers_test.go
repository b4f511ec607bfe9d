package evidence

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/cluster/signature/signtest"
	"foreshadow/cluster/state"
)

// sign has a checkpoint signed by the test's key of a name, as ssh-keygen does it.
func sign(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, CheckpointFile))
	if err != nil {
		t.Fatal(err)
	}
	return signtest.Sign(signtest.Key(name), signatureNamespace, string(text)) + "\n"
}

// The signatures are correct, missing, damaged, for another text, or by another person.
func TestVerifiersAgreeOnCheckpointSignatures(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, key := newTestKey(t, "a1")
	dir, other := d.snapshot(t, k, "q4"), d.snapshot(t, k, "q5")
	alice, bob := sign(t, dir, "alice"), sign(t, dir, "bob")
	lists := t.TempDir()
	line := func(name, key string) string { return name + " " + signtest.Public(signtest.Key(key)) + " a comment\n" }
	both := " # who must sign\n\n" + strings.Replace(line("alice", "alice"), " ", "\t", 1) +
		line("bob", "bob") + line("bob", "bob's spare")
	const of, and = "CHECKPOINT.alice.sig", "CHECKPOINT.bob.sig"
	text, _ := os.ReadFile(filepath.Join(dir, CheckpointFile))
	elsewhere := signtest.Sign(signtest.Key("bob"), state.Namespace, string(text))
	tests := []struct {
		what, signers string
		files         map[string]string
		code          int
	}{
		{"both", both, map[string]string{of: alice, and: bob}, 0},
		{"a spare key", both, map[string]string{of: alice, and: sign(t, dir, "bob's spare")}, 0},
		{"swapped names of files", both, map[string]string{of: bob, and: alice}, 0},
		{"one name for all", both, map[string]string{"CHECKPOINT.sig": bob, of: alice}, 0},
		{"a third", both, map[string]string{of: alice, and: bob, "CHECKPOINT.carol.sig": sign(t, dir, "carol")}, 0},
		{"nobody is wanted", "", map[string]string{of: "?"}, 0},
		{"none", both, nil, 2},
		{"one is missing", both, map[string]string{of: alice}, 2},
		{"a copy", both, map[string]string{of: alice, and: alice}, 2},
		{"of another checkpoint", both, map[string]string{of: alice, and: sign(t, other, "bob")}, 1},
		{"for another purpose", both, map[string]string{of: alice, and: elsewhere}, 1},
		{"cut", both, map[string]string{of: alice, and: bob[:len(bob)-40]}, 1},
		{"empty", both, map[string]string{of: alice, and: ""}, 1},
		{"altered", both, map[string]string{of: alice, and: strings.Replace(bob, "AAAA", "AAAB", 1)}, 1},
		{"another suffix", both, map[string]string{of: alice, and: bob, "CHECKPOINT.txt": bob}, 1},
		{"one key for two", line("alice", "alice") + line("bob", "alice"), map[string]string{of: alice}, 2},
		{"a pattern", line("*", "alice"), map[string]string{of: alice}, 2},
		{"an option", strings.Replace(line("alice", "alice"), " ", " cert-authority ", 1), map[string]string{of: alice}, 2},
		{"an empty list", "#\n", map[string]string{of: alice}, 2},
	}
	cases := make([]asked, len(tests))
	for i, c := range tests {
		cases[i] = asked{Dir: filepath.Join(t.TempDir(), "export"), Key: key}
		if err := os.CopyFS(cases[i].Dir, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		for name, text := range c.files {
			put(t, cases[i].Dir, name, text)
		}
		if c.signers != "" {
			cases[i].Signers = filepath.Join(lists, c.what)
			put(t, lists, c.what, c.signers)
		}
	}

	got := python(t, cases)
	for i, c := range tests {
		if err := judge(cases[i]); code(err) != c.code || got[i] != c.code {
			t.Errorf("%s: %d (%v), and %d by the other verifier, want %d", c.what, code(err), err, got[i], c.code)
		}
	}
}

func TestExportContinuesEarlierCheckpointsUnlessRewritten(t *testing.T) {
	t.Parallel()
	d, rewritten := decided(t), decided(t)
	k, key := newTestKey(t, "a1")
	var exports []string
	for _, name := range []string{"q1", "q2"} {
		exports = append(exports, d.snapshot(t, k, name), d.auditLog(t, k))
	}

	forged := rewritten.snapshot(t, k, "what never was")
	checkpoint := func(dir string) string { return filepath.Join(dir, CheckpointFile) }
	text, _ := os.ReadFile(checkpoint(exports[0]))
	signed, _, _ := strings.Cut(string(text), "\n\n")
	files := t.TempDir()
	put(t, files, "between", strings.Replace(signed, "\n9\n", "\n8\n", 1)+"\n\n")
	put(t, files, "negative", strings.Replace(signed, "\n9\n", "\n-9\n", 1)+"\n\n")
	put(t, files, "cluster", strings.Replace(signed, "c1", "c2", 1)+"\n\n")
	if !strings.Contains(signed, "\n9\n") {
		t.Fatalf("the first export has another number of entries: %s", signed)
	}

	var cases []asked
	var want []int
	ask := func(dir, after string, code int) {
		cases, want = append(cases, asked{Dir: dir, Key: key, After: after}), append(want, code)
	}
	for i, now := range exports {
		for j, old := range exports {
			code := 0
			if j > i { // it is the newer one
				code = 1
			}
			ask(now, checkpoint(old), code)
		}
		ask(now, checkpoint(forged), 1)
	}

	ask(exports[2], filepath.Join(files, "between"), 2)
	ask(exports[3], filepath.Join(files, "between"), 1)
	ask(exports[3], filepath.Join(files, "negative"), 1)
	ask(exports[3], filepath.Join(files, "cluster"), 1)
	ask(exports[3], filepath.Join(files, "nothing"), 2)
	got := python(t, cases)
	for i, c := range cases {
		if err := judge(c); code(err) != want[i] || got[i] != want[i] {
			t.Errorf("%v: %d (%v), and %d by the other verifier, want %d", c, code(err), err, got[i], want[i])
		}
	}
}

// The commands are those of the manual.
func TestSSHKeygenAloneSignsAndVerifies(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, key := newTestKey(t, "a1")
	dir := d.auditLog(t, k)
	script := `set -e
ssh-keygen -q -t ecdsa -N '' -f key
ssh-keygen -Y sign -n foreshadow-checkpoint@v1 -f key < "$DIR/CHECKPOINT" > "$DIR/CHECKPOINT.alice.sig"
echo "alice $(cat key.pub)" > signers
ssh-keygen -Y verify -f signers -I alice -n foreshadow-checkpoint@v1 -s "$DIR/CHECKPOINT.alice.sig" < "$DIR/CHECKPOINT"`
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "DIR="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := judge(asked{Dir: dir, Key: key, Signers: filepath.Join(cmd.Dir, "signers")}); err != nil {
		t.Error(err)
	}
}
