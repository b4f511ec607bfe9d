package switchover

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"
)

// set changes a setting of a server, from its next start on.
func (p *pair) set(server interface{ DSN(string) string }, assignment string) {
	p.t.Helper()
	conn, err := pgx.Connect(p.t.Context(), server.DSN("postgres"))
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close(p.t.Context())
	if _, err := conn.Exec(p.t.Context(), "ALTER SYSTEM SET "+assignment); err != nil {
		p.t.Fatal(err)
	}
}

func TestOldPrimaryFollowsDespiteItsRecoveryTarget(t *testing.T) {
	t.Parallel()
	p := start(t)
	p.set(p.primary, "recovery_target_time = '2001-01-01'")
	p.set(p.primary, "recovery_target_action = 'promote'")
	p.set(p.successor, "max_connections = 200")
	if err := p.successor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}

	if err := p.successor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	pacetest.Eventually(t, "the successor streams", func() bool {
		return p.primary.Value(t, "postgres", "SELECT count(*)::text FROM pg_stat_replication WHERE state = 'streaming'") == "1"
	})
	var password []byte
	p.switcher.o.DSN += " password=right"
	p.switcher.o.Follow = func(f Follower) error {
		password, _ = os.ReadFile(f.Pass)
		return p.follow(f)
	}

	if _, err := p.execute(); err != nil || string(password) != "*:*:*:*:right\n" {
		t.Fatalf("switchover = %v, password file = %q; want success and the agent's password", err, password)
	}
	p.run("CREATE TABLE later AS SELECT 1 n")
	pacetest.Eventually(t, "the old primary replays", func() bool {
		return p.successor.Value(t, "postgres", "SELECT (pg_is_in_recovery() AND to_regclass('later') IS NOT NULL)::text") == "true"
	})
}

