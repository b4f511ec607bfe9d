package evidence

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/cluster/signature/signtest"
	"foreshadow/cluster/state"
)

// allow has both accounts decide about a policy, and gives the request.
func (d *decisions) allow(kind state.Kind, name string, changed map[string]string) uint64 {
	d.t.Helper()
	args := map[string]string{state.ArgEnds: fmt.Sprint(1_000_000 + 24*3600_000), state.ArgRuns: "2",
		state.ArgAction: string(state.CreateSnapshot), state.ArgDo: " CREATE SNAPSHOT;"}
	maps.Copy(args, changed)
	return d.both("bob", kind, state.Target{Agent: "a1", SystemID: "7", Source: "shop", Name: name}, args)
}

// both has alice and somebody of the other account approve, signed if they have keys.
func (d *decisions) both(other string, kind state.Kind, target state.Target, args map[string]string) uint64 {
	d.t.Helper()
	d.apply(&state.Propose{By: "alice", Kind: kind, Args: args, Nonce: strings.Repeat("0", 32), Target: target})
	all := d.s.Requests()
	r := all[len(all)-1]
	for _, by := range []string{"alice", other} {
		a := state.Approve{By: by, ID: r.ID, Hash: r.Hash}
		if line, _ := d.s.ToSign(r.ID, by); line != "" {
			d.apply(&state.SignedApprove{Approve: a, Signature: signtest.Sign(signtest.Key(by), state.Namespace, line)})
		} else {
			d.apply(&a)
		}
	}
	return r.ID
}

// account executes a request about a member or a member's key.
func (d *decisions) account(other string, kind state.Kind, account, login string) {
	d.t.Helper()
	args := map[string]string{state.ArgAccount: account, state.ArgLogin: login}
	if kind == state.AddKey || kind == state.DropKey {
		args[state.ArgKey] = signtest.Public(signtest.Key(login))
	}
	d.both(other, kind, state.Target{}, args)
}

func (d *decisions) pause(name string) {
	d.t.Helper()
	d.apply(&state.PausePolicy{By: "bob", Agent: "a1", Name: name, Reason: "why"})
}

// forged is what an agent exports that lies: its audit log fits the requests, and all hashes fit.
type forged struct {
	t            *testing.T
	policy, made state.Request
	log          []state.AuditEntry
	requests     []state.Request // that are exported
	left         []uint64        // entries that are not
}

// find gives the place of the last entry with an action and a part of its detail.
func (f *forged) find(action, detail string) int {
	f.t.Helper()
	for i, e := range slices.Backward(f.log) {
		if e.Action == action && strings.Contains(e.Detail, detail) {
			return i
		}
	}
	f.t.Fatalf("the audit log has no %s %s", action, detail)
	return 0
}

func (f *forged) begun() int {
	return slices.IndexFunc(f.log, func(e state.AuditEntry) bool { return e.Request == f.made.ID && e.Action == "CLAIM" })
}

// sooner has something happen just before the work on the snapshot that happened later.
func (f *forged) sooner(action, detail string) {
	f.log = slices.Insert(f.log, f.begun(), f.log[f.find(action, detail)])
}

// rehash recomputes a request's hash, and replaces the old one everywhere.
func (f *forged) rehash(r *state.Request) {
	old := r.Hash
	r.Hash = state.HashOf(r, "c1")
	for i := range r.Approvals {
		r.Approvals[i].Hash = r.Hash
	}
	for i := range f.log {
		f.log[i].Detail = strings.ReplaceAll(f.log[i].Detail, old, r.Hash)
	}
}

// chain numbers and hashes the entries again.
func chain(log []state.AuditEntry) []state.AuditEntry {
	prev := ""
	for i := range log {
		e := &log[i]
		e.Seq, e.Prev = uint64(i+1), prev
		var b []byte
		text := func(s string) { b = append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...) }
		number := func(n uint64) { b = binary.BigEndian.AppendUint64(b, n) }
		text("foreshadow/audit/v1")
		number(e.Seq)
		number(e.Index)
		number(uint64(e.At))
		text(e.Actor)
		text(e.Action)
		number(e.Request)
		text(e.Detail)
		text(e.Prev)
		sum := sha256.Sum256(b)
		e.Hash = hex.EncodeToString(sum[:])
		prev = e.Hash
	}
	return log
}

