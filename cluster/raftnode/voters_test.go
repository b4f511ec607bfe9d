package raftnode

import (
	"strings"
	"testing"
)

// Each letter is an agent, and the last healthy one is the leader.
func TestVoterPlanPrefersHealthyAgents(t *testing.T) {
	for _, c := range []struct{ name, voters, healthy, gone, spares, want string }{
		{"five healthy voters", "abcde", "bcdea", "", "x", ""},
		{"a short outage", "abcde", "bcda", "", "x", ""},
		{"one is gone", "abcde", "bdea", "c", "xy", "cx"},
		{"one is gone, without a spare", "abcde", "bdea", "c", "", ""},
		{"two are gone", "abcde", "bca", "de", "xy", "dx"},
		{"no healthy majority", "abcde", "ba", "e", "x", ""},
		{"surplus voters, but never the leader", "abcdefg", "bcdefga", "", "", "bc"},
		{"unhealthy surplus voters first", "abcdefg", "bcdega", "", "", "fb"},
		{"surplus voters without a healthy majority", "abcdefg", "bca", "", "", ""},
		{"a free seat", "abcd", "bca", "", "xy", "x"},
		{"the second voter", "a", "a", "", "xy", "x"},
		{"the quorum would depend on the spare", "abc", "ba", "", "x", ""},
		{"it no longer would without the failed voter", "abc", "ba", "c", "x", "cx"},
	} {
		list := func(s string) []string { return strings.Split(s, "") }
		if got := strings.Join(planVoters(list(c.voters), list(c.healthy), list(c.gone), list(c.spares)), ""); got != c.want {
			t.Errorf("%s: changes %q, want %q", c.name, got, c.want)
		}
	}
}
