package cluster

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// simulated are three agents without Raft: one log that a leader appends to, and a copy of the state for each agent
// that applies it in its own time. They cost a thousandth of real ones, and a seed always gives the same run. So they
// prove the rules under repeats, lost answers and restarts; real agents prove that Raft and the network are like this.
// It all runs in the made-up time of testing/synctest.
type simulated struct {
	t      *testing.T
	mu     sync.Mutex
	dice   *rand.Rand
	log    []logged
	leader int
	passed time.Duration // of which the clocks know, beside what went by
	wires  map[[2]int]trouble
	copies [3]replicated
	late   sync.WaitGroup // entries on their way, whose senders do not wait any more
}

type logged struct {
	index uint64
	entry []byte
}

// replicated is one agent's copy.
type replicated struct {
	s     *state.State
	next  int // of the log
	down  bool
	ahead time.Duration
	saved []byte // snapshot
	from  int    // where the log continues after it
}

func newSimulated(t *testing.T, seed uint64) *simulated {
	c := &simulated{t: t, dice: rand.New(rand.NewPCG(seed, 2)), wires: map[[2]int]trouble{}}
	for i := range c.copies {
		c.copies[i].s = state.New()
	}
	first := genesis
	first.Cluster = "simulated"
	entry, err := state.Encode(state.Envelope{Command: &first})
	if err != nil {
		t.Fatal(err)
	}
	c.commit(entry)
	return c
}

// wait lets some time go by, up to a most.
func (c *simulated) wait(most time.Duration) {
	c.mu.Lock()
	d := time.Duration(1 + c.dice.Int64N(int64(most)))
	c.mu.Unlock()
	time.Sleep(d)
}

// reach says whether a question of one agent comes to another one.
func (c *simulated) reach(from, to int) bool {
	w := c.wires[[2]int{from, to}]
	return !c.copies[from].down && !c.copies[to].down && w != cut && w != silent
}

// leads says whether an agent has a majority with itself.
func (c *simulated) leads(i int) bool {
	a, b := (i+1)%3, (i+2)%3
	return c.reach(i, a) && c.reach(a, i) || c.reach(i, b) && c.reach(b, i)
}

// elect has another agent lead, if this one cannot.
func (c *simulated) elect() {
	for range 3 {
		if c.leads(c.leader) {
			return
		}
		c.leader = (c.leader + 1) % 3
	}
}

// commit appends an entry with the leader's time, and gives what it led to.
func (c *simulated) commit(entry []byte) state.Result {
	e, err := state.Decode(entry)
	if err != nil {
		c.t.Error(err)
	}
	e.Stamp = state.At(time.Now().Add(c.passed + c.copies[c.leader].ahead))
	if entry, err = state.Encode(e); err != nil {
		c.t.Error(err)
	}
	index := uint64(1 + c.dice.IntN(2)) // Raft's own entries take numbers too
	if n := len(c.log); n > 0 {
		index += c.log[n-1].index
	}
	c.log = append(c.log, logged{index, entry})
	return c.apply(c.leader, len(c.log))
}

// apply brings a copy up to a place in the log, and gives the last result.
func (c *simulated) apply(agent, to int) (res state.Result) {
	for r := &c.copies[agent]; r.next < to; r.next++ {
		var err error
		if res, err = r.s.Apply(c.log[r.next].index, c.log[r.next].entry); err != nil {
			c.t.Error(err)
		}
	}
	return res
}

// via gives the agent that a client talks to, -1 if it does not run.
func (c *simulated) via(agent int, itself bool) int {
	for i := range 3 {
		if a := (agent + i) % 3; !c.copies[a].down {
			return a
		} else if itself {
			break
		}
	}
	return -1
}

// ask does what link does: it sends the entry again and again, until an answer comes or time is up.
func (c *simulated) ask(agent int, itself bool, entry []byte) (state.Outcome, error) {
	unknown := false
	for began := time.Now(); time.Since(began) < time.Second; c.wait(200 * time.Millisecond) {
		c.wait(20 * time.Millisecond)
		res, place, lost := c.try(agent, itself, entry)
		switch {
		case lost:
			unknown = true
		case place > 0:
			c.wait(20 * time.Millisecond)
			return res.Outcome, nil
		}
	}
	if unknown {
		return state.Outcome{}, sqlerr.New(sqlerr.TransactionUnknown, "no answer came")
	}
	return state.Outcome{}, errDown
}

