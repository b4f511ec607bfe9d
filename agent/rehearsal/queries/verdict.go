package queries

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/dismiss"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

const (
	actionMigrate  = "Add its migration to the test, or correct the statement."
	actionAddValue = "Give it in the file with constants instead of the parameters that are not compared with a column."

	notNullViolation = "23502"
)

// A finding is dismissed by its kind, so that an accepted scan still fails once its column is missing, and is still
// tested as load once production runs it.
func workID(text string) string  { return dismiss.ID("work of " + text) }
func errorID(text string) string { return dismiss.ID("error of " + text) }
func tableID(name string) string { return dismiss.ID("table " + name) }

func (r *run) usesTestTable(e workload.Example) bool {
	return slices.ContainsFunc(e.Tables, func(t workload.NamedTable) bool {
		return t.OID == 0 && (slices.Contains(r.File.testTables, t.Name) || slices.Contains(r.Dismissed, tableID(t.Name)))
	})
}

// judge calls a statement, and decides on it.
func (r *run) judge(ctx context.Context, q newQuery, e, predecessor workload.Example) (f Finding, err error) {
	parsed, _ := statement.Parse(q.SQL) // the example has the error
	f = Finding{Names: difference.NamesIn(q.SQL), fingerprint: q.fingerprint, limit: workLimit(q.Statement)}
	f.Text = cmp.Or(parsed.Text, lexer.Outline(q.SQL))
	f.Line = q.Line
	f.terms = statement.NewTermReader(q.SQL)
	f.Verdict = rehearsal.Pass
	f.Dismissal = errorID(f.Text)

	if e.Skipped != nil {
		r.judgeRejection(ctx, &f, q, e)
	} else if denied := r.deniedTable(e); denied != "" {
		f.object(rehearsal.Fail, "is rejected, because no role of the application has a privilege on "+denied,
			"Add a GRANT to the migration.")
		f.Dismissal = dismiss.ID("privileges on " + denied)
	} else if err := r.judgeCalls(ctx, &f, q, parsed, e, predecessor); err != nil {
		return f, err
	}

	if slices.Contains(r.Dismissed, f.Dismissal) && f.Verdict != rehearsal.Pass {
		f.Notes = rehearsal.Notes{"it is dismissed, although it " + f.Cause}
		f.object(rehearsal.Pass, "", "")
		f.excessive = nil
	}
	if f.Verdict == rehearsal.Pass {
		f.Dismissal = ""
	}
	if parent, err := statement.Parse(q.repeatedFor); err == nil && len(parsed.Relations) > 0 {
		f.Notes = append(f.Notes, "it is repeated for each row of "+rehearsal.OneLine(parent.Text)+"; consider one query for all")
	}
	return f, nil
}

func (f *Finding) object(verdict, cause, action string) {
	f.Verdict = verdict
	f.Cause = cause
	f.Action = action
}

func (r *run) deniedTable(e workload.Example) string {
	for _, named := range e.Tables {
		if t := r.tables[named.OID]; t != nil && !t.IsGranted {
			return t.Name
		}
	}
	return ""
}

// judgeRejection decides on a statement that cannot be called.
func (r *run) judgeRejection(ctx context.Context, f *Finding, q newQuery, e workload.Example) {
	rejected := e.Skipped.Rejected
	if e.Skipped.Text == "" { // the server may know a newer syntax than the agent
		_, err := r.session.PgConn().Prepare(ctx, "", q.SQL, nil)
		rejected, _ = errors.AsType[*pgconn.PgError](err)
	}
	if rejected == nil {
		f.object(rehearsal.Unknown, "was not run: "+e.Skipped.Reason, "Check the statement by hand.")
		if e.Skipped.Utility {
			f.Verdict = rehearsal.Fail
		}
		return
	}

	f.object(rehearsal.Fail, "is rejected: "+restore.Refusal(rejected), actionMigrate)
	missing := slices.IndexFunc(e.Tables, func(t workload.NamedTable) bool { return t.OID == 0 })
	switch {
	case rejected.Code == sqlerr.UndefinedTable && missing >= 0:
		f.Dismissal = tableID(e.Tables[missing].Name)
	case rejected.Code == sqlerr.SyntaxError:
		f.Action = "Correct the statement."
	case rejected.Code == sqlerr.InsufficientPrivilege:
		f.object(rehearsal.Unknown, "was not run: "+restore.Refusal(rejected), "Test with a login that has this privilege.")
	case workload.IsTypeError(rejected.Code) && rejected.Code != sqlerr.UndefinedFunction && strings.Contains(q.SQL, "$"):
		f.object(rehearsal.Unknown, "was not run: "+restore.Refusal(rejected), "Give its parameters casts in the file.")
	}
}

