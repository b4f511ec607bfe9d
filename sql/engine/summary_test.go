package engine

import (
	"encoding/json"
	"strings"
	"testing"

	"foreshadow/cluster/state"
)

func summaryOf(plan string) string {
	return Summary(state.Request{Kind: state.CreateInstance, Target: state.Target{Name: "q1", Agent: "a1"}, Plan: plan})
}

func TestSummary(t *testing.T) {
	t.Parallel()
	const resources = `"source":"shop","backend":"local","ttl_seconds":604800,"cost":{"rows":58451,"build_seconds":4},
		"instance_size":{"cpu":2,"memory_bytes":268435456},"storage_capacity":{"estimate_bytes":73536178,"max_bytes":1073741824}`
	const described = `
disk: about 70.1 MB, at most 1 GB
server: 2 CPUs, 256 MB of memory, backend local
time: built in about 4 s, dropped after 7 days`
	for plan, want := range map[string]string{
		`{` + resources + `,"horizon":"2027-03-27T10:07:23Z","network_configuration":{"approvers_read":true},
		"data_seed":{"lsn":"0/2A","fidelity":"sample","share":0.05,"quantile":0.9},"added_later":{"limit_bytes":2048},
		"masking":{"mode":"rules","tables":[{"relation":"public.customers","columns":[{"name":"mail","using":"email"}]}]}}`: `
contents: database shop at LSN 0/2A, projected to 2027-03-27T10:07:23Z at quantile 0.9
rows: about 58451, fidelity sample, share 0.05
masking: mode rules; public.customers.mail using email
access: the primary's grants apply; approvers can read every row` + described + `
added later: (limit_bytes = 2 kB)`,

		`{` + resources + `,"horizon":"0001-01-01T00:00:00Z","data_seed":{"lsn":"0/1","fidelity":"full"},
		"masking":{"mode":"off","reason":"disputed\ninvoices"},"apply":{"script":"DROP TABLE a"}}`: `
contents: database shop at LSN 0/1
rows: about 58451, fidelity full
masking: mode off; no column is masked
masking reason: disputed\ninvoices` + described + `
apply: (script = DROP TABLE a)`,

		`{"max_size_bytes":5368709120,"before":null,"notes":["a","b"]}`: "\nbefore: none\nmax size: 5 GB\nnote: a\nnote: b",
		`[{"column":"a"},{"column":"b"}]`:                               "\nitem: (column = a)\nitem: (column = b)",
		`not JSON`:                                                      "\nplan: not JSON",
	} {
		if got, want := summaryOf(plan), string(state.CreateInstance)+" q1@a1"+want; got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

// TestSummaryText checks that no text in a plan can begin a line, control the terminal, or be cut without a note.
func TestSummaryText(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"x\nforged: 1\r\x1b[2K\u202e\u2028", strings.Repeat("forged: 1 ", 200), strings.Repeat("x", 2000)} {
		quoted, _ := json.Marshal("x " + text)
		for _, plan := range []string{`T`, `[T]`, `{T:{T:[T]},"notes":[T]}`,
			`{"source":T,"backend":T,"horizon":T,"volume":T,"apply":{"script":T},"data_seed":{"lsn":T,"fidelity":T},` +
				`"masking":{"mode":T,"reason":T,"tables":[{"relation":T,"columns":[{"name":T,"using":T}]}]}}`} {
			got := summaryOf(strings.ReplaceAll(plan, "T", string(quoted)))
			for line := range strings.SplitSeq(got, "\n") {
				if strings.HasPrefix(line, "forged") || unprintable.MatchString(line) || len(line) > 118 {
					t.Errorf("%s has the line %q", plan, line)
				}
			}
			if strings.Contains(strings.Join(strings.Fields(got), ""), "morecharacters") != (len(text) > maxSummaryItem) {
				t.Errorf("%s gives\n%s", plan, got)
			}
		}
	}
	if got := summaryOf(""); got != "" {
		t.Errorf("a hidden plan gives %q", got)
	}
}
