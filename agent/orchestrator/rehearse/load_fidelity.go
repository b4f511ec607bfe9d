package rehearse

import (
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/workload"
)

// Fidelity says how closely a replayed load resembled the primary's. Shares are of the execution time that is forecast
// for the primary, and -1 if only the user's own statements ran.
type Fidelity struct {
	Covered   float64 `json:"covered"`   // statements that had a successful call
	Matched   float64 `json:"matched"`   // those of them whose rows per call were within a factor of two
	Unplanned int64   `json:"unplanned"` // queries that could not be read or prepared

	empty  float64 // statements that find rows on the primary, and hardly any here
	broken float64 // queries that could not be prepared, or that only failed
}

// Baseline is what a statement does on the primary.
type Baseline struct {
	RowsPerCall float64 `json:"rows_per_call"`
	TimeShare   float64 `json:"time_share"`
}

// heavy is the share of the primary's time from which statements that find nothing leave a run without a verdict.
const heavy = 0.1

// baseline is nil for a statement that is not forecast. Calls stand in for time where no time is forecast.
func (p *projection) baseline(index int) *Baseline {
	if index >= len(p.statements) || !p.statements[index].Measured {
		return nil
	}
	ms, calls := p.unknownTime, p.unknown
	for _, s := range p.statements {
		if s.Measured {
			ms, calls = ms+s.Time, calls+s.Rate
		}
	}
	s := p.statements[index]
	if ms == 0 {
		return &Baseline{s.Rows, s.Rate / calls}
	}
	return &Baseline{s.Rows, s.Time / ms}
}

// compare reports whether successful calls returned as many rows as on the primary, within a factor of two, and whether
// they found less than a tenth of at least two expected rows. Means below a quarter of a row count as equal.
func (b *Baseline) compare(rows, calls int64) (matched, empty bool) {
	here, there := max(float64(rows)/float64(calls), 0.25), max(b.RowsPerCall, 0.25)
	expected := b.RowsPerCall * float64(calls)
	matched = here <= 2*there && there <= 2*here
	return matched, !matched && expected >= 2 && float64(rows) < expected/10
}

// fidelity compares runs of one load, taken together, with the primary.
func (p *projection) fidelity(runs ...*workload.Report) *Fidelity {
	f := &Fidelity{}
	rows, succeeded, failed := map[int]int64{}, map[int]int64{}, map[int]bool{}
	for _, r := range runs {
		for _, s := range r.Statements {
			rows[s.Index] += s.Rows
			succeeded[s.Index] += s.Calls - errorCount(s)
			failed[s.Index] = failed[s.Index] || errorCount(s) > 0
		}
	}
	for _, s := range runs[0].Skipped {
		if failed[s.Index] = !s.Utility; !s.Utility {
			f.Unplanned++
		}
	}
	if !slices.ContainsFunc(p.statements, func(s workload.Statement) bool { return s.Measured }) {
		f.Covered, f.Matched = -1, -1
	}
	for i := range p.statements {
		switch b := p.baseline(i); {
		case b == nil:
		case succeeded[i] > 0:
			f.Covered += b.TimeShare
			if matched, empty := b.compare(rows[i], succeeded[i]); matched {
				f.Matched += b.TimeShare
			} else if empty {
				f.empty += b.TimeShare
			}
		case failed[i]:
			f.broken += b.TimeShare
		}
	}
	return f
}

// doubt says why a run that kept its goal proves nothing. It is empty if the run can be trusted.
func (f *Fidelity) doubt() string {
	switch {
	case f.empty >= heavy:
		return fmt.Sprintf("statements that take %.0f %% of the primary's time found hardly any of their rows", 100*f.empty)
	case f.empty+f.broken > 0.5:
		return fmt.Sprintf("statements that take %.0f %% of the primary's time failed or found no rows",
			100*(f.empty+f.broken))
	}
	return ""
}

func (f *Fidelity) String() string {
	text := fmt.Sprintf("the replay covered %.0f %% of the primary's time, %.0f %% with rows per call within 2x of the "+
		"primary's", 100*f.Covered, 100*f.Matched)
	if f.Covered < 0 {
		text = "the primary's load was not replayed"
	}
	if f.Unplanned == 1 {
		return text + "; 1 statement could not be planned"
	}
	return fmt.Sprintf("%s; %d statements could not be planned", text, f.Unplanned)
}

// line is the report's line for a statement that ran.
func (p *projection) line(phase string, s workload.Result, notes ...string) Statement {
	b, calls := p.baseline(s.Index), s.Calls-errorCount(s)
	if b != nil && calls > 0 {
		if matched, _ := b.compare(s.Rows, calls); !matched {
			notes = append(notes, fmt.Sprintf("%.3g rows per call, %.3g on the primary", float64(s.Rows)/float64(calls),
				b.RowsPerCall))
		}
	}
	return Statement{Phase: phase, Text: s.Text, Calls: s.Calls, Errors: errorCount(s), Rows: s.Rows, P50: inMS(s.P50),
		P95: inMS(s.P95), P99: inMS(s.P99), Plan: s.Plan, Note: joined(notes), Primary: b}
}

// skipped is the report's line for a statement that did not run.
func (p *projection) skipped(phase string, s workload.Skipped) Statement {
	return Statement{Phase: phase, Text: p.text(s), Note: "not run: " + s.Reason, Primary: p.baseline(s.Index)}
}
