package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/forecast/risk"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
	"foreshadow/sql/units"
)

// explainRisk returns an assessment as text. foreshadow.assess_ddl returns the same data as numbers.
func explainRisk(st ast.ExplainRisk) handler {
	placed := func(err error) error {
		if st.Offset < 0 { // in a string constant
			return withoutPosition(err)
		}
		return parse.Shift(err, st.Offset)
	}

	return handler{fields: []result.Field{column("item", types.Text, -1), column("finding", types.Text, -1)},
		timeout: anyTimeout,
		check: func() error {
			_, err := risk.Parse(st.DDL)
			return placed(err)
		},
		run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
			s.schema.latest(ctx)
			horizon, err := horizon(ctx, s.mirror, st.Horizon)
			if err != nil {
				return outcome{}, err
			}
			found, stats, err := s.assessor.assess(ctx, st.DDL, horizon)
			if err != nil {
				return outcome{}, placed(err)
			}
			return outcome{tag: "EXPLAIN", rows: riskRows(found, stats)}, nil
		}}
}

var errNoForecasts = sqlerr.New(sqlerr.ObjectNotInState, "this agent runs without forecasts")

// assessor assesses the risk of schema changes with a session's privileges and settings.
type assessor struct {
	e      *Engine
	source *Source
	user   string
	mirror *backend
}

// assess looks up the script's relations under the login's role, runs the script on a scratch copy, and passes the
// result to the predictor. stats reports whether the login may see query texts.
func (s assessor) assess(
	ctx context.Context, ddl string, horizon time.Duration,
) (found []risk.Assessment, stats bool, err error) {
	if s.source.Elsewhere != nil {
		return nil, false, s.source.Elsewhere()
	}
	if s.source.Predictor == nil {
		return nil, false, errNoForecasts
	}

	script, err := risk.Parse(ddl)
	if err != nil {
		return nil, false, err
	}
	rt, err := rightsOf(ctx, s.mirror)
	if err != nil {
		return nil, false, err
	}

	catalog, err := s.riskCatalog(ctx, script, rt)
	if err != nil {
		return nil, false, err
	}
	if err := catalog.Restrict(); err != nil {
		return nil, false, err
	}

	steps, err := s.rehearse(ctx, script, catalog)
	if err != nil {
		return nil, false, err
	}
	found, err = s.source.Predictor.Assess(ctx, steps, catalog, horizon)
	return found, rt.stats || rt.member, err
}

// riskCatalog describes a script's relations as the login's role sees them. Account members need verdicts on all
// tables, so their description comes from an empty copy of the database, whose role owns everything. Rows are still
// read with the member's own privileges.
func (s assessor) riskCatalog(ctx context.Context, script *risk.Script, rt rights) (*risk.Catalog, error) {
	if !rt.member || !rt.partial {
		return script.Catalog(ctx, s.mirror.Query)
	}
	scratch, err := s.scratch(ctx)
	if err != nil {
		return nil, err
	}
	defer scratch.Close()
	return script.Catalog(ctx, scratch.Query)
}

func scriptVerdict(all []risk.Assessment) string {
	i := risk.Worst(all)
	if all[i].Verdict == risk.Safe {
		return fmt.Sprintf("%s: all %d statements are safe", risk.Safe, len(all))
	}
	return fmt.Sprintf("%s: statement %d: %s", all[i].Verdict, i+1, all[i].Because)
}

// riskReport holds the rows of EXPLAIN RISK, each an item and its text.
type riskReport [][]any

func riskRows(all []risk.Assessment, showQueries bool) riskReport {
	var r riskReport
	if len(all) > 1 {
		r.add("script verdict", "%s", scriptVerdict(all))
	}
	for i, a := range all {
		if len(all) > 1 {
			r.add(fmt.Sprintf("statement %d", i+1), "%s", strings.Join(strings.Fields(a.Text), " "))
		}
		r.addAssessment(a, showQueries)
	}
	return r
}

func (r *riskReport) add(item, format string, args ...any) {
	*r = append(*r, []any{item, fmt.Sprintf(format, args...)})
}

