package cluster

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/cluster/state"
)

var (
	schedules    = flag.Int("schedules", 6, "how many random schedules of decisions and faults run on real agents")
	simulations  = flag.Int("simulations", 300, "how many run on simulated agents")
	heartbeat    = flag.Duration("schedule-heartbeat", 400*time.Millisecond, "of their agents; longer on a busy machine")
	scheduleSeed = flag.Uint64("schedule-seed", 0, "the first schedule's seed; 0 takes the time")
)

// Several people make random decisions on three real agents, while agents and connections fail. The final history must
// keep the invariants of DESIGN.md.
//
//suite:schedules
func TestSchedulesAreLinearizable(t *testing.T) {
	t.Parallel()
	playAll(t, *schedules, func(t *testing.T, s schedule) []state.Request { return play(t, s, startTroubled(t, 3)) })
}

// There are seven agents, and the voters change during the faults.
//
// Each of these clusters runs alone. While it forms, every agent opens a TLS connection to every other one. If several
// such clusters share a busy process under the race detector, the handshakes time out in the queue for the CPU, and
// their retries keep that queue from shrinking.
//
//suite:schedules
func TestSchedulesWithNonVotersAreLinearizable(t *testing.T) {
	var running sync.Mutex
	playAll(t, (*schedules+2)/3, func(t *testing.T, s schedule) []state.Request {
		running.Lock()
		t.Cleanup(running.Unlock)

		return play(t, s, startTroubled(t, 7))
	})
}

// Agents without Raft are cheap enough for many more schedules, and deterministic for a seed.
//
//suite:schedules
func TestSimulatedSchedulesAreLinearizable(t *testing.T) {
	t.Parallel()
	playAll(t, *simulations, func(t *testing.T, s schedule) (requests []state.Request) {
		synctest.Test(t, func(t *testing.T) { requests = play(t, s, newSimulated(t, s.seed)) })
		return requests
	})
}

// byPolicy is a pseudo-phase for requests that started on a policy's approval.
const byPolicy state.Phase = "by a policy"

// playAll plays so many schedules, and demands that something was decided in them.
func playAll(t *testing.T, n int, play func(*testing.T, schedule) []state.Request) {
	first := *scheduleSeed
	if first == 0 {
		first = uint64(time.Now().Unix()) * 1000
	}

	var mu sync.Mutex
	ends := map[state.Phase]int{}
	t.Run("seed", func(t *testing.T) {
		for i := range uint64(n) {
			t.Run(fmt.Sprint(first+i), func(t *testing.T) {
				t.Parallel()
				requests := play(t, newSchedule(first+i))
				mu.Lock()
				defer mu.Unlock()
				for _, r := range requests {
					ends[r.Phase]++
					if r.Policy != 0 && r.Fence != 0 {
						ends[byPolicy]++
					}
				}
			})
		}
	})

	t.Logf("%d schedules from seed %d on (-schedule-seed); their requests are %v", n, first, ends)
	if ends[state.Executed] == 0 && !t.Failed() && n > 9 {
		t.Error("nothing was ever decided: this proves nothing")
	}
	if ends[byPolicy] == 0 && !t.Failed() && n > 99 {
		t.Error("no policy ever approved anything that was done")
	}
}

// schedule is what the clients do, each one move after the other, and the faults that come meanwhile.
type schedule struct {
	seed    uint64
	clients [4][]move
	faults  []fault
}

// move is one thing that a client does.
type move struct {
	do, by string
	kind   string // of a proposal
	name   string // of an instance
	id     uint64 // of a request
	agent  int    // that is asked
	brief  bool   // the proposal ends after half a minute
	fails  bool   // the work comes to nothing
	people bool   // they approve also what a policy may
	wrong  bool   // with a wrong hash, fence or agent
	twice  bool   // it is sent again, to another agent, as when the answer was lost
}

// fault is one thing that goes wrong, until the next one.
type fault struct {
	do           string
	agent, other int
	stays        bool // also during the next one
}

