package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/successor/switchover"
)

// timelines is a cluster in which each agent has a handover for one timeline. Other agents do not answer.
type timelines struct {
	switchover.Cluster
	of map[string]int32
}

func (c timelines) Call(_ context.Context, agent, method string, in, out any) error {
	timeline, ok := c.of[agent]
	if !ok || method != callHandover || in != "slot" {
		return errors.New("no answer")
	}
	*out.(*capture.Handover) = capture.Handover{Timeline: timeline}
	return nil
}

// TestHandoverFromOtherAgents covers an owner that took no part in the switchover.
func TestHandoverFromOtherAgents(t *testing.T) {
	switcher, err := switchover.New(switchover.Options{Dir: t.TempDir(), DSN: "dbname=shop", Log: slog.New(slog.DiscardHandler),
		Slots: func() []switchover.Slot { return nil }, Ready: func(string) []switchover.Item { return nil },
		Standby: func(string) (switchover.Standby, error) { return nil, errors.ErrUnsupported }})
	if err != nil {
		t.Fatal(err)
	}
	var partners []Partner
	s := &Service{Switcher: switcher}
	s.Join(timelines{of: map[string]int32{"none": 0, "old": 2, "new": 3, "older": 1}}, func() []Partner { return partners })
	for _, c := range []struct {
		add  string
		want int32
	}{{"down", 0}, {"none", 0}, {"old", 2}, {"new", 3}, {"older", 3}} {
		partners = append(partners, Partner{Agent: c.add, Reporting: true})
		if h, ok := s.Handover(t.Context(), "slot"); h.Timeline != c.want || ok != (c.want > 0) {
			t.Errorf("with agent %q: got timeline %d, %t; want %d", c.add, h.Timeline, ok, c.want)
		}
	}
}