func (r *riskReport) addAssessment(a risk.Assessment, showQueries bool) {
	r.add("verdict", "%s: %s", a.Verdict, a.Because)
	if a.Untried != "" && !strings.Contains(a.Because, a.Untried) {
		r.add("not tried", "%s", a.Untried)
	}
	if !a.ChangesOn.IsZero() {
		early := ""
		if !a.EarlyOn.IsZero() && a.EarlyOn.Before(a.ChangesOn) {
			early = " (if it grows fast, from " + a.EarlyOn.Format(time.DateOnly) + ")"
		}
		r.add("changes", "%s from %s on%s", a.Becomes, a.ChangesOn.Format(time.DateOnly), early)
	}

	for _, f := range a.Findings {
		r.addFinding(f)
	}

	if a.Disk > 0 {
		r.add("disk", "%s more, %s of write-ahead log, replicas %s behind", units.Size(a.Disk), units.Size(a.WAL),
			units.Seconds(a.ReplicaLag))
	}
	for _, b := range a.Breaks {
		r.add("clients", "%s", describeBreak(b))
	}

	if !showQueries && len(a.Broken) > 0 {
		r.add("used by", "%d of the application's statements, whose texts require pg_read_all_stats", len(a.Broken))
	}
	for i, q := range a.Broken {
		if showQueries && i < 5 {
			r.add("used by", "%s", strings.Join(strings.Fields(q), " "))
		}
	}

	if slices.ContainsFunc(a.Findings, func(f risk.Finding) bool { return f.Work() != risk.MetadataOnly }) {
		basis := "shipped rates of a small machine; foreshadow calibrate measures this one"
		if !a.Rates.Measured.IsZero() {
			basis = "rates measured on this host on " + a.Rates.Measured.Format(time.DateOnly)
		}
		r.add("durations", "%s", basis)
	}
	if a.GivesUp == 0 && slices.ContainsFunc(a.Findings, risk.Finding.BlocksWriters) {
		r.add("timeout", "run SET lock_timeout = '2s' first, and try again if it expires")
	}

	for _, note := range a.Notes {
		r.add("note", "%s", note)
	}
	for _, sql := range a.Safer {
		r.add("safer", "%s", sql)
	}
}

// addFinding describes the lock on one relation, and who waits for it.
func (r *riskReport) addFinding(f risk.Finding) {
	r.add("lock", "%s on %s, blocks %s", f.Lock, f.Relation.Name, f.Blocks())
	if f.Work() != risk.MetadataOnly {
		r.add("work", "%s of %.0f rows, %s", f.Work(), f.Rows.P50, units.Size(f.Bytes.P50))
	}
	if !f.BlocksWriters() {
		return
	}

	if math.IsNaN(f.Hold.P50) {
		r.add("held", "how long is not known")
	} else {
		r.add("held", "%s, most likely between %s and %s", units.Seconds(f.Hold.P50), units.Seconds(f.Hold.P10),
			units.Seconds(f.Hold.P90))
	}
	if f.Wait > 0 {
		r.add("wait", "%s expected, for transactions that hold %s", units.Seconds(f.Wait), f.Relation.Name)
	}

	if f.Longest.Seconds >= 1 {
		r.add("longest", "a transaction has held %s %s", f.Relation.Name, f.Longest)
	}
	if !math.IsNaN(f.Conflicting) {
		r.add("load", "%.3g statements/s would wait, %.0f at the end", f.Conflicting, f.Queued)
		if f.QueuedBest < 0.9*f.Queued {
			r.add("best hour", "%s: %.3g statements/s, %.0f at the end",
				f.BestHour.UTC().Format("Mon 2006-01-02 15:04 MST"), f.AtBest, f.QueuedBest)
		}
	}
}

func describeBreak(b risk.Break) string { return b.What() + " is " + b.How }