// newSchedule draws a schedule: the same seed always gives the same one.
func newSchedule(seed uint64) schedule {
	s := schedule{seed: seed}
	r := rand.New(rand.NewPCG(seed, 1))
	proposed := 0
	for i := range 60 {
		m := move{do: "advance", by: proposers[r.IntN(len(proposers))], agent: r.IntN(3), fails: r.IntN(6) == 0,
			twice: r.IntN(6) == 0, wrong: r.IntN(12) == 0, people: r.IntN(4) == 0}
		switch d := r.IntN(40); {
		case proposed < most && (i < 4 || d < 6):
			m.do, m.by, m.brief = "propose", proposers[proposed%len(proposers)], r.IntN(5) == 0
			m.kind = []string{create, allow, create, allow}[i%4]
			if i >= 4 {
				m.kind = proposals[r.IntN(len(proposals))]
			}
			if m.kind != dismiss && m.kind != enlist && m.kind != unfreeze {
				m.name = string("aaabc"[r.IntN(5)])
			}
			proposed++
		case d >= 6 && d < 6+len(onTheirOwn):
			m.do = onTheirOwn[d-6]
		}

		if m.do == "pause" {
			m.name = string("aaabc"[r.IntN(5)])
		}
		if m.do != "propose" && m.do != "freeze" {
			m.id = uint64(1 + r.IntN(1+proposed*2/3)) // some proposals are refused
		}
		s.clients[i%len(s.clients)] = append(s.clients[i%len(s.clients)], m)
	}

	for range 2 + r.IntN(8) {
		a := r.IntN(3)
		s.faults = append(s.faults, fault{faults[r.IntN(len(faults))], a, (a + 1 + r.IntN(2)) % 3, r.IntN(4) == 0})
	}
	return s
}

// What can go wrong. Some of it lasts until it is mended, some is over at once.
const (
	parted    = "the two do not reach one another"
	alone     = "the first one is cut off, and connections to it hang"
	oneWay    = "the first one does not reach the other, which reaches it"
	noWayOut  = "the first one reaches nobody, and all reach it"
	unheard   = "the first one's questions reach the other, but no answer comes back"
	crashed   = "the first one is killed"
	ahead     = "the first one's clock is 20 minutes ahead"
	behind    = "the first one's clock is two hours behind"
	restarted = "the first one is killed after a snapshot, and started again"
	diskLost  = "the first one is killed, and started again with an empty disk"
	transfer  = "leadership is handed over"
	later     = "one and a half minutes pass"
	slow      = "the first one's disk takes 300 ms for what is applied"
)

var faults = []string{parted, alone, oneWay, noWayOut, unheard, crashed, ahead, behind, restarted, diskLost, transfer,
	transfer, later, slow}

// Who proposes, and what people do of their own accord, beside what comes next for a request.
var (
	proposers  = []string{"alice", "bob", "amy", "analyst"}
	proposals  = []string{create, create, create, create, drop, drop, dismiss, enlist, unfreeze, allow, forbid, resume}
	onTheirOwn = []string{"approve", "approve", "approve", "revoke", "revoke", "reject", "withdraw", "freeze", "claim",
		"pause"}
)

func (m move) String() string {
	s := m.by + " " + m.do
	for _, word := range []string{m.kind, m.name} {
		if word != "" {
			s += " " + word
		}
	}
	if m.id != 0 {
		s += fmt.Sprintf(" request %d", m.id)
	}
	s += fmt.Sprintf(" at agent-%d", m.agent+1)
	for _, extra := range []struct {
		is   bool
		word string
	}{{m.brief, "for half a minute"}, {m.fails, "the work fails"}, {m.wrong, "wrong"}, {m.twice, "twice"}} {
		if extra.is {
			s += ", " + extra.word
		}
	}
	return s
}

func (s schedule) String() string {
	var b strings.Builder
	for i, moves := range s.clients {
		fmt.Fprintf(&b, "client %d:\n", i+1)
		for _, m := range moves {
			fmt.Fprintf(&b, "  %s\n", m)
		}
	}
	b.WriteString("faults, spread evenly over the moves:\n")
	for _, f := range s.faults {
		fmt.Fprintf(&b, "  %s\n", f)
	}
	return b.String()
}

func (f fault) String() string {
	s := fmt.Sprintf("%s: agent-%d, agent-%d", f.do, f.agent+1, f.other+1)
	if f.stays {
		s += ", and stays"
	}
	return s
}
