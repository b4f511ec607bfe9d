package engine

import (
	"encoding/json"
	"strings"
	"testing"

	"foreshadow/cluster/state"
	"foreshadow/sql/session"
)

func TestScriptsAreShownOnlyToMembersAndProposer(t *testing.T) {
	t.Parallel()
	for statement, has := range map[string]bool{
		"TEST RELEASE 'UPDATE customers SET email = NULL' AT HORIZON '1 day'":              true,
		"test\n\trelease 'DROP TABLE t' AT HORIZON '1 day'":                                true,
		"CREATE PREDICTIVE INSTANCE a WITH (fidelity = full, \"apply\"\n= 'DROP TABLE t')": true,
		"CREATE PREDICTIVE INSTANCE release WITH (fidelity = full)":                        false,
	} {
		plan, err := json.Marshal(map[string]any{"as_approved": map[string]string{"do": statement}})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range []state.Request{{Statement: statement}, {Statement: "DROP PREDICTIVE POLICY p", Plan: string(plan)}} {
			r.Proposer, r.Message = "ann", "Key (email)=(ann@example.org) already exists."
			for _, login := range []Login{{Name: "ann"}, {Name: "bob", Account: "data_owner"}, {Name: "eve"}} {
				told, err := login.Redact(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				if hidden := told[0].Statement+told[0].Plan+told[0].Message == ""; hidden != (has && login.Name == "eve") {
					t.Errorf("request shown to %s = %+v, want only a script hidden, and only from eve",
						login.Name, told[0])
				}
			}
		}
	}
}

func TestProposalCanOmitItsSummary(t *testing.T) {
	t.Parallel()
	for _, omit := range []bool{false, true} {
		e, _, _ := newTestEngine(t)
		e.o.OmitSummary = omit
		s, err := e.session(t.Context(), session.Startup{User: "alice", Database: "shop"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })

		var out strings.Builder
		execute(t.Context(), s, "CREATE PREDICTIVE INSTANCE bigger", &out)
		if got := out.String(); !strings.Contains(got, "PENDING") || strings.Contains(got, "source: shop") == omit {
			t.Errorf("result = %q, want a pending request with summary = %t", got, !omit)
		}
	}
}
