package frontend

import (
	"context"
	"time"

	"foreshadow/agent/database/group"
	"foreshadow/sql/engine"
)

// Peers returns the other agents of the cluster with their latest reports.
func (v Views) Peers() (all []group.Peer) {
	for _, a := range decodeFleet(v.o.Cluster.Fleet(), time.Now()) {
		p := group.Peer{ID: a.ID, Report: a.Group, Known: !a.reported.IsZero(), Reporting: a.Reporting, Connection: a.connection}
		for _, s := range a.Sources {
			p.Sources = append(p.Sources, s.Name)
		}
		if !a.Self {
			all = append(all, p)
		}
	}
	return all
}

// observed restricts a source that another agent captures to the views that do not need its history.
func (v Views) observed(s engine.Source) engine.Source {
	s.Elsewhere = func() error { return v.o.Group.Elsewhere(s.Name) }
	for _, name := range []string{"findings", "models", "masking_proposal", "masking_suggestions", "masking_rules"} {
		s.Views[name] = func(context.Context, engine.Login) ([][]any, error) { return nil, s.Elsewhere() }
	}
	return s
}
