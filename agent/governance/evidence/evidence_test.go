package evidence

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/cluster/signature/signtest"
	"foreshadow/cluster/state"
)

// decisions is a state machine with what two accounts have decided.
type decisions struct {
	t     *testing.T
	s     *state.State
	index uint64

	policy uint64 // the request of one that approves the next snapshots, 0 for people
}

func (d *decisions) apply(c state.Command) {
	d.t.Helper()
	d.index++
	entry, err := state.Encode(state.Envelope{Stamp: state.Millis(1_000_000 + d.index), Command: c})
	if err != nil {
		d.t.Fatal(err)
	}
	if res, err := d.s.Apply(d.index, entry); err != nil || res.Refusal != nil {
		d.t.Fatalf("Apply: error = %v, refusal = %v, want neither", err, res.Refusal)
	}
}

// decide has a snapshot approved and made.
func (d *decisions) decide(name string, plan Plan, receipt string) state.Request {
	d.t.Helper()
	text, err := json.Marshal(plan)
	if err != nil {
		d.t.Fatal(err)
	}
	d.apply(&state.Propose{By: "alice", Kind: state.CreateSnapshot, Statement: "CREATE SNAPSHOT", Plan: string(text),
		Args: map[string]string{"ü": "1", "z": "2"}, Nonce: strings.Repeat("0", 32),
		Target: state.Target{Agent: "a1", SystemID: "7", Source: "shop", Name: name}})
	all := d.s.Requests()
	r := all[len(all)-1]
	d.apply(&state.Approve{By: "alice", ID: r.ID, Hash: r.Hash})
	d.apply(&state.Revoke{By: "alice", ID: r.ID})
	if d.policy != 0 {
		d.apply(&state.ApproveByPolicy{Agent: "a1", ID: r.ID, Hash: r.Hash, Policy: d.policy})
	} else {
		d.apply(&state.Approve{By: "alice", ID: r.ID, Hash: r.Hash})
		d.apply(&state.Approve{By: "bob", ID: r.ID, Hash: r.Hash})
	}
	d.apply(&state.Claim{ID: r.ID, Agent: "a1"})
	r, _ = d.s.Request(r.ID)
	d.apply(&state.Complete{Hold: state.Hold{ID: r.ID, Fence: r.Fence, Agent: "a1"}, Receipt: receipt})
	r, _ = d.s.Request(r.ID)
	return r
}

func decided(t *testing.T) *decisions {
	d := &decisions{t: t, s: state.New()}
	d.apply(&state.Bootstrap{Cluster: "c1", Accounts: [2]string{"data_owner", "platform_owner"}, Members: []state.Member{
		{Login: "alice", Account: "data_owner", Person: "alice"}, {Login: "bob", Account: "platform_owner", Person: "bob"}}})
	return d
}

func (d *decisions) attest(k *Key, request uint64) func(string) ([]state.AuditEntry, error) {
	return func(hash string) ([]state.AuditEntry, error) {
		d.apply(&state.Attest{Agent: "a1", By: "bob", Request: request, Manifest: hash, Key: k.Public})
		return d.s.Audit(0), nil
	}
}

