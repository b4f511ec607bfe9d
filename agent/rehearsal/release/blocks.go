package release

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/forecast/risk"
	"foreshadow/sql/statement"
	"foreshadow/sql/units"
)

// lockedShare is the fraction of a table's rows whose locks count as a lock on the table for UPDATE and DELETE.
const lockedShare = 0.1

// judgeLocks sets the verdicts of the migration's steps. A lock is judged by how long it was held against a known
// statement, whether or not a call of that statement happened to be due.
func (t *release) judgeLocks() {
	// The strongest lock of a step explains it best, and a table's better than its index's.
	slices.SortStableFunc(t.holds, func(a, b lockHold) int {
		return cmp.Or(cmp.Compare(b.mode, a.mode),
			cmp.Compare(strings.Count(a.relation, " "), strings.Count(b.relation, " ")))
	})
	delays := map[int]time.Duration{}
	for _, h := range t.holds {
		delays[h.step] = max(delays[h.step], h.used.Waiting)
		verdict := h.verdict(t.options.maxBlock)
		if verdict == rehearsal.Pass {
			continue
		}
		if what := t.blockedBy(h); what != "" {
			t.recordBlock(h.step, verdict, fmt.Sprintf("blocks %s, holding %s on %s for %s", what, h.mode, h.relation,
				units.Duration(h.held)))
		} else if s := &t.report.Steps[h.step]; s.Verdict == "" && t.mayHideRowLocks(h) {
			s.Verdict = rehearsal.Unknown
			t.blocks[h.step] = fmt.Sprintf("locks an unknown number of rows of %s for %s", h.relation, units.Duration(h.held))
		}
	}

	// Calls also wait for single rows, and behind a step that is still waiting for its lock.
	for i, s := range t.report.Steps {
		if s.LongestBlock <= rehearsal.Milliseconds(t.options.maxBlock+delays[i]) {
			continue
		}
		verdict := rehearsal.Fail
		if t.runs["during"].Server.Saturated && s.LongestBlock < slowerBy*rehearsal.Milliseconds(t.options.maxBlock+delays[i]) {
			verdict = rehearsal.Unknown
		}
		t.recordBlock(i, verdict, fmt.Sprintf("waited %s for %s, and held it for %s", units.Milliseconds(s.Waited),
			cmp.Or(s.Lock, "a lock"), units.Milliseconds(s.Held)))
	}
}

// verdict compares the time for which a lock would be held on an idle host with a limit. The server's waits for a CPU
// are known. Those of the migration tool and of the agent are assumed to be no longer.
func (h lockHold) verdict(limit time.Duration) string {
	switch {
	case max(h.used.Running, h.held-3*h.used.Waiting) > limit:
		return rehearsal.Fail
	case h.held-h.used.Waiting > limit:
		return rehearsal.Unknown
	}
	return rehearsal.Pass
}

// blockedBy describes the calls that a lock blocks, or returns "" if no known statement conflicts with it.
func (t *release) blockedBy(h lockHold) string {
	for _, p := range t.before {
		for _, l := range p.Locks {
			switch mode := risk.ParseLock(l.Mode); {
			case l.OID != h.oid:
			case h.mode.BlocksReads():
				return "reads and writes"
			case h.mode.BlocksWrites() && mode >= risk.RowExclusive, h.mode == risk.Exclusive && mode == risk.RowShare:
				return "writes"
			case h.mode == risk.RowExclusive && mode == risk.RowExclusive && l.Index == "" &&
				float64(h.rows) > lockedShare*max(0, l.Rows) && changesRows(p.Text):
				return fmt.Sprintf("changes of %d rows", h.rows)
			}
		}
	}
	return ""
}

// Code reports no row counts. If it commits, it is assumed to work in batches.
var (
	runsCode    = regexp.MustCompile(`(?i)^\s*(DO|CALL|SELECT|WITH)\b`)
	codeCommits = regexp.MustCompile(`(?i)\bCOMMIT\s*;`)
)

// mayHideRowLocks reports whether a step has written through code to a table whose rows the load changes.
func (t *release) mayHideRowLocks(h lockHold) bool {
	if text := t.report.Steps[h.step].Text; h.rows > 0 || !runsCode.MatchString(text) || codeCommits.MatchString(text) {
		return false
	}
	h.rows = math.MaxInt64
	return t.blockedBy(h) != ""
}

// needsLockTimeout reports whether a long transaction on the primary would make calls queue behind the migration.
func (t *release) needsLockTimeout() bool {
	blocks := func(h lockHold) bool { return h.mode.BlocksWrites() && t.blockedBy(h) != "" }
	setsTimeout := func(s rehearsal.Step) bool { return strings.Contains(strings.ToLower(s.Text), "lock_timeout") }
	return slices.ContainsFunc(t.holds, blocks) && !slices.ContainsFunc(t.report.Steps, setsTimeout)
}

// changesRows reports whether a statement may lock existing rows.
func changesRows(text string) bool {
	s, _ := statement.Parse(text)
	return s.Command != "INSERT" || s.Upsert
}

func (t *release) recordBlock(step int, verdict, problem string) {
	s := &t.report.Steps[step]
	if s.Verdict == rehearsal.Fail || s.Verdict == verdict {
		return
	}
	if s.Blocked > 0 {
		problem = fmt.Sprintf("blocked calls (%d), the longest for %s: it %s", s.Blocked,
			units.Milliseconds(s.LongestBlock), problem)
	}
	if verdict == rehearsal.Unknown {
		problem += ", but the host was saturated"
	}
	s.Verdict, t.blocks[step] = verdict, problem
}

// adviseOnBlock returns a safer way to write a step that blocks calls.
func (t *release) adviseOnBlock(ctx context.Context, step int) (advice, sql string) {
	s, lock := t.report.Steps[step], t.strongest[step]
	switch {
	case s.Waited > s.Held:
		return "Set lock_timeout, and retry the migration if it expires.", ""
	case lock != nil && risk.ParseLock(lock.mode) == risk.RowExclusive:
		return "Change the rows in small batches, and commit after each batch.", ""
	case s.Held > 2*s.Duration && s.Duration < rehearsal.Milliseconds(t.options.maxBlock):
		return "The lock is held until the transaction ends. Commit after this statement, and do the remaining work, " +
			"such as a backfill, in separate short transactions.", ""
	}

	safer, err := t.saferStatements(ctx, s.Text)
	if err != nil || len(safer) == 0 { // for example, the table was created by an earlier step
		return "Run this statement in a maintenance window, or fill a new column or table in batches and switch to it.", ""
	}
	return "Use these statements instead, outside a transaction block:", strings.Join(safer, "\n")
}

// saferStatements returns what EXPLAIN RISK suggests for a statement on the unchanged instance.
func (t *release) saferStatements(ctx context.Context, text string) ([]string, error) {
	script, err := risk.Parse(text)
	if err != nil {
		return nil, err
	}
	instance, err := t.runner.Instances.Use(ctx, t.Instance)
	if err != nil {
		return nil, err
	}
	defer instance.Release()
	conn, err := instance.ConnectAs(ctx, t.Role, instance.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	_, _ = conn.Exec(ctx, "SET jit = off") // compiling the catalog query would take seconds
	c, err := readCatalog(ctx, script, conn)
	if err != nil {
		return nil, err
	}
	steps, err := script.Classify(c)
	if err != nil || len(steps) != 1 {
		return nil, err
	}
	return steps[0].Safer, nil
}