// try sends an entry once. Where the answer is lost, it is committed now, later, or never.
func (c *simulated) try(agent int, itself bool, entry []byte) (res state.Result, place int, lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	from, to := c.via(agent, itself), c.leader
	if from < 0 || from != to && !c.reach(from, to) || !c.leads(to) {
		c.elect()
		return res, 0, false
	}
	if c.wires[[2]int{from, to}] != deaf && c.dice.IntN(10) > 0 {
		return c.commit(entry), len(c.log), false
	}

	switch c.dice.IntN(3) {
	case 0:
		c.commit(entry)
	case 1:
		delay := time.Duration(c.dice.Int64N(int64(3 * time.Second)))
		c.late.Go(func() {
			time.Sleep(delay)
			c.mu.Lock()
			defer c.mu.Unlock()
			c.commit(entry)
		})
	}
	return res, 0, true
}

// show waits until the agent's copy has everything that was committed before, and perhaps more.
func (c *simulated) show(agent int, id uint64) (state.Request, error) {
	c.wait(20 * time.Millisecond)
	c.mu.Lock()
	from, place := c.via(agent, false), len(c.log)
	ok := from >= 0 && (from == c.leader || c.reach(from, c.leader)) && c.leads(c.leader)
	if !ok {
		c.elect()
	}
	c.mu.Unlock()
	c.wait(20 * time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !ok || c.copies[from].down {
		return state.Request{}, errDown
	}
	c.apply(from, place+c.dice.IntN(len(c.log)-place+1))
	r, refusal := c.copies[from].s.Request(id)
	return r, refused(refusal)
}

func (c *simulated) strike(f fault) {
	c.mu.Lock()
	defer c.mu.Unlock()

	a, b := f.agent, f.other
	r := &c.copies[a]
	switch f.do {
	case parted:
		c.wires[[2]int{a, b}], c.wires[[2]int{b, a}] = cut, cut
	case alone, noWayOut:
		for i := range 3 {
			c.wires[[2]int{a, i}] = silent
			if f.do == alone {
				c.wires[[2]int{i, a}] = silent
			}
		}
	case oneWay:
		c.wires[[2]int{a, b}] = silent
	case unheard:
		c.wires[[2]int{a, b}] = deaf
	case crashed:
		r.down = true
	case ahead:
		r.ahead = 20 * time.Minute
	case behind:
		r.ahead = -2 * time.Hour
	case restarted:
		r.saved, r.from = c.snapshot(a), r.next
		c.restart(a)
	case diskLost:
		r.saved, r.from = nil, 0
		c.restart(a)
	case transfer:
		c.leader = (c.leader + 1) % 3
		c.elect()
	case later:
		c.passed += 90 * time.Second
	}
}

func (c *simulated) snapshot(agent int) []byte {
	b, err := c.copies[agent].s.Copy().Snapshot()
	if err != nil {
		c.t.Error(err)
	}
	return b
}

// restart begins again with the last snapshot.
func (c *simulated) restart(agent int) {
	r := &c.copies[agent]
	r.down, r.s, r.next = false, state.New(), r.from
	if r.saved == nil {
		return
	}
	var err error
	if r.s, err = state.Restore(r.saved); err != nil {
		c.t.Fatal(err)
	}
}

func (c *simulated) mend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.wires)
	for i := range c.copies {
		c.copies[i].ahead = 0
		if c.copies[i].down {
			c.restart(i)
		}
	}
}

func (c *simulated) agree() []byte {
	c.late.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.copies {
		c.apply(i, len(c.log))
	}
	first := c.snapshot(0)
	for i := range c.copies {
		if b := c.snapshot(i); !bytes.Equal(first, b) {
			c.t.Errorf("the same log gave two states:\n%s\n%s", first, b)
		}
	}
	return first
}