// export seals a copy of an export again.
func (f *forged) export(k *Key, from string) string {
	f.t.Helper()
	dir := f.t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(from)); err != nil {
		f.t.Fatal(err)
	}

	m, err := Read(dir)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, name := range []string{ManifestFile, ProofsFile, CheckpointFile} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			f.t.Fatal(err)
		}
	}

	f.log = chain(f.log)
	m.Audit.Entries = slices.DeleteFunc(proving(f.log, []state.Request{f.policy, f.made}),
		func(seq uint64) bool { return slices.Contains(f.left, seq) })
	if _, err := Seal(dir, m, f.requests, k, func(hash string) ([]state.AuditEntry, error) {
		c := state.Attest{Manifest: hash, Key: k.Public}
		return chain(append(f.log, state.AuditEntry{Actor: "bob", Action: state.ExportSnapshot, Request: f.made.ID,
			Detail: c.Detail()})), nil
	}); err != nil {
		f.t.Fatal(err)
	}
	return dir
}

// interrupt does whatever else stops a policy for a while.
func (d *decisions) interrupt() {
	d.t.Helper()
	d.account("bob", state.AddMember, "platform_owner", "carol")
	d.account("carol", state.DropMember, "platform_owner", "bob")
	d.account("carol", state.AddMember, "platform_owner", "bob")
	d.account("bob", state.DropKey, "data_owner", "alice")
	d.account("bob", state.AddKey, "data_owner", "alice")
	d.account("bob", state.AddKey, "platform_owner", "bob")
	d.both("bob", state.RequireSignatures, state.Target{}, map[string]string{state.ArgKeys: d.s.KeyList()})
	d.both("bob", state.WaiveSignatures, state.Target{}, nil)
	d.apply(&state.Freeze{By: "bob"})
	d.both("bob", state.Unfreeze, state.Target{}, nil)
}