func put(t *testing.T, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// snapshot exports a snapshot of two tables with names that lead elsewhere if they are taken for more than text.
func (d *decisions) snapshot(t *testing.T, k *Key, name string) string {
	t.Helper()
	dir := t.TempDir()
	s := &Snapshot{Name: name, Source: Source{Database: "shop", SystemIdentifier: "7", Timeline: 1, Position: "0/1A"},
		Excluded: []Excluded{{"public", "left\u2028out", "it was <new> & \x7f\t"}}, Gaps: []Gap{}}
	for i, table := range []string{"../../Orders", "o.r/ders\x01"} {
		hashes := strings.Repeat(strings.Repeat("0", 64)+"\n", i+1)
		folder := TableDir("public", table)
		put(t, dir, folder+"/"+HashesFile, hashes)
		put(t, dir, folder+"/"+RowsFile, "PAR1 rows PAR1")
		s.Tables = append(s.Tables, Table{Schema: "public", Name: table, Folder: folder, Rows: int64(i + 1),
			Columns: []Column{{"id", "integer"}}, Hash: hashOf([]byte(hashes))})
	}

	put(t, dir, "schema.sql", "CREATE TABLE ...;\n")
	receipt, err := Receipt(s.Tables)
	if err != nil {
		t.Fatal(err)
	}

	r := d.decide(name, Plan{Source: s.Source, Excluded: s.Excluded}, receipt)
	s.Request = r.ID
	requests := []state.Request{r}
	if r.Policy != 0 {
		p, _ := d.s.Request(r.Policy)
		requests = []state.Request{p, r}
	}

	m := &Manifest{Kind: KindSnapshot, Snapshot: s, Audit: Audit{"c1", proving(d.s.Audit(0), requests)}}
	if _, err := Seal(dir, m, requests, k, d.attest(k, r.ID)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// proving are the entries that an export of a snapshot has to have.
func proving(log []state.AuditEntry, requests []state.Request) (seqs []uint64) {
	first, last := PolicyEntryRange(log, requests[0].ID, requests[len(requests)-1].ID)
	for _, e := range log {
		if e.Action == state.ExportAudit || e.Action == state.ExportSnapshot || first <= e.Seq && e.Seq <= last ||
			slices.ContainsFunc(requests, func(r state.Request) bool { return r.ID == e.Request }) {
			seqs = append(seqs, e.Seq)
		}
	}
	return seqs
}

// auditLog exports the audit log.
func (d *decisions) auditLog(t *testing.T, k *Key) string {
	t.Helper()
	dir := t.TempDir()
	log := d.s.Audit(0)
	text, err := Canonical(Entries(log))
	if err != nil {
		t.Fatal(err)
	}
	put(t, dir, AuditFile, string(text))
	m := &Manifest{Kind: KindAudit, Audit: Audit{"c1", []uint64{uint64(len(log))}}}
	if _, err := Seal(dir, m, d.s.Requests(), k, d.attest(k, 0)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func newTestKey(t *testing.T, name string) (*Key, string) {
	t.Helper()
	k, err := OpenKey(filepath.Join(t.TempDir(), "keys", "key"), name)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "public")
	if err := os.WriteFile(file, []byte(k.Public+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return k, file
}

// code returns the exit status for a verification result.
func code(err error) int {
	var unjudged *Inconclusive
	switch {
	case err == nil:
		return 0
	case errors.As(err, &unjudged):
		return 2
	}
	return 1
}

func TestVerifierEscapesNamesOutsideOutputEncoding(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, file := newTestKey(t, "a1")
	dir := d.snapshot(t, k, "магазин")
	cmd := exec.Command("python3", "-B", "../../../deploy/evidence/verify_export.py", dir, "--key", file)
	cmd.Env = append(os.Environ(), "PYTHONIOENCODING=ascii")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasPrefix(string(out), `valid: snapshot '\u043c`) {
		t.Errorf("Python verifier: %v, %s, want valid with an escaped name", err, out)
	}
}

// asked is an export with the files that it is judged by, "" for none.
type asked struct{ Dir, Key, Signers, After string }

// python judges many exports with the other verifier.
func python(t *testing.T, cases []asked) []int {
	t.Helper()
	input, err := json.Marshal(cases)
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command("python3", "-B", "-c", `import json, sys
sys.path.insert(0, "../../../deploy/evidence")
import verify_export
codes = []
for c in json.load(sys.stdin):
    options = [["--" + name.lower(), c[name]] for name in ("Key", "Signers", "After") if c[name]]
    codes.append(verify_export.main([c["Dir"]] + sum(options, [])))
print(json.dumps(codes))`)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("python: %v\n%s", err, out)
	}

	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	var codes []int
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &codes); err != nil || len(codes) != len(cases) {
		t.Fatalf("python: %v\n%s", err, out)
	}
	t.Logf("python: %s", lines[0])
	return codes
}

// Without a key, the result is inconclusive.
func TestExportIsValidOnlyWithAllSignersKeys(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, file := newTestKey(t, "agent a+1")
	_, stranger := newTestKey(t, "agent a+1")
	snapshot, auditLog := d.snapshot(t, k, "q4"), d.auditLog(t, k)
	both := filepath.Join(t.TempDir(), "both")
	one, _ := os.ReadFile(file)
	other, _ := os.ReadFile(stranger)
	put(t, filepath.Dir(both), "both", string(one)+"\n"+string(other))
	put(t, filepath.Dir(both), "empty", "\n")
	put(t, filepath.Dir(both), "torn", strings.TrimSpace(string(one))[:60])
	cases, want := []asked{}, []int{}
	for _, dir := range []string{snapshot, auditLog} {
		for _, c := range []struct {
			file string
			code int
		}{{file, 0}, {stranger, 2}, {"", 2}, {both, 2}, {filepath.Join(filepath.Dir(both), "empty"), 2},
			{filepath.Join(filepath.Dir(both), "torn"), 2}, {filepath.Join(dir, "nothing"), 2}} {
			cases, want = append(cases, asked{Dir: dir, Key: c.file}), append(want, c.code)
		}
	}

	cases, want = append(cases, asked{Dir: filepath.Join(snapshot, "nothing"), Key: file}), append(want, 2)
	got := python(t, cases)
	for i, c := range cases {
		err := judge(c)
		if code(err) != want[i] || got[i] != want[i] {
			t.Errorf("%v: %d (%v), and %d by the other verifier, want %d", c, code(err), err, got[i], want[i])
		}
	}
}

func TestOversizedSignatureIsRefusedByItsSize(t *testing.T) {
	t.Parallel()
	e := export{dir: t.TempDir(), signed: []string{"CHECKPOINT.a.sig"}, wanted: Requirements{Signers: Signers{"a": nil}}}
	put(t, e.dir, e.signed[0], strings.Repeat("x", 8193))
	if err := e.checkSigners(); err == nil || !strings.Contains(err.Error(), "larger than 8192 bytes") {
		t.Errorf("error = %v, want a refusal of the file's size", err)
	}
}

// A revoked approval is accepted, and a replaced signature is not.
func TestVerifiersMatchSignedApprovalsToAuditLog(t *testing.T) {
	t.Parallel()
	d := decided(t)
	nonce := strings.Repeat("0", 32)
	alice := signtest.Key("alice")
	d.apply(&state.Propose{By: "alice", Kind: state.AddKey, Nonce: nonce, Args: map[string]string{
		state.ArgAccount: "data_owner", state.ArgLogin: "alice", state.ArgKey: signtest.Public(alice)}})
	r, _ := d.s.Request(1)
	d.apply(&state.Approve{By: "alice", ID: 1, Hash: r.Hash})
	d.apply(&state.Approve{By: "bob", ID: 1, Hash: r.Hash})
	d.apply(&state.Propose{By: "alice", Kind: state.ActivateInstances, Nonce: nonce,
		Target: state.Target{Agent: "a1", Source: "shop"}})
	r, _ = d.s.Request(2)
	for range 2 {
		line, _ := d.s.ToSign(2, "alice")
		d.apply(&state.SignedApprove{Approve: state.Approve{By: "alice", ID: 2, Hash: r.Hash},
			Signature: signtest.Sign(alice, state.Namespace, line)})
		d.apply(&state.Revoke{By: "alice", ID: 2})
	}

	k, file := newTestKey(t, "agent a1")
	good := asked{Dir: d.auditLog(t, k), Key: file}
	if err, got := judge(good), python(t, []asked{good}); err != nil || got[0] != 0 {
		t.Errorf("Go verifier = %v, Python verifier = %d, want both valid", err, got[0])
	}
	r, _ = d.s.Request(2)
	r.Approvals[1].Signature = r.Approvals[0].Signature
	if err := checkRequest(&r, d.s.Audit(0), "c1"); code(err) != 1 {
		t.Errorf("replaced signature: error = %v, want invalid", err)
	}
}

func judge(c asked) error {
	w := Requirements{After: c.After}
	var err error
	if c.Key != "" {
		w.Keys, err = ReadKeys(c.Key)
	}
	if c.Signers != "" && err == nil {
		w.Signers, err = ReadSigners(c.Signers)
	}
	if err == nil {
		_, err = Verify(c.Dir, w)
	}
	return err
}

// edges are changes of a file that a verifier must see.
var edges = map[string]func([]byte) []byte{
	"first byte":  func(b []byte) []byte { b[0] ^= 1; return b },
	"last byte":   func(b []byte) []byte { b[len(b)-1] ^= 1; return b },
	"middle":      func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
	"cut":         func(b []byte) []byte { return b[:len(b)-1] },
	"cut before":  func(b []byte) []byte { return b[1:] },
	"half":        func(b []byte) []byte { return b[:len(b)/2] },
	"empty":       func([]byte) []byte { return nil },
	"longer":      func(b []byte) []byte { return append(b, '\n') },
	"longer by 0": func(b []byte) []byte { return append(b, 0) },
	"twice":       func(b []byte) []byte { return append(b, b...) },
	"space":       func(b []byte) []byte { return append([]byte(" "), b...) },
}

// texts are replacements, applied to each file that contains the text.
var texts = [][2]string{
	{`"seq":2`, `"seq":3`}, {`"request":1`, `"request":2`}, {`"actor":"alice"`, `"actor":"bob"`},
	{`"proof":["`, `"proof":["A`}, {`{"entries":[`, `{"entries":[],"entries":[`}, {`{"action"`, `{"a":1,"action"`},
	{"foreshadow/audit/", "foreshadow/audit/x"},
	{"\n\n", "\n\n\n"}, {"\n— ", "\n— x "}, {"=\n", "\n"}, {`"format":1`, `"format":2`}, {`"format":1`, `"format":0`},
	{`"rows":1`, `"rows":2`}, {`"kind":"snapshot"`, `"kind":"audit"`}, {`"kind":"audit"`, `"kind":"snapshot"`},
}

func TestVerifiersRejectEveryMutation(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, file := newTestKey(t, "a1")
	first, second, auditLog := d.snapshot(t, k, "q3"), d.snapshot(t, k, "q4"), d.auditLog(t, k)
	d.policy = d.allow(state.CreatePolicy, "nightly", nil)
	allowed := d.snapshot(t, k, "q1")
	d.apply(&state.Freeze{By: "bob", Reason: "later"})
	later := d.auditLog(t, k)
	var names []string
	var cases []asked
	mutate := func(what, from string, change func(dir string) error) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
		if err := change(dir); err != nil {
			t.Fatal(err)
		}
		names, cases = append(names, what), append(cases, asked{Dir: dir, Key: file})
	}

	mutate("nothing", first, func(string) error { return nil })
	for kind, from := range map[string]string{"snapshot": first, "policy": allowed, "audit": auditLog} {
		for name := range files(t, from) {
			within := func(what string, change func([]byte) []byte) {
				mutate(kind+": "+name+": "+what, from, func(dir string) error {
					b, err := os.ReadFile(filepath.Join(dir, name))
					return errors.Join(err, os.WriteFile(filepath.Join(dir, name), change(b), 0o644))
				})
			}
			for what, change := range edges {
				within(what, change)
			}

			text := files(t, from)[name]
			for _, c := range texts {
				if strings.Contains(text, c[0]) {
					within(c[0]+" to "+c[1], func(b []byte) []byte { return bytes.Replace(b, []byte(c[0]), []byte(c[1]), 1) })
				}
			}

			mutate(kind+": without "+name, from, func(dir string) error { return os.Remove(filepath.Join(dir, name)) })
			mutate(kind+": twice "+name, from, func(dir string) error {
				return os.WriteFile(filepath.Join(dir, name+"2"), []byte(text), 0o644)
			})
			mutate(kind+": a link for "+name, from, func(dir string) error {
				file := filepath.Join(dir, name)
				return errors.Join(os.Remove(file), os.Symlink(filepath.Join(from, name), file))
			})
		}

		mutate(kind+": a folder more", from, func(dir string) error { return os.Mkdir(filepath.Join(dir, "data2"), 0o755) })
		mutate(kind+": no file", from, func(dir string) error {
			return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755))
		})
	}

	for _, pair := range [][2]string{{first, second}, {allowed, second}, {auditLog, later}} { // exports that the same key has signed
		for name, text := range files(t, pair[1]) {
			if old, ok := files(t, pair[0])[name]; ok && old != text {
				mutate("from another export: "+name, pair[0], func(dir string) error {
					return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)
				})
			}
		}
	}

	order := files(t, first)[ProofsFile]
	mutate("another order of entries", first, func(dir string) error {
		var p struct{ Entries []json.RawMessage }
		if err := json.Unmarshal([]byte(order), &p); err != nil {
			return err
		}
		p.Entries[0], p.Entries[1] = p.Entries[1], p.Entries[0]
		text := fmt.Sprintf(`{"entries":[%s]}`, bytes.Join(raw(p.Entries), []byte(",")))
		return os.WriteFile(filepath.Join(dir, ProofsFile), []byte(text), 0o644)
	})

	got := python(t, cases)
	for i, c := range cases {
		err := judge(c)
		if valid := i == 0; valid != (err == nil) || valid != (got[i] == 0) {
			t.Errorf("%s: Go verifier = %v, Python verifier = %d, want valid = %t", names[i], err, got[i], valid)
		} else if code(err) != got[i] {
			t.Logf("%s: %v, but %d by the other verifier", names[i], err, got[i])
		}
	}
	t.Logf("%d mutations", len(cases)-1)
}

