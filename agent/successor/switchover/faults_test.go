package switchover

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
)

var switches = flag.Int("switches", 3, "number of switchovers in the fault test, two of five with a fault")

// agentVariable has what a process of its own needs to switch, so that it can be killed.
const agentVariable = "FORESHADOW_TEST_SWITCH"

type agentOrder struct {
	Dir, DSN, ServerDir, Host, Slot, Plan, Step string
	Port                                        int
	Request                                     uint64
	Take                                        bool
}

func TestMain(m *testing.M) {
	if order := os.Getenv(agentVariable); order != "" {
		beAgent(order)
	}
	os.Exit(m.Run())
}

// beAgent switches up to a step, says so, and waits for its end.
func beAgent(text string) {
	var o agentOrder
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		panic(err)
	}
	c, err := postgres.NewControl("", o.ServerDir, "")
	if err != nil {
		panic(err)
	}

	server := &pgtest.Detached{Control: c, Host: o.Host, Port: o.Port, Slot: o.Slot}
	s, err := New(Options{Dir: o.Dir, DSN: o.DSN, Slots: func() []Slot { return nil }, Ready: func(string) []Item { return nil },
		Standby: func(string) (Standby, error) { return standby{server, &[]string{}}, nil }, Clients: "true"})
	if err != nil {
		panic(err)
	}
	s.unready = time.Minute
	s.at = func(step string) {
		if step == o.Step {
			fmt.Println("reached")
			select {}
		}
	}

	receipt, err := s.Execute(context.Background(), state.Request{ID: o.Request, Plan: o.Plan})
	fmt.Println("ended", receipt, err)
	os.Exit(1)
}

// killAgent has another process switch, kills it at a step, and lets the next start of the agent end what it began, which
// is told to stop meanwhile.
func (p *pair) killAgent(r state.Request, step string) (string, error) {
	p.t.Helper()
	order, err := json.Marshal(agentOrder{Dir: p.dir, DSN: p.either, ServerDir: p.successor.Dir(), Host: p.successor.Host,
		Port: p.successor.Port, Slot: p.successor.Slot, Plan: r.Plan, Step: step, Request: r.ID})
	if err != nil {
		p.t.Fatal(err)
	}

	cmd := exec.Command(os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), agentVariable+"="+string(order))
	cmd.Stderr = p.t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		p.t.Fatal(err)
	}

	said, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || said != "reached\n" {
		rest, _ := io.ReadAll(out)
		p.t.Fatalf("the agent did not reach step %s: %v %s%s", step, err, said, rest)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if p.between != nil {
		p.between()
	}

	p.reopen()
	stopping, stop := context.WithCancel(p.t.Context())
	stop()
	if err := p.switcher.Recover(stopping); err != nil {
		p.t.Fatal(err)
	}
	return p.switcher.Execute(p.t.Context(), r)
}

// at causes a fault once, when a switch reaches a step.
func (p *pair) at(step string, fault func()) {
	done := false
	p.switcher.at = func(now string) {
		if now == step && !done {
			done = true
			fault()
		}
	}
}

// fault is something that goes wrong in the middle of a switch. takes says that the successor takes over all the same.
type fault struct {
	name  string
	takes bool
	cause func(p *pair, r state.Request) (string, error)
}

// during causes a fault at a step of a switch.
func during(step string, do func(p *pair)) func(p *pair, r state.Request) (string, error) {
	return func(p *pair, r state.Request) (string, error) {
		p.at(step, func() { do(p) })
		defer func() { p.switcher.at = func(string) {} }()
		receipt, err := p.switcher.Execute(p.t.Context(), r)
		_ = os.RemoveAll(durable.TemporaryName(filepath.Join(p.dir, journalFile))) // the disk has space again
		for errors.Is(err, ErrUndecided) {                                         // as the cluster does
			receipt, err = p.switcher.Execute(p.t.Context(), r)
		}
		return receipt, err
	}
}

