package policy

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"foreshadow/cluster/pace/pacetest"
	"foreshadow/cluster/state"
)

// killedAt has a process of this test stop in the middle of a run, before or after the run has made its request.
const killedAt, killedDir = "FORESHADOW_TEST_KILLED_AT", "FORESHADOW_TEST_KILLED_DIR"

func TestKilledRunIsFinishedWithoutRepeats(t *testing.T) {
	if at := os.Getenv(killedAt); at != "" {
		actAndWait(t, at, os.Getenv(killedDir))
		return
	}
	t.Parallel()
	for at, want := range map[string]struct {
		do, outcome string
		acted       int // by the second agent
	}{
		"before": {"CREATE SNAPSHOT s AS OF 'now'", Done, 1}, "after": {"CREATE SNAPSHOT s AS OF 'now'", Done, 0},
		"without its proposer": {"CREATE SNAPSHOT s AS OF 'now'", Done, 0},
		"in":                   {"RUN DRILL ON next", Failed, 0},
	} {
		t.Run(at, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.pace = 10 * time.Millisecond
			s.approve("often EVERY '@hourly' WITH (runs = 9) DO " + want.do)
			s.policies[0].Request.ChangedAt -= 3 * 3600_000 // so that runs were missed
			s.keep(t)
			agent := exec.Command(os.Args[0], "-test.run=^TestKilledRunIsFinishedWithoutRepeats$")
			agent.Env = append(os.Environ(), killedAt+"="+at, killedDir+"="+s.dir)
			out, err := agent.StdoutPipe()
			if err == nil {
				err = agent.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			if line, err := bufio.NewReader(out).ReadString('\n'); line != "acting\n" {
				t.Errorf("child's output = %q, %v, want acting", line, err)
			}
			_ = agent.Process.Kill()
			_ = agent.Wait()

			s.read(t)
			r, stop := s.run()
			defer stop()
			pacetest.Eventually(t, "the run has ended", func() bool {
				return !r.Runs()[0].EndedAt.IsZero()
			})
			if runs := r.Runs(); len(runs) != 1 || runs[0].Outcome != want.outcome {
				t.Errorf("runs = %+v, want one with outcome %v", runs, want.outcome)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			if governed := want.outcome == Done; len(s.acted) != want.acted || governed != (len(s.requests) == 2) {
				t.Errorf("acted %q, requests %+v, want %d actions, and a run's request = %t",
					s.acted, s.requests, want.acted, governed)
			}
		})
	}
}

// actAndWait is an agent that waits in the middle of a run to be killed.
func actAndWait(t *testing.T, at, dir string) {
	s := newSite(t)
	s.dir = dir
	s.read(t)
	s.act = func(ctx context.Context, d Definition) (Outcome, error) {
		if at != "before" && d.Action != "" {
			p := s.policies[0]
			if at != "after" { // who approved the policy stands in for him
				p.Request.Proposer = "bob"
			}
			s.request(p, d)
			s.keep(t)
		}
		fmt.Println("acting")
		<-ctx.Done()
		return Outcome{}, ctx.Err()
	}
	_, stop := s.run()
	defer stop()
	time.Sleep(time.Minute)
}

// decided is what all agents know, which outlives one of them.
type decided struct {
	Policies []state.Policy
	Requests []state.Request
}

func (s *site) keep(t *testing.T) {
	text, err := json.Marshal(decided{s.policies, s.requests})
	if err == nil {
		err = os.WriteFile(filepath.Join(s.dir, "decided"), text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (s *site) read(t *testing.T) {
	var d decided
	text, err := os.ReadFile(filepath.Join(s.dir, "decided"))
	if err == nil {
		err = json.Unmarshal(text, &d)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.policies, s.requests = d.Policies, d.Requests
}
