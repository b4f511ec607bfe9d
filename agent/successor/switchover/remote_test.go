package switchover

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/state"
)

// agents is a cluster with one request, whose links a test can cut. The pair's switcher is the primary's agent.
type agents struct {
	*pair
	other              *Switcher // the successor's agent
	request            state.Request
	noQuorum, noAnswer bool
	notices            []string
}

func (a *agents) ID() string                            { return "b" }
func (a *agents) Host(string) string                    { return a.successor.Host }
func (a *agents) Voters() int                           { return 3 }
func (a *agents) Request(uint64) (state.Request, error) { return a.request, nil }

func (a *agents) Show(context.Context, uint64) (state.Request, error) { return a.request, nil }

func (a *agents) End(_ context.Context, _ uint64, _, failure string) (state.Request, error) {
	switch {
	case a.request.Phase.Final():
	case a.noQuorum:
		return a.request, errors.New("no leader")
	case failure != "":
		a.request.Phase = state.Failed
	default:
		a.request.Phase = state.Executed
	}
	return a.request, nil
}

func (a *agents) Call(ctx context.Context, _, method string, in, out any) (err error) {
	var result any
	switch {
	case a.noAnswer:
		return errors.New("no answer")
	case method == CallDescribe:
		result, err = a.other.Describe(ctx, in.(string))
	default:
		result, err = a.other.Step(ctx, "a", in.(StepCall))
	}
	text, _ := json.Marshal(result)
	return errors.Join(err, json.Unmarshal(text, out))
}

// restart reopens both agents from their journals.
func (a *agents) restart(otherDir string) {
	a.reopen()
	o := a.options
	o.Dir, o.Locate = otherDir, nil
	var err error
	if a.other, err = New(o); err != nil {
		a.t.Fatal(err)
	}
	a.switcher.Join(a)
	a.other.Join(a)
}

