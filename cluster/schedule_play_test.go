package cluster

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// stage is what a schedule is played on: three agents, and what can happen to them.
type stage interface {
	// ask sends an entry to whoever leads, through an agent, or the next one that runs if it need not be itself.
	ask(agent int, itself bool, entry []byte) (state.Outcome, error)
	// show gives a request as it stands on the leader.
	show(agent int, id uint64) (state.Request, error)
	// strike injects a fault, which lasts until mend.
	strike(f fault)
	mend()
	// agree gives the snapshot that all agents come to have, once nothing is wrong any more.
	agree() []byte
}

// playing is a schedule at work.
type playing struct {
	stage stage
	began time.Time

	mu      sync.Mutex        // of what follows
	allowed map[string]uint64 // the last request for a policy that was seen to be executed, by name
	history []porcupine.Operation
	story   []event
}

// event is a line of what happened, for people.
type event struct {
	at   time.Duration
	text string
}

// play plays a schedule and checks it. It gives the requests as they ended.
func play(t *testing.T, s schedule, on stage) []state.Request {
	p := &playing{stage: on, began: time.Now(), allowed: map[string]uint64{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s\nwhat happened:\n%s", s, p.told())
		}
	})

	moved := make(chan struct{})
	var clients sync.WaitGroup
	total := 0
	for i, moves := range s.clients {
		total += len(moves)
		clients.Go(func() {
			time.Sleep(time.Duration(i)) // they begin in order, or no run of simulated agents would be like another
			for _, m := range moves {
				p.move(t, i, m)
				moved <- struct{}{}
			}
		})
	}

	struck := 0
	for n := range total {
		<-moved
		if struck < len(s.faults) && n*(len(s.faults)+1) >= total*(struck+1) {
			if struck == 0 || !s.faults[struck-1].stays {
				on.mend()
			}
			p.tell(time.Since(p.began), "FAULT "+s.faults[struck].String())
			on.strike(s.faults[struck])
			struck++
		}
	}
	clients.Wait()
	on.mend()
	return p.check(t)
}

func (p *playing) tell(at time.Duration, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.story = append(p.story, event{at, text})
}

func agentName(i int) string { return fmt.Sprintf("agent-%d", i%3+1) }

// move makes one move of a client.
func (p *playing) move(t *testing.T, client int, m move) {
	q := ask{Do: m.do, By: m.by, ID: m.id, Wrong: m.wrong}
	switch m.do {
	case "propose":
		q.Kind, q.Name, q.Brief, q.Wrong, q.Agent = m.kind, m.name, m.brief, false, agentName(0)
		if m.name != "" {
			q.Agent = agentName(int(m.name[0] - 'a'))
		}
	case "pause":
		q.Name, q.Agent, q.ID, q.Wrong = m.name, agentName(int(m.name[0]-'a')), 0, false
	case "advance", "approve", "claim":
		r, ok := p.read(client, m.agent, m.id)
		if !ok {
			return
		}
		if m.do == "advance" {
			q.Do, q.By = due(r, m)
			brief := r.ExpiresAt < r.ProposedAt+60_000 // nobody could say whether it still counts as one of the policy's
			if known := p.policy(r); known != 0 && r.Phase == state.Pending && !m.people && !brief {
				q.Do, q.By, q.Policy = "trust", r.Target.Agent, known
			}
		} else if m.do == "claim" {
			q.By = r.Target.Agent
		}
		if q.Do == "" || q.By == "" {
			return
		}
		q.hash, q.Fence = r.Hash, r.Fence
	}
	p.submit(t, client, m, q)
}

// due says what comes next for a request, and who does it.
func due(r state.Request, m move) (do, by string) {
	switch r.Phase {
	case state.Pending:
		switch standing := standingOf(r); {
		case standing[0] != "":
			return "approve", "bob"
		case m.by == "amy":
			return "approve", "amy"
		}
		return "approve", "alice"
	case state.Approved:
		return "claim", r.Target.Agent
	case state.Executing, state.Indeterminate:
		if m.fails {
			return "fail", r.Target.Agent
		}
		return "complete", r.Target.Agent
	}
	return "", ""
}

// standingOf gives who has approved a request, by account.
func standingOf(r state.Request) (by [2]string) {
	for _, a := range r.ActiveApprovals() {
		by[slices.Index(genesis.Accounts[:], a.Account)] = a.Login
	}
	return by
}

// read has a request shown.
func (p *playing) read(client, agent int, id uint64) (state.Request, bool) {
	began := time.Since(p.began)
	r, err := p.stage.show(agent, id)
	a := told{Phase: r.Phase, By: standingOf(r), Fence: r.Fence, Policy: r.Policy, Message: r.Message}
	switch code := sqlerr.Code(err); code {
	case "":
	case sqlerr.CannotConnectNow, sqlerr.QueryCanceled, sqlerr.Internal:
		a = told{Unknown: true}
	default:
		a = told{Refused: code, Message: err.Error()}
	}
	p.record(client, began, ask{Do: "read", By: agentName(agent), ID: id}, a, a.Unknown)
	return r, err == nil
}