func killed(step string) func(p *pair, r state.Request) (string, error) {
	return func(p *pair, r state.Request) (string, error) { return p.killAgent(r, step) }
}

// hang stops a process of the old primary without which its stop does not end.
func hang(p *pair) {
	pid := p.primary.Value(p.t, "postgres", "SELECT pid::text FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
	if out, err := exec.Command("kill", "-STOP", pid).CombinedOutput(); err != nil {
		p.t.Errorf("%v: %s", err, out)
	}
}

func killSuccessor(p *pair) {
	if err := p.successor.Kill(); err != nil {
		p.t.Error(err)
	}
}

// fillDisk makes writes of the journal fail, as a full disk would.
func fillDisk(p *pair) {
	if err := os.MkdirAll(durable.TemporaryName(filepath.Join(p.dir, journalFile))+"/obstacle", 0o700); err != nil {
		p.t.Error(err)
	}
}

func loseConnections(p *pair) {
	p.primary.Value(p.t, "postgres", "SELECT count(pg_terminate_backend(pid))::text FROM pg_stat_activity "+
		"WHERE application_name = 'foreshadow switchover'")
}

var faults = []fault{
	{"the agent is killed after the stop", false, killed("confirm")},
	{"the successor is killed before the stop", false, during("stop", killSuccessor)},
	{"the old primary hangs in its stop", false, during("stop", hang)},
	{"the agent is killed at the promotion", true, killed("promote")},
	{"the disk is full before the promotion", false, during("fence", fillDisk)},
	{"the command for clients fails", true, func(p *pair, r state.Request) (string, error) {
		defer func(command string) { p.switcher.o.Clients = command }(p.switcher.o.Clients)
		p.switcher.o.Clients = "echo no such host >&2; exit 1"
		receipt, err := p.switcher.Execute(p.t.Context(), r)
		if !strings.Contains(receipt, "no such host") {
			p.t.Errorf("receipt = %s, want the command's error in it", receipt)
		}
		return receipt, err
	}},
	{"the connection to the primary is lost", false, during("stop", loseConnections)},
	{"the successor is killed at the promotion", true, during("promote", killSuccessor)},
	{"the agent is killed once clients write again", true, killed("follow")},
	{"the disk is full after the promotion", true, during("slots", fillDisk)},
	{"the agent is killed before anything stopped", false, killed("stop")},
	{"the successor is killed after the stop", false, during("confirm", killSuccessor)},
	{"the agent is killed before clients write again", true, killed("open")},
}

func TestFaultsLeaveOnePrimaryWithAllWrites(t *testing.T) {
	t.Parallel()
	p := start(t, func(o *Options) { o.Limit = 10 * time.Second })
	var pauses []time.Duration
	next := 0
	for i := range *switches {
		from, r := p.primary, p.request(nil)
		w := p.write(int64(i+1) * 1_000_000_000)
		what, takes, began := "no fault", true, time.Now()
		var receipt string
		var err error
		if i%5 == 1 || i%5 == 3 {
			f := faults[next%len(faults)]
			next++
			what, takes = f.name, f.takes
			receipt, err = f.cause(p, r)
		} else {
			receipt, err = p.switcher.Execute(t.Context(), r)
		}

		took := time.Since(began)
		p.waitForReplication()
		pause := w.stop()
		t.Logf("switch %d, %s: clients waited %s of %s: %s %v", i+1, what, pause.Round(time.Millisecond),
			took.Round(time.Millisecond), receipt, err)
		if takes != (err == nil) || takes != (p.primary != from) {
			t.Fatalf("switchover %d, %s: promoted = %t (%v), want %t", i+1, what, p.primary != from, err, takes)
		}
		p.wantNoLostWrites(w)
		if what == "no fault" {
			pauses = append(pauses, pause)
		}
	}
	slices.Sort(pauses)
	t.Logf("pauses of %d switches without a fault: median %s, worst %s", len(pauses), pauses[len(pauses)/2], pauses[len(pauses)-1])
}
