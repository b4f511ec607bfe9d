package frontend

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/predict/findings"
	"foreshadow/cluster"
	"foreshadow/cluster/raftnode"
	"foreshadow/sql/catalog"
)

func TestFleetViewsShowOtherAgentsFindings(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	shop := summarizeFindings(findings.List{At: now, Findings: []findings.Finding{
		{Severity: findings.Critical, Kind: "integer_key", Object: "orders.id", Early: now.AddDate(0, 0, 25),
			Summary: "secret", Evidence: "secret", Fix: "secret"},
		{Severity: findings.Warning, Kind: "disk", Object: "host", Early: now.AddDate(0, 0, 20)},
	}}, 1)
	hr := summarizeFindings(findings.List{At: now, Findings: []findings.Finding{{Severity: findings.Critical, Kind: "k", Object: "o"}}}, 1)
	shop.Name, shop.State, hr.Name, hr.State, hr.Lag = "shop", "streaming", "h r", "retrying", -1
	sent, err := json.Marshal(summary{Version: "v1", Host: "0.0.0.0", Port: "6543", Sources: []sourceSummary{shop, hr},
		Instances: []instanceSummary{{Name: "spring", State: "ready", Source: "shop", Fidelity: "full", Size: 7}}})
	if err != nil || strings.Contains(string(sent), "secret") {
		t.Fatalf("summary = %s, %v, want no secret in it", sent, err)
	}

	all := decodeFleet([]cluster.Report{
		{Member: raftnode.Member{ID: "a", Addr: "db1:6545"}, Summary: sent, Age: time.Hour},
		{Member: raftnode.Member{ID: "b", Addr: "db2:6545"}},
	}, now)
	for name, view := range map[string]struct {
		lines func(fleetAgent) [][]any
		want  string
	}{
		"fleet": {fleetLines, `[a shop streaming 0 20 critical integer_key orders.id false v1 false THEN host=db1 port=6543 dbname=shop <nil> <nil>]` +
			`[a h r retrying <nil> 0 critical k o true v1 false THEN host=db1 port=6543 dbname='h r' <nil> <nil>]` +
			`[b <nil> <nil> <nil> <nil> <nil> <nil> <nil> false <nil> false <nil> <nil> <nil> <nil>]`},
		"fleet_findings": {fleetFindingLines, `[a shop critical integer_key orders.id 25 2027-01-26 00:00:00 +0000 UTC <nil> NOW THEN]` +
			`[a h r critical k o 0 <nil> <nil> NOW THEN]`},
		"fleet_instances": {fleetInstanceLines, `[a shop spring ready full <nil> 7 <nil> THEN host=db1 port=6543 dbname=spring]`},
	} {
		got := ""
		for _, a := range all {
			for _, row := range view.lines(a) {
				got += fmt.Sprint(row)
				if len(row) != len(catalog.RelationNamed(name).Columns) {
					t.Errorf("a row of %s has %d columns, want %d",
						name, len(row), len(catalog.RelationNamed(name).Columns))
				}
			}
		}
		if got = strings.NewReplacer(now.String(), "NOW", now.Add(-time.Hour).String(), "THEN").Replace(got); got != view.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, view.want)
		}
	}
}

// SWITCH OVER and other statements about an instance run in a source, but a session on an instance does not.
func TestDatabaseOfDistinguishesStatementsFromSessions(t *testing.T) {
	t.Parallel()
	a := fleetAgent{summary: summary{Sources: []sourceSummary{{Name: "shop"}, {Name: "hr"}}, Successors: []string{"next"},
		Instances: []instanceSummary{{Name: "spring", Source: "hr"}}}}
	for name, want := range map[string]string{"next": "shop shop", "hr": "hr hr", "spring": "hr spring", "other": " "} {
		if got := a.databaseOf(name, false) + " " + a.databaseOf(name, true); got != want {
			t.Errorf("%s is in %q, want %q", name, got, want)
		}
	}
}