func TestNoServerIsPromotedWithoutACommittedDecision(t *testing.T) {
	t.Parallel()
	a, otherDir := &agents{}, pgtest.Dir(t)
	a.pair = start(t, func(o *Options) {
		o.Locate = func(context.Context, string) string { return "b" }
		o.Notify = func(_, subject, text string) { a.notices = append(a.notices, subject+": "+text) }
	})
	for i, c := range []struct {
		name, step string
		noAnswer   bool
		resolved   state.Phase // by both accounts, before the quorum returns to the primary's agent
		promoted   bool
	}{
		{name: "the successor's agent is lost", step: "fence", noAnswer: true},
		{name: "resolved as failed", step: "decide", resolved: state.Failed},
		{name: "the quorum is lost", step: "decide", promoted: true},
		{name: "resolved as executed", step: "decide", resolved: state.Executed, promoted: true},
	} {
		a.restart(otherDir)
		old, next, w := a.primary, a.successor, a.write(int64(i)*1_000_000_000)
		a.request, a.notices = a.pair.request(nil), nil
		a.request.Kind, a.request.Phase, a.request.Target.Agent, a.request.Hash = state.SwitchOver, state.Executing, "a", c.name
		a.at(c.step, func() { a.noQuorum, a.noAnswer = true, c.noAnswer })
		_, err := a.switcher.Execute(t.Context(), a.request)
		a.restart(otherDir)
		for _, err := range []error{err, a.switcher.Recover(t.Context()), a.other.Recover(t.Context())} {
			if !errors.Is(err, ErrUndecided) {
				t.Fatalf("%s: without a decision: %v, want ErrUndecided", c.name, err)
			}
		}

		if old.Running() || next.Value(t, "postgres", "SELECT pg_is_in_recovery()::text") != "true" {
			t.Fatalf("%s: there is a primary without a decision", c.name)
		}
		if !slices.ContainsFunc(a.notices, func(n string) bool { return strings.Contains(n, "Restore a majority") }) {
			t.Errorf("%s: notices: %q, want the advice to restore a majority", c.name, a.notices)
		}
		if _, err := a.other.Step(t.Context(), "c", StepCall{Request: a.request.ID, Step: "fence"}); err == nil {
			t.Errorf("%s: an agent without the claim ran a step", c.name)
		}

		if c.resolved != "" { // the successor's agent acts without the other one
			a.request.Phase = c.resolved
			if err := a.other.Recover(t.Context()); err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
		}
		a.noQuorum, a.noAnswer = false, false
		if err := errors.Join(a.switcher.Recover(t.Context()), a.other.Recover(t.Context())); err != nil || c.promoted != (a.primary == next) {
			t.Fatalf("%s: promoted: %t, %v; want %t", c.name, a.primary == next, err, c.promoted)
		}
		a.waitForReplication()
		w.stop()
		a.wantNoLostWrites(w)
	}

	// Before the fence, the old primary restarts without a majority.
	a.restart(otherDir)
	a.request.ID, a.request.Plan, a.request.Phase, a.request.Hash = 8, a.pair.request(nil).Plan, state.Executing, "alone"
	a.at("confirm", func() { a.noQuorum, a.noAnswer = true, true })
	if _, err := a.switcher.Execute(t.Context(), a.request); err == nil || errors.Is(err, ErrUndecided) || !a.primary.Running() {
		t.Fatalf("the old primary was not restarted: %v", err)
	}
	a.noQuorum, a.noAnswer, a.request.Phase = false, false, state.Failed
	if err := a.other.Recover(t.Context()); err != nil {
		t.Fatal(err)
	}

	// A request that is wrongly resolved as executed promotes nothing, and ends when a person starts the old primary.
	a.restart(otherDir)
	a.request.ID, a.request.Plan, a.request.Phase, a.request.Hash = 9, a.pair.request(nil).Plan, state.Executing, "wrong"
	a.at("fence", func() { a.request.Phase, a.noAnswer = state.Executed, true })
	if _, err := a.switcher.Execute(t.Context(), a.request); !errors.Is(err, ErrUndecided) {
		t.Fatal(err)
	}
	a.noAnswer = false
	if err := a.switcher.Recover(t.Context()); !errors.Is(err, ErrUndecided) || a.primary.Running() || a.other.Unfinished() {
		t.Fatalf("the agents acted on a promotion that they had not prepared: %v", err)
	}
	last := a.notices[len(a.notices)-2:]
	if !strings.HasPrefix(last[0], "Promotion not confirmed: ") || !strings.HasPrefix(last[1], "Promotion refused: ") {
		t.Errorf("each problem needs its own subject: %q", last)
	}
	if err := errors.Join(os.Remove(filepath.Join(a.primary.Dir(), postgres.StandbySignal)), a.primary.Start(t.Context()),
		a.switcher.Recover(t.Context())); err != nil {
		t.Fatal(err)
	}
	if a.successor.Value(t, "postgres", "SELECT pg_is_in_recovery()::text") != "true" {
		t.Error("there are two primaries")
	}
}

// A notice reports an old primary that cannot be restarted. The request may be FAILED by
// then, so nothing else would.
func TestFailedRollbackSendsOneNotice(t *testing.T) {
	t.Parallel()
	var subjects []string
	s := &Switcher{cluster: &agents{}, o: Options{Log: slog.New(slog.DiscardHandler),
		Notify: func(_, subject, _ string) { subjects = append(subjects, subject) }}}
	control, err := postgres.NewControl("/", t.TempDir(), "") // has no postgresql.auto.conf
	if err != nil {
		t.Fatal(err)
	}
	j := &journal{Request: 3, Claim: "ours", Plan: Plan{Agent: "b"}}
	w := &attempt{s: s, j: j, old: oldPrimary{control, s, j}}
	if err := errors.Join(control.WriteFile("PG_VERSION", nil), w.old.claim()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := w.rollBack(t.Context(), errors.New("interrupted")); !errors.Is(err, ErrUndecided) {
			t.Fatal(err)
		}
	}
	if !slices.Equal(subjects, []string{"Rollback failed: the switchover of request 3 needs attention"}) {
		t.Errorf("notices: %q, want one about the failed rollback", subjects)
	}
}
