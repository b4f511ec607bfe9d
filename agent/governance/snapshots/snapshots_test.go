package snapshots

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/governance/audit"
	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/state"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

var orders = change.Relation{OID: 7, Schema: "public", Name: "../Orders", Identity: change.IdentityDefault,
	Columns: []change.Column{{Name: "id", TypeOID: types.Int8, TypMod: -1, Key: true, AttNum: 1},
		{Name: "Name", TypeOID: types.Text, TypMod: -1, AttNum: 2},
		{Name: "name", TypeOID: types.Text, TypMod: -1, AttNum: 3},
		{Name: "file_row_number", TypeOID: types.Interval, TypMod: -1, AttNum: 4}}}

func row(id int, name string) []change.Value {
	set := func(s string) change.Value { return change.Value{State: change.Set, Text: []byte(s)} }
	return []change.Value{set(fmt.Sprint(id)), set(name), {}, set("1 day 00:00:00.000001")}
}

// auditLog is governance with one state machine.
type auditLog struct {
	*state.State
	t *testing.T
}

func (s auditLog) ClusterID() string { return s.Cluster() }

func (s auditLog) All(context.Context) ([]state.Request, []state.AuditEntry, error) {
	return s.Requests(), s.Audit(0), nil
}

func (s auditLog) apply(c state.Command) {
	s.t.Helper()
	entry, err := state.Encode(state.Envelope{Stamp: state.At(time.Now()), Command: c})
	if err != nil {
		s.t.Fatal(err)
	}
	if res, err := s.Apply(s.Index()+1, entry); err != nil || res.Refusal != nil {
		s.t.Fatalf("Apply: error = %v, refusal = %v, want neither", err, res.Refusal)
	}
}

func (s auditLog) Attest(_ context.Context, c state.Attest, _ []state.AuditEntry) ([]state.AuditEntry, error) {
	c.Agent = "a1"
	s.apply(&c)
	return s.Audit(0), nil
}

// approve has a request approved and claimed.
func (s auditLog) approve(kind state.Kind, plan any) state.Request {
	s.t.Helper()
	text, err := json.Marshal(plan)
	if err != nil {
		s.t.Fatal(err)
	}
	s.apply(&state.Propose{By: "alice", Kind: kind, Plan: string(text), Nonce: strings.Repeat("0", 32),
		Target: state.Target{Agent: "a1", Source: "shop", Name: "q4"}})
	r := s.Requests()[len(s.Requests())-1]
	s.apply(&state.Approve{By: "alice", ID: r.ID, Hash: r.Hash})
	s.apply(&state.Approve{By: "bob", ID: r.ID, Hash: r.Hash})
	s.apply(&state.Claim{ID: r.ID, Agent: "a1"})
	r, _ = s.Request(r.ID)
	return r
}

func (s auditLog) complete(r state.Request, receipt string) state.Request {
	s.t.Helper()
	s.apply(&state.Complete{Hold: state.Hold{ID: r.ID, Fence: r.Fence, Agent: "a1"}, Receipt: receipt})
	r, _ = s.Request(r.ID)
	return r
}