// assessed returns the rows of foreshadow.assess_ddl, one per statement and relation.
func (d *definer) assessed(ctx context.Context, ddl string, horizon time.Duration) ([][]any, error) {
	found, _, err := d.s.assessor.assess(ctx, ddl, horizon)
	if err != nil {
		return nil, withoutPosition(err)
	}

	var rows [][]any
	for i := range found {
		a := &found[i]
		breaks := quote.Join(a.Breaks, "; ", describeBreak)
		tail := []any{a.Disk, a.WAL, a.ReplicaLag, orNull(breaks), string(a.Verdict), a.Because,
			orNull(a.ChangesOn), orNull(a.EarlyOn), orNull(string(a.Becomes))}
		safer := orNull(strings.Join(a.Safer, "\n"))
		if len(a.Findings) == 0 {
			rows = append(rows, slices.Concat([]any{int32(i + 1), a.Command}, make([]any, 12), tail, []any{nil, safer}))
		}
		for _, f := range a.Findings {
			row := []any{int32(i + 1), a.Command, f.Relation.Name, f.Lock.String(), f.Blocks(), string(f.Work()),
				f.Rows.P50, f.Bytes.P50, orUnknown(f.Hold.P10), orUnknown(f.Hold.P50), orUnknown(f.Hold.P90), f.Wait,
				orUnknown(f.Conflicting), f.Queued}
			rows = append(rows, slices.Concat(row, tail, []any{orNull(f.BestHour), safer}))
		}
	}
	return rows, nil
}

func orUnknown(v float64) any {
	if math.IsNaN(v) {
		return nil
	}
	return v
}

// scratch copies the database without its rows, and applies the session's settings to the copy.
func (s assessor) scratch(ctx context.Context) (Scratch, error) {
	now, err := s.mirror.Query(ctx, `SELECT name, setting FROM pg_catalog.pg_settings
		WHERE name IN ('search_path', 'TimeZone', 'DateStyle', 'IntervalStyle',
		'default_text_search_config', 'xmloption', 'standard_conforming_strings', 'check_function_bodies')`)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, row := range now {
		settings[text(row[0])] = text(row[1])
	}
	return s.source.Mirror.Scratch(ctx, s.source.Name, settings)
}

// rehearse runs a script on a copy of the database, with rows that the login may read.
func (s assessor) rehearse(ctx context.Context, script *risk.Script, catalog *risk.Catalog) ([]risk.Step, error) {
	scratch, err := s.scratch(ctx)
	if err != nil {
		return nil, err
	}
	defer scratch.Close()
	reader, err := s.e.Connect(ctx, session.Startup{User: s.user, Database: s.source.Name})
	if err != nil {
		return nil, err
	}
	defer func() { _ = reader.Close() }()
	ask := func(ctx context.Context, sql string, bytes int) (string, error) {
		return copyOut(ctx, reader, sql, bytes)
	}
	if err := script.Fill(ctx, scratch, catalog, risk.WholeTable, ask); err != nil {
		return nil, err
	}
	return script.Rehearse(ctx, scratch, catalog)
}

// copyOut returns a SELECT's rows in COPY text format, stopping at the row that reaches the byte limit.
func copyOut(ctx context.Context, reader session.Session, sql string, bytes int) (text string, err error) {
	defer func() { err = errors.Join(err, reader.Sync(ctx)) }()
	st, err := reader.Prepare(ctx, session.Text{SQL: "COPY (" + sql + ") TO STDOUT"}, nil)
	if err != nil {
		return "", err
	}
	defer func() { _ = st.Close() }()

	portal, err := st.Bind(ctx, nil, nil)
	if err != nil {
		return "", err
	}
	defer func() { _ = portal.Close() }()

	rows, err := portal.Rows(ctx)
	if err != nil {
		return "", err
	}
	defer rows.Close()

	var out strings.Builder
	for b, err := range result.Batches(ctx, rows) {
		if err != nil {
			return "", err
		}
		for _, line := range b.Columns[0].Bytes[:b.Len] {
			out.Write(line)
			if out.Len() >= bytes {
				return out.String(), nil
			}
		}
	}
	return out.String(), nil
}