func TestStaleOrForeignJournalTouchesNoServer(t *testing.T) {
	t.Parallel()
	p := start(t)
	r := p.request(nil)
	var journal []byte
	p.at("confirm", func() {
		var err error
		if journal, err = os.ReadFile(filepath.Join(p.dir, journalFile)); err != nil {
			t.Error(err)
		}
		other := p.options
		other.Dir = t.TempDir()
		if err := os.WriteFile(filepath.Join(other.Dir, journalFile), []byte(strings.Replace(string(journal), `"claim": "`, `"claim": "X`, 1)), 0o600); err != nil {
			t.Error(err)
		}
		s, err := New(other)
		if err == nil {
			err = s.Recover(t.Context())
		}
		if err != nil || p.primary.Running() {
			t.Errorf("another agent has started the primary that is being replaced: %v", err)
		}
	})

	if _, err := p.switcher.Execute(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	p.run("CREATE TABLE later AS SELECT 1 n")
	if err := p.primary.Stop(t.Context()); err != nil { // for a moment, by its users
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(p.dir, journalFile), journal, 0o600); err != nil {
		t.Fatal(err)
	}

	p.reopen()
	if err := p.switcher.Recover(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := p.successor.Value(t, "postgres", "SELECT pg_is_in_recovery()::text"); got != "true" {
		t.Error("there are two primaries")
	}
	if err := p.primary.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestPrimaryClaimedByAnotherAgentIsLeftAlone(t *testing.T) {
	t.Parallel()
	p := start(t)
	r := p.request(nil)
	if err := p.primary.WriteFile(claimFile, []byte("other")); err != nil {
		t.Fatal(err)
	}

	pid := p.primary.PID()
	if _, err := p.switcher.Execute(t.Context(), r); err == nil || !strings.Contains(err.Error(), "another agent") {
		t.Errorf("switchover = %v, want a refusal that names another agent", err)
	}
	if text, err := p.primary.ReadFile(claimFile); err != nil || string(text) != "other" || p.primary.PID() != pid {
		t.Errorf("claim = %q (%v), server PID = %d; want the other agent's claim and PID %d",
			text, err, p.primary.PID(), pid)
	}
	if err := os.Remove(filepath.Join(p.primary.Dir(), claimFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := p.switcher.Execute(t.Context(), state.Request{ID: r.ID + 1, Plan: r.Plan}); err != nil {
		t.Error(err)
	}
}

func TestRestartOfTheOldPrimaryAfterAKillLeavesOnePrimary(t *testing.T) {
	t.Parallel()
	p := start(t)
	for i, c := range []struct {
		step  string
		takes bool
	}{{"confirm", false}, {"promote", false}, {"slots", true}, {"open", true}, {"end", true}} {
		from, w := p.primary, p.write(int64(i)*1_000_000_000)
		p.between = func() {
			if err := from.Start(t.Context()); err != nil {
				t.Error(err)
			}
		}
		receipt, err := p.killAgent(p.request(nil), c.step)
		t.Logf("%s: %s %v", c.step, receipt, err)
		if (err == nil) != c.takes || (p.primary != from) != c.takes {
			t.Fatalf("killed at %s: promoted = %t (%v), want %t", c.step, p.primary != from, err, c.takes)
		}
		p.waitForReplication()
		w.stop()
		p.wantNoLostWrites(w)
	}
}

func TestEagerSupervisorLeavesOnePrimaryWithAllWrites(t *testing.T) {
	t.Parallel()
	for _, take := range []string{"keep", "take"} {
		p := start(t)
		if take == "take" {
			p.either = p.primary.DSN("postgres")
			p.switcher.o.DSN = p.either
		}

		w, r, old := p.write(0), p.request(map[string]string{"address": take}), p.primary.Control
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for ctx.Err() == nil {
				_ = old.Start(context.WithoutCancel(ctx)) // fails where another start comes first
				pace.Sleep(ctx, 5*time.Millisecond)
			}
		}()

		receipt, err := p.switcher.Execute(t.Context(), r)
		for errors.Is(err, ErrUndecided) {
			receipt, err = p.switcher.Execute(t.Context(), r)
		}
		t.Logf("%s: %s %v", take, receipt, err)
		if err != nil && !strings.Contains(err.Error(), "successor.stop") {
			t.Errorf("error = %v, want a hint at successor.stop", err)
		}
		cancel()
		<-ended
		p.waitForReplication()
		w.stop()
		p.wantNoLostWrites(w)
	}
}

func TestExhaustedConnectionsDoNotPreventPromotion(t *testing.T) {
	t.Parallel()
	p := start(t)
	next := p.successor
	p.at("open", func() {
		for {
			conn, err := pgx.Connect(t.Context(), next.DSN("postgres"))
			if err != nil {
				return
			}
			t.Cleanup(func() { _ = conn.Close(context.Background()) })
		}
	})
	if _, err := p.execute(); err != nil || p.primary != next {
		t.Errorf("promoted = %t, error = %v; want true and no error", p.primary == next, err)
	}
}

func TestOldPrimaryResumesIfTheSuccessorsDiskIsLost(t *testing.T) {
	t.Parallel()
	p := start(t)
	p.between = func() {
		p.options.Standby = func(string) (Standby, error) { return nil, errors.New("its disk is gone") }
	}
	if _, err := p.killAgent(p.request(nil), "confirm"); err == nil || !strings.Contains(err.Error(), "the old primary goes on") {
		t.Error(err)
	}
	p.run("CREATE TABLE later AS SELECT 1 n")
}

func TestUnreadableSuccessorLeavesTheOutcomeUndecided(t *testing.T) {
	t.Parallel()
	p := start(t)
	from, file := p.primary, filepath.Join(p.successor.Dir(), "global", "pg_control")
	p.between = func() {
		if err := errors.Join(from.Start(t.Context()), p.successor.Kill(), os.Rename(file, file+".lost")); err != nil {
			t.Fatal(err)
		}
		p.reopen()
		if err := p.switcher.Recover(t.Context()); !errors.Is(err, ErrUndecided) {
			t.Errorf("Recover = %v, want ErrUndecided", err)
		}
		if err := os.Rename(file+".lost", file); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := p.killAgent(p.request(nil), "slots"); err != nil || p.primary == from {
		t.Errorf("the successor did not take over: %v", err)
	}
	p.run("CREATE TABLE later AS SELECT 1 n")
}

func TestUnarchivedWALPreventsASwitchover(t *testing.T) {
	t.Parallel()
	p := start(t)
	r := p.request(nil)
	p.at("stop", func() {
		p.set(p.primary, "archive_command = 'false'")
		p.run("SELECT pg_reload_conf()")
		pacetest.Eventually(t, "nothing is archived", func() bool {
			return p.primary.Value(t, "postgres", "SHOW archive_command") == "false"
		})
	})
	if _, err := p.switcher.Execute(t.Context(), r); err == nil || !strings.Contains(err.Error(), "archived") {
		t.Errorf("switchover = %v, want a refusal because of the archive", err)
	}
	p.run("SELECT pg_create_restore_point('more')")
	p.run("SELECT pg_switch_wal()")
	pacetest.Eventually(t, "the failure counts", func() bool {
		plan, err := p.switcher.Plan(t.Context(), name(p.successor), nil)
		return err != nil || slices.ContainsFunc(plan.Checked, func(i Item) bool { return i.Name == "archive" && !i.OK })
	})
}

func TestSwitchoverCompletesWithReadOnlySessions(t *testing.T) {
	t.Parallel()
	p := start(t)
	p.switcher.o.DSN = p.primary.DSN("postgres")
	p.run("ALTER ROLE postgres SET default_transaction_read_only = on")
	if _, err := p.execute(); err != nil {
		t.Error(err)
	}
}
