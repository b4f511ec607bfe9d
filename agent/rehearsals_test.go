package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/rehearse"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/history"
	"foreshadow/sql/types"
)

// TestRehearsalsShown holds that values of rows in a report are for members of the accounts only.
func TestRehearsalsShown(t *testing.T) {
	t.Parallel()
	p := rehearse.Report{Reason: "secret 1", Steps: []rehearse.Step{{Text: "secret 2", Detail: "secret 3"}}}
	for account, want := range map[string]int{"": 0, "data_owner": 3} {
		shown := redactReport(engine.Login{Account: account}, p)
		all := fmt.Sprint(rehearsalLine(shown), rehearsalSteps(shown))
		if got := strings.Count(all, "secret"); got != want {
			t.Errorf("account %q sees %d texts, want %d", account, got, want)
		}
	}
	if p.Steps[0].Text == "" {
		t.Error("the report itself was changed")
	}
}

// dumped is the schema of a primary in files: roles, what comes before the rows, and what comes after them.
type dumped [3]string

func dump(t *testing.T, s *pgtest.Server, database string) (d dumped) {
	t.Helper()
	for i, args := range [][]string{{"pg_dumpall", "--roles-only", "--no-role-passwords"},
		{"pg_dump", "--section=pre-data", database}, {"pg_dump", "--section=post-data", database}} {
		out, err := s.Command(t.Context(), args[0], args[1:]...).Output()
		d[i] = filepath.Join(t.TempDir(), "dump.sql")
		if err = errors.Join(err, os.WriteFile(d[i], out, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func (d dumped) SchemaDump(context.Context, string) (roles, pre, post string, err error) {
	return d[0], d[1], d[2], nil
}

// noForecast is a predictor that has not run yet.
type noForecast struct{}

func (noForecast) PredictedState(context.Context, time.Time) (s forecast.PredictedState, err error) {
	return s, errors.New("no forecast is available yet")
}

// TestRestoreFromHistory holds that a drill brings a database back from the agent's own history, judges it, and leaves
// nothing behind, also when it is cancelled.
func TestRestoreFromHistory(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	primary.CreateDatabase(t, "shop")
	primary.Exec(t, "shop", "CREATE TABLE items (id int PRIMARY KEY)")
	db, err := shadow.Open(t.Context(), shadow.Options{Dir: t.TempDir(), MemoryLimit: "1GB", Threads: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	items := &change.Relation{OID: 10, Schema: "public", Name: "items", Identity: change.IdentityDefault,
		Columns: []change.Column{{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1}}}
	l, err := db.Load(t.Context(), items, 10, time.Now(), nil)
	if err == nil {
		err = l.Commit()
	}
	if err != nil {
		t.Fatal(err)
	}
	for n := range 3 {
		row := []change.Value{{Text: []byte(fmt.Sprint(n)), State: change.Set}}
		lsn := history.LSN(20 + 10*n)
		tx := change.Tx{XID: uint32(n), CommitLSN: lsn, EndLSN: lsn + 1, CommitTime: time.Now(), Last: true,
			Changes: []change.Change{{Op: change.Insert, Relation: items, After: row}}}
		if err := db.Append(t.Context(), []change.Tx{tx}); err != nil {
			t.Fatal(err)
		}
	}
	o, err := orchestrator.New(orchestrator.Options{Dir: filepath.Join(pgtest.Dir(t), "instances"),
		Schema: dump(t, primary, "shop"), Source: func(string) (orchestrator.Source, error) {
			return orchestrator.Source{Predictor: noForecast{}, Store: Store{db, nil}}, nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	plan, err := o.Plan(t.Context(), orchestrator.Request{Name: "original", Source: "shop"})
	if err == nil {
		err = o.Create(t.Context(), plan, "hash", 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	r := Rehearser{}
	if r.Runner, err = rehearse.New(rehearse.Options{Dir: t.TempDir(), Instances: o, Rebuild: o.Rebuild,
		Source: func(string) (rehearse.Source, error) { return rehearse.Source{Past: shadowHistory{db}}, nil }}); err != nil {
		t.Fatal(err)
	}
	drill := ast.RunDrill{Name: "original", Params: ast.Params{{Name: "kind", Value: "restore"},
		{Name: "source", Value: "shadow"}, {Name: "goal", Value: "1 hour"}}}
	rows, verdict, err := r.Rehearse(t.Context(), engine.Login{Account: "data_owner"}, drill, 0)
	if err != nil {
		t.Fatal(err)
	}
	all := verdict
	for _, row := range rows {
		all += "\n" + fmt.Sprint(row...)
	}
	t.Log(all)
	for _, want := range []string{": pass: writes again after", "server", "restore", "first write", "recovery time",
		"no transaction is missing", "1 tables have as many rows as the primary had at that time"} {
		if !strings.Contains(all, want) {
			t.Errorf("the report does not have %q", want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	if _, _, err := o.Rebuild(ctx, "original", func(phase string) {
		if phase != "plan" {
			cancel()
		}
	}); err == nil {
		t.Error("a restore went on after it was cancelled")
	}
	if left := o.List(); len(left) != 1 {
		t.Errorf("left behind: %+v", left)
	}
}

// TestReleaseName has two tests begin at once: the second must not find its instance's name taken.
func TestReleaseName(t *testing.T) {
	t.Parallel()
	if a, b := releaseName(), releaseName(); a == b {
		t.Errorf("both are %s", a)
	}
}
