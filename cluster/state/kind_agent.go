package state

import (
	"maps"
	"strings"
)

// Agent records a membership change made by a request. The initially configured agents have no such record.
type Agent struct {
	ID      string `json:"id"`
	Address string `json:"address,omitempty"` // host:port
	Dropped bool   `json:"dropped,omitempty"`
	Request uint64 `json:"request"`
}

// ListSeparator joins the names, and the addresses, in a request that adds several agents. Applying the request stores
// the list as one Agent, as every earlier version does; only State.Agents takes it apart.
const ListSeparator = ","

// List returns the agents of a record that adds several, or nil.
func (a Agent) List() (list []Agent) {
	ids, addresses := strings.Split(a.ID, ListSeparator), strings.Split(a.Address, ListSeparator)
	if len(ids) == 1 || len(ids) != len(addresses) {
		return nil
	}
	for i, id := range ids {
		list = append(list, Agent{ID: id, Address: addresses[i], Request: a.Request})
	}
	return list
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

// Agents returns the latest membership change of each agent, ordered by agent. A list is also returned under its own
// name, as dropped, because a leader of an earlier release would have added it to Raft as one agent.
func (s *State) Agents() []Agent {
	latest := maps.Clone(s.d.Agents)
	for _, record := range values(s.d.Agents) {
		for _, a := range record.List() {
			latest[record.ID] = &Agent{ID: record.ID, Dropped: true, Request: record.Request}
			if other := latest[a.ID]; other == nil || other.Request < a.Request {
				latest[a.ID] = &a
			}
		}
	}
	return values(latest)
}
