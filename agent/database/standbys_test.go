package database

import (
	"fmt"
	"testing"
	"time"

	"foreshadow/agent/config"
	"foreshadow/agent/predict/sampler"
)

func TestOnlyTheServersOfTheSettingsAreRead(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		source     config.Source
		isObserver bool
		want       string
	}{
		{config.Source{DSN: "host=a port=1"}, false, "[]"},
		{config.Source{DSN: "host=a,b port=1", Local: "host=b port=1", Standbys: []string{"c", "d:2"}}, false, "[c:1 d:2 a:1 b:1]"},
		{config.Source{DSN: "host=a port=1", Local: "host=b port=2"}, false, "[b:2]"},
		{config.Source{DSN: "host=a,b port=1", Local: "host=b port=2", Standbys: []string{"c"}}, true, "[b:2]"},
		{config.Source{DSN: "host=a port=1"}, true, "[a:1]"},
		{config.Source{DSN: "host=a,b port=1"}, true, "[]"},
	} {
		servers, err := standbyServers(c.source, c.isObserver)
		var got []string
		for _, server := range servers {
			got = append(got, server.Address)
		}
		if err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("servers of %+v as an observer (%t) = %v, %v, want %s", c.source, c.isObserver, got, err, c.want)
		}
	}
}

func TestEachStandbyIsCountedOnce(t *testing.T) {
	t.Parallel()
	type states = []sampler.StandbyState
	read := func(name string, started int64, followers int) sampler.StandbyState {
		return sampler.StandbyState{Name: name, System: "1", Started: time.Unix(started, 0), Followers: followers}
	}
	down := read("down", 1, 0)
	down.Problem = "could not connect"
	foreign := read("foreign", 2, 0)
	foreign.System = "2"

	for _, c := range []struct {
		states         states
		attached, idle int
		want           string
	}{
		{nil, 2, 0, "[] and 2 more"},
		{nil, 2, 2, "[] and 0 more"},
		{states{read("a", 1, 0), read("b", 1, 0)}, 2, 0, "[a] and 1 more"},
		{states{down, read("a", 1, 0)}, 1, 0, "[a] and 0 more"},
		{states{down}, 1, 0, "[down could not connect] and 0 more"},
		{states{read("a", 1, 1)}, 1, 0, "[a] and 1 more"},
		{states{read("a", 1, 1), read("b", 2, 0)}, 1, 0, "[a b] and 0 more"},
		{states{foreign}, 0, 0, "[foreign it follows another primary] and 0 more"},
	} {
		s := newStandbys(c.states, "1", c.attached, c.idle)
		var names []string
		for _, known := range s.Known {
			names = append(names, known.Name)
			if known.Problem != "" {
				names = append(names, known.Problem)
			}
		}
		if got := fmt.Sprintf("%v and %d more", names, s.Unread); got != c.want {
			t.Errorf("%+v: got %s, want %s", c, got, c.want)
		}
	}
}
