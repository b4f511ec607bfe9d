//go:build long

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/cluster/pace/pacetest"
)

var remoteSeed = flag.Uint64("remote-seed", 1, "seed of the faults of TestRemoteFaultsDuringSwitchoverLoseNoWrite")

// remoteSwitches returns the number of switchovers. It is not a flag, which the suite's other packages would reject.
func remoteSwitches(t *testing.T) int {
	t.Helper()
	text := cmp.Or(os.Getenv("REMOTE_SWITCHES"), "4")
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("REMOTE_SWITCHES = %q, want a positive number", text)
	}
	return n
}

// remoteSteps are the steps that the two agents log.
var remoteSteps = []string{"begin", "checkpoint", "clients", "stop", "confirm", "address", "fence", "decide", "promote",
	"slots", "open", "lead", "follow"}

// TestRemoteFaultsDuringSwitchoverLoseNoWrite switches between two hosts in network namespaces. In every second
// switchover it kills one of the two agents or disconnects its host, as soon as an agent logs a chosen step. A third
// agent keeps the majority.
func TestRemoteFaultsDuringSwitchoverLoseNoWrite(t *testing.T) {
	hosts := startHosts(t, newNetwork(t), 3, true)
	from, to := hosts[0], hosts[1]
	buildRemote(t, from)
	app, random := startApplication(t, from, to), rand.New(rand.NewPCG(*remoteSeed, 0))
	steps, kinds := random.Perm(len(remoteSteps)), random.Perm(4)
	var all, plain []time.Duration
	for i := range remoteSwitches(t) {
		what, heal := "no fault", func() {}
		if i%2 == 1 {
			step, kind := remoteSteps[steps[i/2%len(steps)]], kinds[i/2%4]
			lasts := time.Duration(1+random.IntN(14)) * time.Second // some outlast the timeout of a call
			role := []string{"primary", "successor"}[kind%2]
			what = fmt.Sprintf("%s of the %s for %s at %s", []string{"partition", "killed agent"}[kind/2], role, lasts, step)
			heal = injectFault(t, hosts, []*dbHost{from, to}[kind%2], step, kind/2 == 1, lasts)
		}

		request := switchTo(t, from, to)
		heal()
		outcome := from.outcome(t, request)
		from.await(t, "SELECT subject FROM foreshadow.notices WHERE subject NOT LIKE '%attention'", "request "+request+" ")
		if strings.HasPrefix(outcome, "EXECUTED") {
			from, to = to, from
		} else if i%2 == 0 {
			t.Errorf("switchover %d failed without a fault", i+1)
		}

		pause := app.verify(t, from)
		all = append(all, pause)
		if i%2 == 0 {
			plain = append(plain, pause)
		}
		t.Logf("switchover %d, %s: pause %s: %s", i+1, what, pause.Round(time.Millisecond), outcome)
		from.await(t, successorItems, "|ready|agent|t|"+to.id)
	}

	app.stop()
	checkHistory(t, hosts[0], from)
	slices.Sort(all)
	slices.Sort(plain)
	t.Logf("%d writes; median pause: %s without a fault (worst %s), %s over all switchovers", len(app.acknowledged),
		plain[len(plain)/2], plain[len(plain)-1], all[len(all)/2])
}

// injectFault arranges a fault at a step. The returned function waits for the fault, and ends it after its duration.
func injectFault(t *testing.T, hosts []*dbHost, victim *dbHost, step string, kill bool, lasts time.Duration) (heal func()) {
	struck := make(chan struct{})
	strike := sync.OnceFunc(func() {
		if kill {
			_ = victim.cmd.Process.Kill()
		} else {
			victim.cut()
		}
		close(struck)
	})

	trap := func(log string) {
		if strings.Contains(log, "step="+step+"\n") {
			strike()
		}
	}
	for _, h := range hosts {
		h.trap.Store(&trap)
	}

	return func() {
		select {
		case <-struck:
		case <-time.After(pacetest.Timeout):
			t.Fatalf("no agent reached step %s", step)
		}
		pace.Sleep(t.Context(), lasts)
		if !kill {
			victim.join()
			return
		}
		<-victim.ended
		_ = victim.cmd.Wait()
		victim.launch(t)
		victim.waitReady(t)
	}
}
