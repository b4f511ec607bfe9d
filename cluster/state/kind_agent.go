package state

import "strings"

// Agent records a membership change made by a request. The initially configured agents have no such record.
type Agent struct {
	ID      string `json:"id"`
	Address string `json:"address,omitempty"` // host:port
	Dropped bool   `json:"dropped,omitempty"`
	Request uint64 `json:"request"`
}

const agentsKey = "agents"

// checkAgent requires a name and, except for a drop, an address. Membership is checked before the proposal, because the
// state does not contain the initially configured agents.
func checkAgent(_ *data, r *Request) *Refusal {
	if r.Args[ArgAgent] == "" || strings.ContainsAny(r.Args[ArgAgent], "= /") {
		return refuse(codeInvalidName, "%q is not the name of an agent", r.Args[ArgAgent])
	}
	if r.Kind != DropAgent && !strings.Contains(r.Args[ArgAddress], ":") {
		return refuse(codeInvalid, "%q is not an address of the form host:port", r.Args[ArgAddress])
	}
	return nil
}

// placeAgent records a membership change, which the leader then applies to Raft.
func placeAgent(x *step, r *Request) string {
	if x.d.Agents == nil {
		x.d.Agents = map[string]*Agent{}
	}
	a := &Agent{ID: r.Args[ArgAgent], Address: r.Args[ArgAddress], Dropped: r.Kind == DropAgent, Request: r.ID}
	x.d.Agents[a.ID] = a
	x.bump(agentsKey)
	if a.Dropped {
		return "agent " + a.ID + " leaves the cluster"
	}
	return "agent " + a.ID + " is expected at " + a.Address
}

// Agents returns the recorded membership changes, ordered by agent.
func (s *State) Agents() []Agent { return values(s.d.Agents) }