// judgeCalls fails a statement if a variant is excessive and none is cheap. Otherwise the verdict would rest on a guess.
func (r *run) judgeCalls(ctx context.Context, f *Finding, q newQuery, parsed statement.Statement,
	e, predecessor workload.Example) error {
	variants, err := r.measureExample(ctx, e, f.limit)
	if err != nil {
		return err
	}
	excessive := slices.IndexFunc(variants, func(k keyCosts) bool { return k.worst(f.limit).isExcessive(f.limit) })
	isCheap := func(k keyCosts) bool { return k.isCheap(f.limit) }
	costs := variants[max(excessive, 0)]
	worst := costs.worst(f.limit)
	f.recordCalls(costs)

	switch {
	case excessive < 0 && !costs.ordinary.isComplete():
		r.judgeFailedCall(f, q, parsed, costs.ordinary, e)
	case excessive < 0 && costs.busiest != nil && costs.busiest.timedOut:
		r.judgeFailedCall(f, q, parsed, costs.busiest, e)
	case excessive < 0:
		r.judgeCheapCall(f, worst, e)
		isPaged := worst.work() > 0 && worst.rows > 1 && slices.ContainsFunc(parsed.Parameters, isOffset)
		if isPaged && f.Unchecked == "" {
			f.Unchecked = "whose OFFSET may be large"
		}
	case slices.ContainsFunc(variants, isCheap):
		f.Notes = append(f.Notes, "for some states or patterns, it "+r.describeCause(f, worst))
		f.Unchecked = "whose work depends on a state or pattern that the file does not give"
	default:
		old, err := r.measureExample(ctx, predecessor, f.limit)
		if err != nil {
			return err
		}
		isNoWorse := slices.ContainsFunc(old, func(k keyCosts) bool { return worst.work() <= worseBy*k.worst(f.limit).work() })
		lostColumn := predecessor.Skipped != nil && predecessor.Skipped.Rejected != nil &&
			predecessor.Skipped.Rejected.Code == sqlerr.UndefinedColumn
		if isNoWorse || lostColumn { // the predecessor had the same search
			f.Notes = append(f.Notes, "it "+r.describeCause(f, worst)+", but is no worse than the statement that it replaces")
			return nil
		}
		f.object(rehearsal.Fail, r.describeCause(f, worst), "")
		f.Notes.AddIf(len(old) > 0, "it does more than twice the work of the statement that it replaces")
		f.Notes.AddIf(worst.timedOut, "a call was canceled after %s", workload.ProbeTimeout)
		f.Notes.AddIf(worst.isDeduced, "the sampled rows are still referenced, so the scan is counted from the table's size")
		f.Dismissal = workID(f.Text)
		f.excessive = variants[excessive:]
	}
	return nil
}

func isOffset(p statement.Parameter) bool { return p.Place == statement.Offset }

func (r *run) measureExample(ctx context.Context, e workload.Example, limit int64) (variants []keyCosts, err error) {
	for _, v := range e.Variants {
		costs, err := r.measureVariant(ctx, v, limit)
		if err != nil {
			return nil, err
		}
		variants = append(variants, costs)
	}
	return variants, nil
}

func (f *Finding) recordCalls(costs keyCosts) {
	f.Ordinary = costs.ordinary.report()
	f.Busiest = costs.busiest.report()

	c := costs.ordinary
	ms := rehearsal.Milliseconds(c.elapsed)
	f.Calls = rehearsal.Statement{Calls: 1, Rows: c.rows, P50: ms, P95: ms, P99: ms, Plan: workload.PlanText(c.plan)}
	if !c.isComplete() {
		f.Calls.Errors = 1
	}
	for _, n := range c.plan.Nodes() { // also the tables behind views
		f.Names[n.Relation] = true
	}
	delete(f.Names, "")
}

