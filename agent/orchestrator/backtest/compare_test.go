package backtest

import (
	"slices"
	"strings"
	"testing"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

// measured returns the lines of n statements that have 100 rows and buffers today, and 80 in the plain copy.
func measured(n int, text string, rows, buffers float64) []Line {
	return slices.Repeat([]Line{
		{StatementRows, "", text, 100, rows, 80, ""},
		{StatementBuffers, "", text, 100, buffers, 80, ""},
		{StatementPlan, "", text, 1, 1, 1, ""},
	}, n)
}

func TestVerdictNeedsConsistentEvidence(t *testing.T) {
	exactTable := Line{Measure: Rows, Today: 100, Predicted: 100, Plain: 50}
	wrongFanOut := Line{Measure: FanOut, Today: 3, Predicted: 4, Plain: 3}

	for want, lines := range map[string][]Line{
		"the instance was closer to today":    append(measured(8, "", 95, 105), wrongFanOut),
		"the instance was farther from today": append(measured(8, "", 200, 80), exactTable),
		"rows and buffers disagree":           measured(8, "", 70, 100),
		"too small or too uneven":             append(measured(7, "", 80, 80), measured(1, "", 100, 100)...),
		"fewer than 5 statements":             measured(4, "", 100, 100),
		"Its row counts were closer to today": {exactTable},
		"the accuracy is unknown":             nil,
	} {
		if got := Verdict("Then", lines); !strings.Contains(got, want) {
			t.Errorf("verdict = %q, want it to contain %q", got, want)
		}
	}
}

func TestStatementThatFailsOnlyOnInstancePreventsFavorableVerdict(t *testing.T) {
	works := &Snapshot{Statements: []Statement{{Text: "TABLE orders", Rows: 1}}}
	fails := &Snapshot{Statements: []Statement{{Text: "TABLE orders", Failure: "timeout"}}}

	for want, plain := range map[string]*Snapshot{"fails only on the instance": works, "was closer to today": fails} {
		lines := append(measured(8, "", 100, 100), Compare(works, fails, plain, Losses{})...)
		if got := Verdict("Then", lines); !strings.Contains(got, want) {
			t.Errorf("verdict = %q, want it to contain %q", got, want)
		}
	}
}

func TestWorstStatementStaysOutOfVerdictText(t *testing.T) {
	excluded := Line{StatementRows, "", "excluded", 100, 1, 1, "it fails"}
	lines := slices.Concat(measured(5, "good", 90, 90), measured(1, "private", 25, 90), []Line{excluded})

	if got := Worst(lines).Statement; got != "private" {
		t.Errorf("worst statement = %q, want private", got)
	}
	if got := Verdict("Then", lines); strings.Contains(got, "private") || !strings.Contains(got, "factor of 4.0") {
		t.Errorf("verdict = %q, want a factor of 4.0 and no statement text", got)
	}
}

func TestCompareExcludesWhatCannotBeReconstructed(t *testing.T) {
	losses := Losses{
		Deleted:     map[string]float64{"public.queue": 0.9, "public.orders": 0.01},
		Overwritten: map[string][]string{"public.orders": {"status"}},
	}
	for text, want := range map[string]bool{
		"SELECT * FROM orders JOIN queue USING (id)":  true,
		"SELECT * FROM other.queue":                   false,
		"SELECT * FROM orders WHERE status = $1":      true,
		"UPDATE orders SET status = $1 WHERE id = $2": false,
	} {
		snapshot := func(rows int64) *Snapshot {
			return &Snapshot{Rows: map[string]int64{"public.queue": rows, "public.orders": rows},
				figures: []figure{{Rows, "public.queue", "", float64(rows)}}, Statements: []Statement{{Text: text, Rows: 1}}}
		}

		lines := Compare(snapshot(9), snapshot(8), snapshot(5), losses)
		if got := lines[1].Excluded != ""; got != want || lines[0].Excluded == "" {
			t.Errorf("lines = %+v, want the queue excluded, and the statement excluded = %v", lines, want)
		}
	}
}

func TestBusiestRanksApplicationQueriesWithoutConstants(t *testing.T) {
	var load []forecast.QueryLoad
	for i, text := range []string{"SELECT * FROM orders WHERE note = 'secret'", "DELETE FROM carts WHERE id = $1", "COMMIT",
		"INSERT INTO orders VALUES ($1)", "SELECT * FROM pg_class", "SELECT $1", series.OwnStatement} {
		load = append(load, forecast.QueryLoad{Fingerprint: text, Query: text, CallsPerSec: forecast.Quantiles{P50: 1},
			MsPerSec: forecast.Quantiles{P50: float64(i)}})
	}
	got := Busiest(load)
	if len(got) != 2 || got[0].Query != "DELETE FROM carts WHERE id = $1" || got[1].Query != "SELECT * FROM orders WHERE note = $1" {
		t.Errorf("Busiest = %+v, want the DELETE, then the SELECT without its constant", got)
	}
}
