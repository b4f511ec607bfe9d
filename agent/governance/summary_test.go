package governance

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"foreshadow/cluster/state"
)

const decodeWarning = "\nwarning: this agent cannot decode the plan"

func summaryOf(kind state.Kind, text string) string {
	return Summary(state.Request{Kind: kind, Plan: text}).String()
}

func TestSummaryStatesAccessOrWarns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ old, changed, want string }{
		{``, ``, "; approvers can read every row\n"},
		{`"approvers_read"`, `"approvers_own"`, "; approvers can read every row and have the owners' privileges\n"},
		{`"approvers_read"`, `"approvers_see"`, decodeWarning},
		{`"approvers_read":true`, `"approvers_read":"yes"`, decodeWarning},
		{`"network_configuration"`, `"network"`, decodeWarning},
		{`"data_seed"`, `"seed"`, decodeWarning},
		{`"cost"`, `"added_later":{"limit_bytes":2048},"cost"`, "(limit_bytes = 2 kB)"},
	} {
		instance := strings.Replace(storedInstance, c.old, c.changed, 1) + "}"
		for kind, text := range map[state.Kind]string{
			state.CreateInstance:  instance,
			state.RefreshInstance: `{"build":` + instance + `}`,
		} {
			if got := summaryOf(kind, text); !strings.Contains(got, c.want) {
				t.Errorf("summary with %s =\n%s\nwant it to contain %q", c.changed, got, c.want)
			}
		}
	}
}

func TestSummaryWarnsOfUndecodablePlan(t *testing.T) {
	t.Parallel()
	for _, kind := range []state.Kind{state.CreateInstance, state.RefreshInstance, state.Unfreeze, "UNKNOWN"} {
		for _, text := range []string{`not JSON`, `[{"column":"a"}]`, `{"unknown":1}`} {
			if got := summaryOf(kind, text); !strings.Contains(got, decodeWarning) {
				t.Errorf("summary of %s = %q, want a warning", text, got)
			}
		}
	}
}

func TestHiddenPlanHasNoSummary(t *testing.T) {
	t.Parallel()
	if got := summaryOf(state.CreateInstance, ""); got != "" {
		t.Errorf("summary = %q, want none", got)
	}
}

// No text in a plan can begin a line, control the terminal, or be cut without a note.
func TestTextCannotImitateAnItem(t *testing.T) {
	t.Parallel()
	unprintable := regexp.MustCompile(`[\pC\p{Zl}\p{Zp}]`)
	for _, text := range []string{"x\nforged: 1\r\x1b[2K\u202e\u2028", strings.Repeat("forged: 1 ", 200), strings.Repeat("x", 2000)} {
		quoted, _ := json.Marshal("x " + text)
		for _, pattern := range []string{`{T:{T:[T]},"notes":[T]}`, `{"horizon":T}`,
			`{"source":T,"backend":T,"excluded":[T],"volume":T,"apply":{"script":T},"data_seed":{"lsn":T,"fidelity":T},` +
				`"masking":{"mode":T,"reason":T,"tables":[{"relation":T,"columns":[{"name":T,"using":T}]}]}}`} {
			got := summaryOf(state.CreateInstance, strings.ReplaceAll(pattern, "T", string(quoted)))
			for line := range strings.SplitSeq(got, "\n") {
				if strings.HasPrefix(line, "forged") || unprintable.MatchString(line) || len(line) > 118 {
					t.Errorf("%s has the line %q", pattern, line)
				}
			}
			if strings.Contains(strings.Join(strings.Fields(got), ""), "morecharacters") != (len(text) > 1000) {
				t.Errorf("%s gives\n%s\nwant a note exactly if the text was cut", pattern, got)
			}
		}
	}
}
