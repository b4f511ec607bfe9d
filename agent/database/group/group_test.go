package group

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/config"
)

func inGroup(id, choice string, c Claim) Peer {
	c.Group = "g"
	return Peer{ID: id, Known: true, Reporting: true, Report: Report{Claim: c, Choice: choice}}
}

func TestElect(t *testing.T) {
	t.Parallel()
	first := Claim{Group: "g", Owner: "a", Epoch: 1, Storage: "a"}
	withHistory := inGroup("c", "c", Claim{})
	withHistory.History = true
	outside := Peer{ID: "x", Known: true, Sources: []string{"shop"}}
	otherSlot, otherServer := outside, outside
	otherSlot.Slot, otherServer.Server.System = "other", "2"
	for _, c := range []struct {
		name, id string
		claim    Claim
		peers    []Peer
		want     string // claim, choice and reason
	}{
		{"unanimous", "a", Claim{}, []Peer{inGroup("b", "a", Claim{})}, "{g a 1 a } a "},
		{"no vote yet", "a", Claim{}, []Peer{inGroup("b", "", Claim{})}, "{g  0  } a agent b has not voted for agent a yet"},
		{"a history wins", "a", Claim{}, []Peer{withHistory}, "{g  0  } c agent c is about to take over"},
		{"unknown agent", "a", Claim{}, []Peer{{ID: "b"}}, "{g  0  }  agent b has not reported, and must be running or be dropped"},
		{"a voter is down", "b", first, []Peer{{ID: "c", Known: true, Report: Report{Claim: first, Choice: "a"}}},
			"{g a 1 a } b agent c is not reporting, and must be started or dropped"},
		{"earlier release", "a", Claim{}, []Peer{outside}, "{g  0  }  agent x may use the same replication slot, but is not in the group"},
		{"unrelated agents", "a", Claim{}, []Peer{otherSlot, otherServer}, "{g a 1 a } a "},
		{"the owner is down", "b", first, []Peer{{ID: "a"}}, "{g a 1 a } a "},
		{"the owner was dropped", "b", first, []Peer{inGroup("c", "b", first)}, "{g b 2 a a} b "},
		{"the owner lost its disk", "a", Claim{}, []Peer{inGroup("b", "a", first)}, "{g a 1 a a} a "},
		{"a former owner returns", "a", first, []Peer{inGroup("b", "b", Claim{Owner: "b", Epoch: 2})}, "{g b 2  } b "},
	} {
		c.claim.Group = "g"
		claim, choice, waiting := elect(c.id, Report{Claim: c.claim, Slot: "s", Server: Server{System: "1"}}, c.peers, []string{"shop"})
		if got := fmt.Sprint(claim, " ", choice, " ", waiting); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// TestOneOwner gives each agent arbitrarily old reports of the others, and drops the owner twice.
func TestOneOwner(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		ids, sent := []string{"a", "b", "c", "d"}, map[string][]Report{}
		for _, id := range ids {
			sent[id] = []Report{{Claim: Claim{Group: "g"}, History: random.IntN(3) == 0}}
		}
		last := func(id string) Report { return sent[id][len(sent[id])-1] }
		for range 3 {
			var owners []string
			for step := range 200 {
				id := ids[random.IntN(len(ids))]
				var peers []Peer
				for _, other := range ids {
					p := Peer{ID: other, Known: true, Report: last(other)}
					if step < 100 {
						p.Report, p.Known = sent[other][random.IntN(len(sent[other]))], random.IntN(10) > 0
					}
					if other != id {
						peers = append(peers, p)
					}
				}
				r := last(id)
				r.Claim, r.Choice, _ = elect(id, r, peers, nil)
				if sent[id] = append(sent[id], r); r.Claim.Owner == id && !slices.Contains(owners, id) {
					owners = append(owners, id)
				}
			}
			if len(owners) != 1 {
				t.Fatalf("seed %d: the owners among %v are %v", seed, ids, owners)
			}
			ids = slices.DeleteFunc(ids, func(id string) bool { return id == owners[0] })
		}
	}
}

func member(t *testing.T, barrier error, peers ...Peer) *Member {
	t.Helper()
	s := &config.Settings{Source: config.Source{Group: "g"}, Cluster: config.Cluster{ID: "a"},
		Server: config.Server{DataDir: t.TempDir()}}
	m, err := New(Options{Settings: s, Peers: func() []Peer { return slices.Clone(peers) },
		Databases: func() []string { return []string{"postgres"} }, Barrier: func(context.Context) error { return barrier }})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// TestLocalWithoutGroup checks that a single agent counts the standby in source.local even if it cannot read it.
func TestLocalWithoutGroup(t *testing.T) {
	t.Parallel()
	for local, want := range map[string]int{"": 0, "host=standby": 1} {
		m := member(t, nil, Peer{ID: "unrelated"})
		m.report, m.o.Settings.Source = Report{Server: Server{Role: Unreachable}}, config.Source{Local: local}
		if got := m.Standbys("1", "postgres"); len(got) != want {
			t.Errorf("with source.local %q, the standbys are %v", local, got)
		}
	}
}

func TestConfirm(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]*Member{
		"<nil>":                    member(t, nil, inGroup("b", "a", Claim{}), Peer{ID: "c"}),
		"not a member":             member(t, errors.New("not a member"), inGroup("b", "a", Claim{})),
		"agent b has not reported": member(t, nil, Peer{ID: "b"}),
		"considers agent c":        member(t, nil, inGroup("b", "c", Claim{})),
	} {
		if err := m.Confirm(t.Context()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