// judgeFailedCall decides on a statement whose calls have not completed. The values are guesses, so most errors
// prove nothing.
func (r *run) judgeFailedCall(f *Finding, q newQuery, parsed statement.Statement, c *cost, e workload.Example) {
	if c.timedOut {
		if c.work() <= f.limit {
			f.object(rehearsal.Unknown, fmt.Sprintf("did not complete in %s", workload.ProbeTimeout),
				"Check the statement by hand, or run the test again when the host is less busy.")
		}
		f.Notes.AddIf(c.work() > f.limit, "it returns or changes about %d rows, and was canceled after %s", c.rows,
			workload.ProbeTimeout)
		return
	}

	refusal := restore.Refusal(c.err)
	mayOmitColumn := c.err.Code == notNullViolation && !slices.ContainsFunc(parsed.References, func(ref statement.Reference) bool {
		return ref.Assigned && (ref.Column == c.err.ColumnName || ref.Column == "")
	})
	scansLargeTable := c.hasNode(func(n statement.Plan) bool {
		return n.Type == "Seq Scan" && r.isLarge(n.Schema+"."+n.Relation)
	})
	namesLargeTable := slices.ContainsFunc(e.Tables, func(t workload.NamedTable) bool {
		return r.tables[t.OID] != nil && r.tables[t.OID].isLarge()
	})
	isBrokenCode := strings.HasPrefix(c.err.Code, "42") && c.err.Where != "" // of a trigger or a function
	isInsertOfValues := parsed.Command == "INSERT" && len(parsed.Relations) == 1

	switch {
	case c.err.Code == sqlerr.InsufficientPrivilege:
		f.object(rehearsal.Unknown, "was not run: "+refusal, "Test with a login that has this privilege.")
	case q.Line == 0, isBrokenCode, mayOmitColumn:
		f.object(rehearsal.Fail, "fails: "+refusal, actionMigrate)
	case scansLargeTable, c.plan.Type == "" && namesLargeTable && !isInsertOfValues:
		f.object(rehearsal.Unknown, "fails with the values that were chosen: "+refusal, actionAddValue)
	default:
		f.Unchecked = "whose calls fail with the values that were chosen"
	}
}

func (r *run) isLarge(label string) bool {
	for _, t := range r.tables {
		if slices.Contains(t.Parts, label) {
			return t.isLarge()
		}
	}
	return false
}

// judgeCheapCall prevents a pass that may be due to the rows that the instance lacks, or that the tester cannot see.
func (r *run) judgeCheapCall(f *Finding, c *cost, e workload.Example) {
	var lacking difference.Record
	for _, t := range slices.SortedFunc(maps.Values(r.tables), func(a, b *table) int { return cmp.Compare(a.OID, b.OID) }) {
		if _, isRead := c.reads[t]; isRead || f.Names[t.Name] {
			lacking = append(lacking, t.lacking...)
		}
	}
	withoutRows := lacking.Filter(func(d difference.Difference) bool {
		return d.LacksAllRows() || d.Rows == 0 && d.FullRows >= largeTableRows
	})
	if !c.mayBeExcessive(f.limit) {
		lacking = withoutRows
	}
	searches := c.plan.Operation != "Insert" || len(e.Tables) > 1
	if len(lacking) > 0 && searches {
		f.object(rehearsal.Unknown, "may read too much on complete tables: "+lacking.String(), lacking[0].Remedy())
		f.Dismissal = workID(f.Text)
		return
	}

	for _, named := range e.Tables {
		switch t := r.tables[named.OID]; {
		case !named.IsEmpty || !searches || t == nil:
		case t.isLarge():
			f.object(rehearsal.Unknown, "was not judged, because the test's role sees no rows of "+t.Name,
				"Test with a login to which no row-level security applies.")
		default:
			f.Unchecked = "on tables without rows"
		}
	}
	if e.Guessed && f.Unchecked == "" && c.rows == 0 && c.work() > 0 {
		f.Unchecked = "that find no rows with guessed values"
	}
	f.Notes.AddIf(c.rows >= largeTableRows, "it returns or changes %d rows", c.rows)
}
