package cluster

import (
	"time"

	"foreshadow/cluster/state"
)

// Metrics holds the cluster metrics of one agent.
type Metrics struct {
	Open         int       // requests waiting for approval or execution
	Oldest       time.Time // proposal time of the oldest open request, or zero
	Archived     uint64    // decided requests in the archive
	ArchiveWhole bool      // this agent has every archive page
	DiskFull     bool      // this agent cannot commit decisions

	Leading bool
	Term    uint64        // Raft term
	Silence time.Duration // since the last contact with the leader; 0 on the leader
	Agents  int           // number of voters
}

// Metrics returns the current metrics.
func (n *Node) Metrics() (f Metrics) {
	var old state.Mark
	var oldest state.Millis
	n.fsm.read(func(s *state.State) {
		f.Open, oldest = s.Open()
		old = s.Archived()
	})
	if f.Open > 0 {
		f.Oldest = oldest.Time()
	}
	missing, _ := n.fsm.pages.Gap(old)
	f.Archived, f.ArchiveWhole, f.DiskFull = old.Requests, missing == 0, n.link.raft.DiskFull()
	f.Leading, f.Term, f.Silence = n.link.raft.Status()
	f.Agents = n.link.voters()
	return f
}
