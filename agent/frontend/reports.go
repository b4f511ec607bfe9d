package frontend

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"foreshadow/agent/database"
	"foreshadow/agent/rehearsal"
	"foreshadow/sql/engine"
)

// reportRows has the function that returns the rows of one report, for each view of reports.
var reportRows = map[string]func(rehearsal.Report) [][]any{
	"rehearsals":           rehearsalLine,
	"rehearsal_findings":   rehearsalFindings,
	"rehearsal_queries":    rehearsalQueries,
	"rehearsal_statements": rehearsalStatements,
	"rehearsal_steps":      rehearsalSteps,
	"rehearsal_timeline":   rehearsalTimeline,
}

// addReports adds the views of reports to a source. They show only the rehearsals of its database, since they name its tables.
func (v Views) addReports(s *engine.Source, d *database.Database) {
	s.Lookups = map[string]engine.Lookup{}
	for name, rowsOf := range reportRows {
		read := v.o.Rehearsals.Report
		if name == "rehearsals" {
			read = v.o.Rehearsals.Summary
		}
		visibleRows := func(login engine.Login, p rehearsal.Report) [][]any {
			if p.Source != d.Name {
				return nil
			}
			return rowsOf(redactReport(login, p))
		}

		s.Lookups[name] = func(_ context.Context, login engine.Login, id int64) ([][]any, error) {
			p, err := read(id)
			if errors.Is(err, fs.ErrNotExist) {
				return nil, nil
			}
			return visibleRows(login, p), err
		}
		s.Views[name] = func(ctx context.Context, login engine.Login) (rows [][]any, err error) {
			for p, err := range v.o.Rehearsals.All(read) {
				if err := errors.Join(err, ctx.Err()); err != nil {
					return nil, err
				}
				rows = append(rows, visibleRows(login, p)...)
			}
			return rows, nil
		}
	}
}

// redactReport removes text that can contain row values, such as migrations and PostgreSQL errors. Account members, who may
// read every row of an instance, see everything. So does the login that ran the test with its own role.
func redactReport(login engine.Login, p rehearsal.Report) rehearsal.Report {
	if login.Account != "" || p.Tester != (rehearsal.Tester{}) && p.Tester == (rehearsal.Tester{Login: login.Name, Role: login.Role}) {
		return p
	}
	p.Findings = nil
	p.Queries = nil
	p.Reason, p.Steps = "", slices.Clone(p.Steps)
	for i := range p.Steps {
		p.Steps[i].Text, p.Steps[i].Detail = "", ""
	}

	if p.Timeline != nil {
		p.Timeline = &rehearsal.Timeline{MaxBlock: p.Timeline.MaxBlock, Events: slices.Clone(p.Timeline.Events)}
		for i, e := range p.Timeline.Events {
			if e.Step > 0 && p.Steps[e.Step-1].Lock != e.Mode+" on "+e.Relation { // the steps name only this relation
				p.Timeline.Events[i].Relation = ""
			}
		}
	}
	return p
}

func rehearsalLine(p rehearsal.Report) [][]any {
	var peak, growth, lag any
	if n := p.Needs; n != nil {
		peak, growth, lag = n.DiskPeak, n.DiskGrowth, nullIfNegative(n.ReplicaLag)
	}
	var covered, matched, unplanned any
	if f := p.Fidelity; f != nil {
		covered, matched, unplanned = nullIfNegative(f.Covered), nullIfNegative(f.Matched), f.Unplanned
	}
	return [][]any{{p.ID, p.Kind, p.Instance, p.Source, timeOrNull(p.Horizon), p.StartedAt, p.EndedAt, p.Verdict,
		nullIfZero(p.Reason), nullIfZero(max(p.Headroom, 0)), timeOrNull(p.P10), timeOrNull(p.P50), timeOrNull(p.P90), peak, growth, lag,
		covered, matched, unplanned}}
}

func rehearsalFindings(p rehearsal.Report) (rows [][]any) {
	for i, f := range p.Findings {
		rows = append(rows, []any{p.ID, int64(i + 1), nullIfZero(f.Check), f.Verdict, nullIfZero(int64(f.Step)), f.Summary,
			nullIfZero(f.Cause), nullIfZero(f.Next), nullIfZero(f.Dismissal)})
	}
	return rows
}

func rehearsalStatements(p rehearsal.Report) (rows [][]any) {
	for _, s := range p.Statements {
		if s.Calls == 0 {
			s.P50, s.P95, s.P99 = -1, -1, -1
		}
		var perCall, primary, share any
		if s.Calls > s.Errors {
			perCall = float64(s.Rows) / float64(s.Calls-s.Errors)
		}
		if s.Primary != nil {
			primary, share = s.Primary.RowsPerCall, s.Primary.TimeShare
		}
		rows = append(rows, []any{p.ID, s.Phase, nullIfZero(s.Text), s.Calls, s.Errors, s.Rows, nullIfNegative(s.P50),
			nullIfNegative(s.P95), nullIfNegative(s.P99), nullIfZero(s.Plan), nullIfZero(s.Note), perCall, primary, share})
	}
	return rows
}

func rehearsalSteps(p rehearsal.Report) (rows [][]any) {
	for i, s := range p.Steps {
		rows = append(rows, []any{p.ID, int64(i + 1), s.Phase, nullIfZero(s.Text), nullIfZero(s.Lock), nullIfNegative(s.Duration),
			nullIfNegative(s.Waited), nullIfNegative(s.Held), nullIfNegative(s.Blocked), nullIfNegative(s.LongestBlock), nullIfNegative(s.Rewritten),
			nullIfNegative(s.WAL), nullIfZero(s.Verdict), nullIfZero(s.Detail)})
	}
	return rows
}

func rehearsalTimeline(p rehearsal.Report) (rows [][]any) {
	if p.Timeline == nil {
		return nil
	}
	for _, e := range p.Timeline.Events {
		var failed, median any
		if e.Kind == rehearsal.EventLoad {
			failed = e.Errors
			median = e.P50
		}
		rows = append(rows, []any{p.ID, e.Kind, e.Start, e.End, nullIfZero(int64(e.Step)), nullIfZero(e.Relation),
			nullIfZero(e.Mode), e.Count, failed, median, e.Max, nullIfZero(p.Timeline.MaxBlock)})
	}
	return rows
}

func rehearsalQueries(p rehearsal.Report) (rows [][]any) {
	columns := func(w *rehearsal.Work) []any {
		if w == nil {
			return make([]any, 3)
		}
		return []any{w.Rows, w.RowsRead, w.Buffers}
	}

	for i, q := range p.Queries {
		rows = append(rows, slices.Concat(
			[]any{p.ID, int64(i + 1), nullIfZero(int64(q.Line)), q.Text, q.Verdict, nullIfZero(q.Cause), nullIfZero(q.Notes.String())},
			columns(q.Ordinary), columns(q.Busiest),
			[]any{nullIfZero(strings.Join(q.Indexes, "\n")), nullIfZero(q.IndexBytes)}, columns(q.Indexed)[1:],
			[]any{nullIfZero(q.Dismissal)}))
	}
	return rows
}