func raw(all []json.RawMessage) (out [][]byte) {
	for _, m := range all {
		out = append(out, m)
	}
	return out
}

func files(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		b, err := os.ReadFile(name)
		short, _ := filepath.Rel(dir, name)
		out[short] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestTableDirsAreUniqueAndStayInsideExport(t *testing.T) {
	t.Parallel()
	names := []string{"a", "A", "a.b", "..", ".", "/etc", `a\b`, "ä", "a%2e", strings.Repeat("ü", 31),
		strings.Repeat("ü", 30) + "x", "a b\n", "~"}
	seen := map[string]bool{}
	for _, schema := range names {
		for _, name := range names {
			folder := TableDir(schema, name)
			base, ok := strings.CutPrefix(folder, "data/")
			if !ok || strings.Trim(base, "abcdefghijklmnopqrstuvwxyz0123456789_-%.~ABCDEF") != "" ||
				strings.HasPrefix(base, ".") || len(base) > 200 {
				t.Errorf("TableDir(%q, %q) = %q, want a short, plain name under data/", schema, name, folder)
			}
			if low := strings.ToLower(folder); seen[low] {
				t.Errorf("TableDir(%q, %q) = %q, which another table also has", schema, name, folder)
			} else {
				seen[low] = true
			}
		}
	}
	if f := TableDir("public", "orders"); f != "data/public.orders" {
		t.Errorf("TableDir = %q, want data/public.orders", f)
	}
}

func TestCanonicalJSONHasFixedEscapes(t *testing.T) {
	t.Parallel()
	got, err := Canonical(struct {
		Z string `json:"z"`
		A []any  `json:"a"`
	}{"\b\f\n\r\t\x01\x7f\"<&>é\u2028\u2029\\u2028\\\u2028", []any{nil, true, uint64(1 << 63)}})
	want := `{"a":[null,true,9223372036854775808],"z":"\b\f\n\r\t\u0001` + "\x7f" + `\"<&>é` + "\u2028\u2029" +
		`\\u2028\\` + "\u2028" + `"}`
	if err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