// policy gives the request for the policy that may approve an instance, as far as anybody has seen one; 0 if not. It
// learns from every request that it is asked about.
func (p *playing) policy(r state.Request) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Kind == state.CreatePolicy && r.Phase == state.Executed {
		p.allowed[r.Target.Name] = max(r.ID, p.allowed[r.Target.Name])
	}
	if r.Kind != state.CreateInstance {
		return 0
	}
	return p.allowed[r.Target.Name]
}

// submit sends a command, twice perhaps, under one operation id.
func (p *playing) submit(t *testing.T, client int, m move, q ask) {
	agent := m.agent
	_, own := q.command().(caller)
	if own { // only the agent itself may say it
		agent = int(q.By[len(q.By)-1] - '1')
		if q.Wrong {
			agent++
			q.By, q.Wrong = agentName(agent), false
		}
	}

	entry, err := state.Encode(state.Envelope{Op: randomID(), Command: q.command()})
	if err != nil {
		t.Error(err)
		return
	}

	began := time.Since(p.began)
	known := told{Unknown: true}
	maybe := false // it may be done
	for again := range 2 {
		if again == 1 && (!m.twice || known.Refused != "") { // whoever was refused does not ask again
			break
		}
		if again == 1 && !own {
			agent++
		}

		out, err := p.stage.ask(agent, own, entry)
		switch sqlerr.Code(err) {
		case "":
			a := told{ID: out.Request}
			if f := out.Refusal; f != nil {
				a = told{Refused: f.Code, Message: f.Message}
			}
			if !known.Unknown && known != a {
				t.Errorf("%s: the answer changed from %s to %s", q, known, a)
			}
			known = a
		case sqlerr.TransactionUnknown, sqlerr.QueryCanceled:
			maybe = true
		case sqlerr.CannotConnectNow,
			sqlerr.Internal: // an agent that has just lost its disk, and is still taken for the leader, knows nobody
		default:
			t.Errorf("%s: unexpected error: %v", q, err)
		}
	}
	p.record(client, began, q, known, known.Unknown && !maybe)
}

// command is what an agent sends for it.
func (q ask) command() state.Command {
	hold := state.Hold{ID: q.ID, Fence: q.Fence, Agent: q.By}
	if q.Wrong {
		q.hash = strings.Repeat("0", 64)
		hold.Fence-- // that of an earlier claim
	}

	switch q.Do {
	case "propose":
		c := createRequest(q.By, q.Name, q.Agent)
		c.Kind, c.Nonce, c.Base = kinds[q.Kind], randomID(), nil
		if q.Brief {
			c.TTL = 30_000
		}
		switch c.Plan = buildPlan; {
		case q.Kind == allow:
			c.Args = policyRequest(c.Kind, 2, time.Now()).Args
			c.Args[state.ArgDo] = c.Statement
		case c.Kind.Internal() && q.Name == "":
			c.Target = state.Target{}
			c.Args = map[string]string{state.ArgAccount: genesis.Accounts[0], state.ArgLogin: "amy"}
		}
		return &c
	case "approve":
		return &state.Approve{By: q.By, ID: q.ID, Hash: q.hash}
	case "revoke":
		return &state.Revoke{By: q.By, ID: q.ID}
	case "reject":
		return &state.Reject{By: q.By, ID: q.ID}
	case "withdraw":
		return &state.Withdraw{By: q.By, ID: q.ID}
	case "trust":
		return &state.ApproveByPolicy{Agent: q.By, ID: q.ID, Hash: q.hash, Policy: q.Policy}
	case "freeze":
		return &state.Freeze{By: q.By}
	case "pause":
		return &state.PausePolicy{By: q.By, Agent: q.Agent, Name: q.Name}
	case "claim":
		return &state.Claim{ID: q.ID, Agent: q.By}
	case "fail":
		return &state.Fail{Hold: hold}
	}
	return &state.Complete{Hold: hold}
}

var kinds = map[string]state.Kind{create: state.CreateInstance, drop: state.DropInstance, unfreeze: state.Unfreeze,
	dismiss: state.DropMember, enlist: state.AddMember, allow: state.CreatePolicy, forbid: state.DropPolicy,
	resume: state.ResumePolicy}

// record adds to the history what was answered. What reached no leader did not happen, and has no place in it.
func (p *playing) record(client int, began time.Duration, q ask, a told, never bool) {
	ended := time.Since(p.began)
	text := fmt.Sprintf("client %d, until %s: %s: %s", client+1, ended.Round(time.Millisecond), q, a)
	if never {
		text += ": no leader was reached"
	} else {
		op := porcupine.Operation{ClientId: client, Input: q, Call: int64(began), Output: a, Return: int64(ended)}
		if a.Unknown {
			op.Return = math.MaxInt64
		}
		p.mu.Lock()
		p.history = append(p.history, op)
		p.mu.Unlock()
	}
	p.tell(began, text)
}

// told describes the operations in the order in which they began.
func (p *playing) told() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.SortStableFunc(p.story, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	for _, e := range p.story {
		fmt.Fprintf(&b, "  %s %s\n", e.at.Round(time.Millisecond), e.text)
	}
	return b.String()
}