// stored is a shadow whose past expires at once, with a hundred orders of which one was changed at 20 and at 30.
func stored(t *testing.T) *shadow.DB {
	t.Helper()
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir(), Keep: shadow.Limit{Age: time.Millisecond}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	began := time.Now().Add(-time.Hour)
	var rows [][]change.Value
	for i := 1; i <= 100; i++ {
		rows = append(rows, row(i, "first"))
	}
	err = loadRows(t, db, &orders, 10, began, rows)
	for at := history.LSN(20); err == nil && at <= 30; at += 10 {
		err = db.Append(t.Context(), []change.Tx{{XID: uint32(at), CommitLSN: at, EndLSN: at + 1, Last: true,
			CommitTime: began.Add(time.Duration(at) * time.Second),
			Changes:    []change.Change{{Op: change.Update, Relation: &orders, After: row(1, fmt.Sprint(at))}}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func newKeeper(t *testing.T, db *shadow.DB, logged io.Writer) *Keeper {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "id=7", "hash=7", "a[b][", "exports") // DuckDB and patterns read more in such names
	if err := os.MkdirAll(filepath.Join(dir, unfinishedPrefix+"1"), 0o755); err != nil {
		t.Fatal(err)
	}
	k, err := New(Options{Dir: t.TempDir(), Exports: dir, Agent: "a1",
		Log:      slog.New(slog.NewTextHandler(logged, nil)),
		Refusals: func(uint64) []audit.Refusal { return []audit.Refusal{{Seq: 1, Actor: "alice", Action: audit.SignIn}} },
		Source: func(string) (Source, error) {
			return Source{Shadow: db, LeftOut: func() string { return "" },
				Schema: func(context.Context) (string, error) { return "CREATE TABLE ...;\n", nil },
				Types: func(_ context.Context, c []history.Column) ([]string, error) {
					return make([]string, len(c)), nil
				}}, nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// Both verifiers must accept its exports, and a canceled export must leave no files.
func TestSnapshotKeepsRowsUntilDropped(t *testing.T) {
	t.Parallel()
	db, s := stored(t), auditLog{state.New(), t}
	var logged strings.Builder
	k := newKeeper(t, db, &logged)
	s.apply(&state.Bootstrap{Cluster: "c1", Accounts: [2]string{"a", "b"}, Members: []state.Member{
		{Login: "alice", Account: "a", Person: "alice"}, {Login: "bob", Account: "b", Person: "bob"}}})
	plan, err := k.Plan(t.Context(), "shop", history.AsOf{LSN: 20}, nil)
	if err != nil || len(plan.Tables) != 1 || len(plan.Excluded) != 0 {
		t.Fatalf("Plan = %+v, %v, want one table and no exclusions", plan, err)
	}

	early := history.AsOf{Time: time.Now().Add(-time.Hour + 10*time.Second)} // of the copy, which no commit had followed
	p, err := k.Plan(t.Context(), "shop", early, nil)
	if err != nil || p.Source.Position != "0/A" || len(p.Tables) != 1 {
		t.Errorf("Plan = %+v, %v, want one table at position 0/A", p, err)
	}
	if p, err := k.Plan(t.Context(), "shop", history.AsOf{Time: early.Time.Add(-time.Hour)}, nil); err == nil {
		t.Errorf("Plan before the history = %+v, want an error", p)
	}

	r := s.approve(state.CreateSnapshot, plan)
	receipt, err := k.Create(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := k.Create(t.Context(), r); again != receipt || err != nil {
		t.Errorf("a second try: %s %v, want %s", again, err, receipt)
	}
	r = s.complete(r, receipt)
	expire := func() {
		if err := db.Expire(t.Context(), time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}

	expire()
	if line := verify(t, k, r); line != "public.../Orders equal 100" {
		t.Errorf("verification = %q, want 100 equal rows", line)
	}
	checkExport(t, k, s, r)
	if logged.Len() > 0 {
		t.Errorf("log = %s, want no warning", logged.String())
	}
	if err := os.Remove(filepath.Join(k.o.Dir, "key")); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"new key", "same key"} {
		if err := k.ExportAuditLog(t.Context(), s, "bob", name, func(Line) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Count(logged.String(), "a new key") != 1 {
		t.Errorf("log = %s, want one warning about a new key", logged.String())
	}

	other := s.approve(state.DropSnapshot, DropPlan{Drop: "q4", Database: "shop", Request: r.ID})
	if err := errors.Join(k.Drop(t.Context(), other), k.Drop(t.Context(), other)); err != nil {
		t.Fatal(err)
	}
	expire()
	_, err = k.Plan(t.Context(), "shop", history.AsOf{LSN: 20}, []uint32{7})
	if sqlerr.Code(err) != sqlerr.SnapshotTooOld {
		t.Errorf("reading a dropped snapshot: error = %v, want SQLSTATE 72000", err)
	}
}

// A label is renamed before the snapshot and twice after it, and its old name is reused. A reset of governance releases
// the snapshot.
func TestSnapshotKeepsOriginalEnumLabels(t *testing.T) {
	t.Parallel()
	db, s := stored(t), auditLog{state.New(), t}
	k := newKeeper(t, db, io.Discard)
	s.apply(&state.Bootstrap{Cluster: "c1", Accounts: [2]string{"a", "b"}, Members: []state.Member{
		{Login: "alice", Account: "a", Person: "alice"}, {Login: "bob", Account: "b", Person: "bob"}}})
	const mood, moods = 20_000, 20_001
	relabel := func(labels ...string) {
		t.Helper()
		l := change.Labels{Texts: map[uint32]map[uint32]string{mood: {}},
			Made: map[uint32]change.ContainerType{moods: {Kind: 'a', Of: []uint32{mood}}}}
		for i, text := range labels {
			l.Texts[mood][uint32(i)] = text
		}
		if err := db.Relabel(t.Context(), l); err != nil {
			t.Fatal(err)
		}
	}

	relabel("new", "done")
	rel := change.Relation{OID: 8, Schema: "public", Name: "t", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "now", TypeOID: mood, TypMod: -1, Key: true, AttNum: 1},
			{Name: "T", TypeOID: moods, TypMod: -1, AttNum: 2}}}
	var rows [][]change.Value
	for _, text := range []string{"new", "done"} {
		rows = append(rows, []change.Value{{State: change.Set, Text: []byte(text)}, {State: change.Set, Text: []byte("{done,new}")}})
	}

	if err := loadRows(t, db, &rel, 40, time.Now().Add(-time.Minute), rows); err != nil {
		t.Fatal(err)
	}
	db.CatalogPolled(table.Mark{LSN: 45, Time: time.Now()})      // the copy is of long before any rename
	if err := db.Pin(t.Context(), PinName(99), 40); err != nil { // of a snapshot before
		t.Fatal(err)
	}
	relabel("open", "done")
	plan, err := k.Plan(t.Context(), "shop", history.AsOf{LSN: 40}, []uint32{8})
	if err != nil {
		t.Fatal(err)
	}

	r := s.approve(state.CreateSnapshot, plan)
	receipt, err := k.Create(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	r = s.complete(r, receipt)
	relabel("opened", "done")
	relabel("begun", "done", "open")
	if line := verify(t, k, r); line != "public.t equal 2" {
		t.Errorf("verification = %q, want 2 equal rows", line)
	}
	if err := k.Snapshot(t.Context(), s, "bob", r, "one", func(Line) error { return nil }); err != nil {
		t.Error(err)
	}

	for _, held := range [][]uint64{{r.ID}, nil} {
		n, err := Release(t.Context(), db, func() ([]uint64, error) { return held, nil })
		if n != 1 || err != nil {
			t.Errorf("released %d snapshots while keeping %v: %v, want 1", n, held, err)
		}
	}
	r.Hash = "of a governance that was begun anew"
	if again, err := k.Create(t.Context(), r); again == receipt || err != nil {
		t.Errorf("Create with a reused request ID: error %v, receipt %v, want a new receipt", err, again)
	}
}

func TestEmptyDatabaseErrorNamesMissingTables(t *testing.T) {
	t.Parallel()
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	_, err = newKeeper(t, db, io.Discard).Plan(t.Context(), "shop", history.AsOf{}, nil)
	if err == nil || sqlerr.From(err).Message != `database "shop" has no captured tables` {
		t.Errorf("error = %v, want \"no captured tables\"", err)
	}
}

func verify(t *testing.T, k *Keeper, r state.Request) (out string) {
	t.Helper()
	if err := k.Verify(t.Context(), r, func(l Line) error {
		out += fmt.Sprint(l.Relation, " ", l.State, " ", l.Rows)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return out
}

func checkExport(t *testing.T, k *Keeper, s auditLog, r state.Request) {
	t.Helper()
	stop := errors.New("stop")
	if err := k.Snapshot(t.Context(), s, "bob", r, "cut", func(Line) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("interrupted export: error = %v, want %v", err, stop)
	}
	for _, name := range []string{"", ".", "..", "a/b", "/a", ".a", "a\nb", strings.Repeat("a", 300)} {
		if err := k.ExportAuditLog(t.Context(), s, "bob", name, nil); sqlerr.Code(err) != sqlerr.InvalidParameterValue {
			t.Errorf("export to %q: error = %v, want SQLSTATE 22023", name, err)
		}
	}
	if left, err := os.ReadDir(k.o.Exports); len(left) > 0 || err != nil {
		t.Errorf("what is left of a cancelled export: %v %v", left, err)
	}

	var lines []Line
	keep := func(l Line) error { lines = append(lines, l); return nil }
	err := errors.Join(k.Snapshot(t.Context(), s, "bob", r, "one", keep), k.Snapshot(t.Context(), s, "bob", r, "two", keep),
		k.ExportAuditLog(t.Context(), s, "bob", "log", keep))
	if err != nil || len(lines) != 5 {
		t.Fatalf("export: error = %v, lines = %v, want 5 lines", err, lines)
	}
	if err := k.ExportAuditLog(t.Context(), s, "bob", "log", keep); sqlerr.Code(err) != sqlerr.DuplicateObject {
		t.Errorf("export to an existing directory: error = %v, want SQLSTATE 42710", err)
	}

	key, err := k.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}

	hashes := map[string]string{}
	for _, name := range []string{"one", "two", "log"} {
		dir := filepath.Join(k.o.Exports, name)
		m, err := evidence.Verify(dir, evidence.Requirements{Keys: []string{key}})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if m.Snapshot != nil {
			hashes[m.Snapshot.Tables[0].Hash] = name
		}
		script := filepath.Join(dir, evidence.VerifierFile)
		out, err := exec.Command("python3", "-B", script, dir, "--key", file).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v %s", name, err, out)
		}
	}

	checkErasure(t, filepath.Join(k.o.Exports, "one"), key, file)
	if len(hashes) != 1 {
		t.Errorf("two exports of a snapshot have other hashes: %v", hashes)
	}
}

// checkErasure checks that rows can be erased, that this is never passed over, and that the others must be as they
// were.
func checkErasure(t *testing.T, dir, key, file string) {
	t.Helper()
	left := func(folder string) (int64, error) { return Remaining(t.Context(), folder) }
	for _, c := range []struct {
		column, value string
		n             int64
	}{{"id", "7", 1}, {"Name", "0/14", 1}, {"Name", "nobody", 0}, {"id", "' OR true --", 0}} {
		if n, err := Erase(t.Context(), dir, "public.../Orders", c.column, c.value); n != c.n || err != nil {
			t.Errorf("%s = %s: %d rows erased, %v, want %d", c.column, c.value, n, err, c.n)
		}
	}

	if _, err := Erase(t.Context(), dir, "public.orders", "id", "1"); sqlerr.Code(err) != sqlerr.UndefinedTable {
		t.Errorf("Erase in an unknown table = %v, want SQLSTATE 42P01", err)
	}
	if _, err := Erase(t.Context(), dir, "public.../Orders", "ID", "1"); sqlerr.Code(err) != sqlerr.UndefinedColumn {
		t.Errorf("Erase by an unknown column = %v, want SQLSTATE 42703", err)
	}

	_, err := evidence.Verify(dir, evidence.Requirements{Keys: []string{key}})
	if err == nil || !strings.Contains(err.Error(), "rows were erased") {
		t.Errorf("Verify = %v, want an error about erased rows", err)
	}
	m, err := evidence.Verify(dir, evidence.Requirements{Keys: []string{key}, Remaining: left})
	if err != nil || m.Erased != 2 {
		t.Fatalf("after an erasure: %v %v, want 2 erased rows", m, err)
	}

	script := filepath.Join(dir, evidence.VerifierFile)
	out, _ := exec.Command("python3", "-B", script, dir, "--key", file).CombinedOutput()
	if !strings.HasPrefix(string(out), "cannot judge: all is valid but for data/") {
		t.Errorf("Python verifier = %s, want \"cannot judge\"", out)
	}

	folder := filepath.Join(dir, filepath.FromSlash(m.Snapshot.Tables[0].Folder))
	for _, name := range []string{evidence.RowsFile, evidence.SaltsFile} {
		whole, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			t.Fatal(err)
		}
		other, err := os.ReadFile(filepath.Join(filepath.Dir(dir), "two", m.Snapshot.Tables[0].Folder, name))
		if err != nil {
			t.Fatal(err)
		}

		for what, text := range map[string][]byte{"cut": whole[:len(whole)-1], "empty": nil, "with the erased": other} {
			if err := os.WriteFile(filepath.Join(folder, name), text, 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := evidence.Verify(dir, evidence.Requirements{Keys: []string{key}, Remaining: left}); err == nil {
				t.Errorf("%s, %s, is valid, want invalid", name, what)
			}
		}
		if err := os.WriteFile(filepath.Join(folder, name), whole, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// The policy was also paused and resumed before the snapshot.
func TestPolicySnapshotVerifiesAfterPolicyIsDropped(t *testing.T) {
	t.Parallel()
	db, s := stored(t), auditLog{state.New(), t}
	k := newKeeper(t, db, io.Discard)
	s.apply(&state.Bootstrap{Cluster: "c1", Accounts: [2]string{"a", "b"}, Members: []state.Member{
		{Login: "alice", Account: "a", Person: "alice"}, {Login: "bob", Account: "b", Person: "bob"}}})
	target := state.Target{Agent: "a1", Source: "shop", Name: "nightly"}
	decide := func(kind state.Kind, args map[string]string) uint64 {
		s.apply(&state.Propose{By: "alice", Kind: kind, Args: args, Target: target, Nonce: strings.Repeat("0", 32)})
		r := s.Requests()[len(s.Requests())-1]
		s.apply(&state.Approve{By: "alice", ID: r.ID, Hash: r.Hash})
		s.apply(&state.Approve{By: "bob", ID: r.ID, Hash: r.Hash})
		return r.ID
	}

	policy := decide(state.CreatePolicy, map[string]string{state.ArgEnds: fmt.Sprint(time.Now().Add(time.Hour).UnixMilli()),
		state.ArgRuns: "1", state.ArgAction: string(state.CreateSnapshot), state.ArgDo: "CREATE SNAPSHOT s"})
	s.apply(&state.PausePolicy{By: "bob", Agent: "a1", Name: "nightly"})
	decide(state.ResumePolicy, nil)
	plan, err := k.Plan(t.Context(), "shop", history.AsOf{LSN: 20}, nil)
	if err != nil {
		t.Fatal(err)
	}

	text, err := json.Marshal(plan)
	if err != nil {
		t.Fatal(err)
	}
	s.apply(&state.Propose{By: "alice", Kind: state.CreateSnapshot, Statement: "CREATE SNAPSHOT s", Plan: string(text),
		Target: state.Target{Agent: "a1", Source: "shop", Name: "s_1"}, Nonce: strings.Repeat("0", 32)})
	r := s.Requests()[len(s.Requests())-1]
	s.apply(&state.ApproveByPolicy{Agent: "a1", ID: r.ID, Hash: r.Hash, Policy: policy})
	s.apply(&state.Claim{ID: r.ID, Agent: "a1"})
	r, _ = s.Request(r.ID)
	receipt, err := k.Create(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	r = s.complete(r, receipt)
	decide(state.DropPolicy, nil)
	checkExport(t, k, s, r)
}

// loadRows copies a table into the shadow.
func loadRows(t testing.TB, db *shadow.DB, rel *change.Relation, lsn history.LSN, at time.Time, rows [][]change.Value) error {
	l, err := db.Load(t.Context(), rel, lsn, at, nil)
	if err != nil {
		return err
	}
	part, err := l.Part()
	if err != nil {
		return err
	}
	for _, r := range rows {
		err = errors.Join(err, part.Row(r))
	}
	return errors.Join(err, part.Commit(change.Extent{}), l.Commit())
}