// The policy must have allowed the snapshot and been in force. The exporting agent forges what it signs.
func TestVerifiersCheckPolicyApprovalsAgainstAuditLog(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, file := newTestKey(t, "a1")
	d.account("bob", state.AddKey, "data_owner", "alice")
	d.allow(state.CreatePolicy, "nightly", nil)
	d.pause("nightly")
	d.policy = d.allow(state.AlterPolicy, "nightly", nil) // signed by alice alone
	d.allow(state.ResumePolicy, "nightly", nil)
	d.allow(state.CreatePolicy, "weekly", nil)
	d.pause("weekly")
	d.interrupt()
	d.snapshot(t, k, "q1")
	from := d.snapshot(t, k, "q2")
	made := d.s.Requests()[len(d.s.Requests())-1]
	policy, _ := d.s.Request(made.Policy)
	d.pause("nightly")
	d.allow(state.AlterPolicy, "nightly", nil)
	d.allow(state.DropPolicy, "nightly", nil)
	d.allow(state.CreatePolicy, "nightly", nil)
	d.apply(&state.Recover{Agent: "a1"})

	var names []string
	var cases []asked
	valid := map[string]bool{}
	forge := func(name string, change func(*forged)) {
		f := &forged{t: t, log: d.s.Audit(0)}
		f.policy, _ = d.s.Request(policy.ID)
		f.made, _ = d.s.Request(made.ID)
		change(f)
		f.rehash(&f.policy)
		f.rehash(&f.made)
		if f.requests == nil {
			f.requests = []state.Request{f.policy, f.made}
		}
		names, cases = append(names, name), append(cases, asked{Dir: f.export(k, from), Key: file})
	}
	arg := func(name, value string) func(*forged) { return func(f *forged) { f.policy.Args[name] = value } }
	at := d.s.Audit(0)[(&forged{t: t, log: d.s.Audit(0), made: made}).begun()].At
	for name, change := range map[string]func(*forged){
		"as it was":                    func(*forged) {},
		"ended just after":             arg(state.ArgEnds, fmt.Sprint(int64(at)+1)),
		"another policy was paused":    func(f *forged) { f.sooner("PAUSE POLICY", "policy weekly@a1") },
		"somebody else came":           func(f *forged) { f.sooner("EXECUTE", "login carol is a member") },
		"another policy came and went": func(f *forged) { f.sooner("EXECUTE", "policy weekly@a1 is in force") },
	} {
		valid[name] = true
		forge(name, change)
	}
	for name, change := range map[string]func(*forged){
		"ended":         arg(state.ArgEnds, fmt.Sprint(int64(at))),
		"no end":        arg(state.ArgEnds, ""),
		"used up":       arg(state.ArgRuns, "1"),
		"other text":    arg(state.ArgDo, "CREATE SNAPSHOT x"),
		"other action":  arg(state.ArgAction, string(state.CreateInstance)),
		"no action":     arg(state.ArgAction, ""),
		"no policy":     func(f *forged) { f.policy.Kind = state.DropPolicy },
		"other agent":   func(f *forged) { f.made.Target.Agent = "x" },
		"other source":  func(f *forged) { f.made.Target.Source = "x" },
		"other primary": func(f *forged) { f.policy.Target.SystemID = "8" },
		"paused":        func(f *forged) { f.sooner("PAUSE POLICY", "policy nightly@a1") },
		"altered":       func(f *forged) { f.sooner("EXECUTE", "policy nightly@a1 is altered, and still paused") },
		"dropped":       func(f *forged) { f.sooner("EXECUTE", "policy nightly@a1 is no longer in force") },
		"made anew":     func(f *forged) { f.sooner("EXECUTE", "policy nightly@a1 is in force") },
		"left":          func(f *forged) { f.sooner("EXECUTE", "login bob is no longer a member") },
		"key lost":      func(f *forged) { f.sooner("EXECUTE", "of alice is no longer valid") },
		"to be signed":  func(f *forged) { f.sooner("EXECUTE", "approvals must be signed") },
		"frozen":        func(f *forged) { f.sooner("FREEZE", "") },
		"recovered":     func(f *forged) { f.sooner("RECOVER", "") },
		"never resumed": func(f *forged) {
			i := f.find("EXECUTE", "policy nightly@a1 goes on")
			f.log = slices.Delete(f.log, i, i+1)
		},
		"back to people": func(f *forged) {
			f.log = slices.Insert(f.log, f.begun(), state.AuditEntry{Request: f.made.ID, Action: "REVOKE"})
		},
		"approved by none": func(f *forged) { f.log = slices.Delete(f.log, f.begun()-1, f.begun()) },
		"of one account":   func(f *forged) { f.policy.Approvals[0].Revoked = true },
		"of one person":    func(f *forged) { f.policy.Approvals = f.policy.Approvals[:1] },
		"never in force": func(f *forged) {
			f.log = slices.DeleteFunc(f.log, func(e state.AuditEntry) bool { return e.Request == policy.ID && e.Action == "EXECUTE" })
		},
		"without the policy":  func(f *forged) { f.requests = []state.Request{f.made} },
		"without a number":    func(f *forged) { f.made.Policy = 0; f.requests = []state.Request{f.made} },
		"without the request": func(f *forged) { f.requests = []state.Request{f.policy, f.policy} },
		"in another order":    func(f *forged) { f.requests = []state.Request{f.made, f.policy} },
		"with one more":       func(f *forged) { f.requests = []state.Request{f.policy, f.policy, f.made} },
	} {
		forge(name, change)
	}
	first, last := PolicyEntryRange(d.s.Audit(0), policy.ID, made.ID)
	for seq := first; seq <= last; seq++ {
		forge(fmt.Sprintf("without entry %d", seq), func(f *forged) { f.left = []uint64{seq} })
	}
	got := python(t, cases)
	for i, c := range cases {
		err, want := judge(c), 1
		if valid[names[i]] {
			want = 0
		}
		if code(err) != want || got[i] != want {
			t.Errorf("%s: %v, and %d by the other verifier, want %d", names[i], err, got[i], want)
		}
	}
}

func TestTransferredPolicyApprovesForTheNewOwner(t *testing.T) {
	t.Parallel()
	d := decided(t)
	k, file := newTestKey(t, "a1")
	d.policy = d.both("bob", state.CreatePolicy, state.Target{Agent: "a0", SystemID: "7", Source: "shop", Name: "nightly"},
		map[string]string{state.ArgEnds: "9000000", state.ArgRuns: "1", state.ArgAction: string(state.CreateSnapshot),
			state.ArgDo: "CREATE SNAPSHOT"})
	d.apply(&state.PausePolicy{By: "bob", Agent: "a0", Name: "nightly"})
	for i, agent := range []string{"a0", "a1"} {
		d.apply(&state.JoinGroup{Agent: agent, Group: "g"})
		d.apply(&state.RecordOwner{Agent: agent, Ownership: state.Ownership{Group: "g", Owner: agent, Epoch: i + 1}})
	}
	d.allow(state.ResumePolicy, "nightly", nil)

	export := asked{Dir: d.snapshot(t, k, "q1"), Key: file}
	if err, other := judge(export), python(t, []asked{export}); err != nil || other[0] != 0 {
		t.Errorf("got %v, and %d by the other verifier, want a valid export", err, other[0])
	}
}
