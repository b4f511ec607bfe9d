package queries

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/advise"
	"foreshadow/sql/statement"
)

// maxBuilds is the number of indexes that are tried for one statement.
const maxBuilds = 4

// builtIndex is an index on the copy. Its size is 0 if it could not be built.
type builtIndex struct {
	advise.Proposal
	bytes int64
}

// advise completes the findings on excessive statements. All statements have been judged before the first index is built.
func (r *run) advise(ctx context.Context) error {
	var excessive []*Finding
	for i, f := range r.result.Findings {
		if f.excessive != nil {
			excessive = append(excessive, &r.result.Findings[i])
		}
	}
	if len(excessive) == 0 {
		return nil
	}

	// A tester may own the function of an event trigger, which must not run as a superuser.
	if _, err := r.owner.Exec(ctx, "SET session_replication_role = replica"); err != nil {
		return err
	}
	today := r.RowsToday(ctx)
	for i, f := range excessive {
		f.noteGrowth(today)
		f.Action = "Correct the other statements first; indexes are tried for " + rehearsal.Count(maxAdvised, "statement") + "."
		if i >= maxAdvised {
			continue
		}
		r.Step("indexes", int64(i), int64(min(len(excessive), maxAdvised)), "statements")
		if err := r.findIndexes(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// noteGrowth assumes that the work is proportional to the rows of the costliest table.
func (f *Finding) noteGrowth(today map[string]float64) {
	c := f.excessive[0].worst(f.limit)
	t := c.largeTables()[0]
	var rows float64
	for _, part := range t.Parts {
		rows += today[part]
	}

	isAcceptable := rows < largeTableRows || float64(c.work())*rows <= float64(f.limit*t.Rows)
	f.Notes.AddIf(rows > 0 && isAcceptable && !c.timedOut, "it is probably acceptable today, when %s has %.0f rows, "+
		"but not with the %d rows at the horizon", t.Name, rows, t.Rows)
}

// findIndexes builds indexes until the statement is no longer excessive, and reports those that the planner then uses.
// An index that does not help alone remains, because a join or an OR can need several.
func (r *run) findIndexes(ctx context.Context, f *Finding) (err error) {
	costs := f.excessive[0]
	before := costs.worst(f.limit)

	tried := map[string]bool{}
	for builds := 0; costs.worst(f.limit).isExcessive(f.limit) && builds < maxBuilds; {
		proposals := r.propose(f, costs.worst(f.limit))
		next := slices.IndexFunc(proposals, func(p advise.Proposal) bool { return !tried[p.Prefix] })
		if next < 0 {
			break
		}
		proposal := proposals[next]
		tried[proposal.Prefix] = true
		if err := r.build(ctx, proposal); err != nil {
			return err
		}
		if r.built[proposal.Prefix].bytes == 0 {
			continue
		}

		builds++
		if costs, err = r.measureVariant(ctx, f.excessive[0].calls(), f.limit); err != nil {
			return err
		}
	}

	// No index can make it cheap to count a common state, but the application may ask for a rare one.
	for _, other := range f.excessive[1:] {
		if len(tried) == 0 || !costs.worst(f.limit).isExcessive(f.limit) {
			break
		}
		otherCosts, err := r.measureVariant(ctx, other.calls(), f.limit)
		if err != nil {
			return err
		}
		if otherCosts.isCheap(f.limit) {
			costs = otherCosts
			f.Notes = append(f.Notes, "the index helps only for some states or patterns")
		}
	}

	r.reportIndexes(f, before, costs, tried)
	return nil
}

// reportIndexes takes the worst call without the indexes, the calls with them, and the prefixes of their names.
func (r *run) reportIndexes(f *Finding, before *cost, costs keyCosts, tried map[string]bool) {
	after := costs.worst(f.limit)
	for _, prefix := range slices.Sorted(maps.Keys(r.built)) {
		isUsed := costs.ordinary.uses(prefix) || costs.busiest.uses(prefix) || before.isDeduced && tried[prefix]
		if isUsed && (!after.isExcessive(f.limit) || worseBy*after.work() <= before.work()) {
			f.Indexes = append(f.Indexes, r.built[prefix].DDL...)
			f.IndexBytes += r.built[prefix].bytes
		}
	}

	f.Action = "Rewrite the statement so that it reads fewer rows, unless only a test sends it."
	hasPattern := before.hasNode(func(n statement.Plan) bool {
		conditions, _ := n.Terms()
		return slices.ContainsFunc(conditions, func(t statement.Term) bool { return t.Place == statement.Pattern })
	})
	f.Notes.AddIf(hasPattern && f.Indexes == nil && !r.hasTrigrams, "a trigram index may help, but needs the extension pg_trgm")
	switch {
	case len(tried) == 0:
		f.Notes = append(f.Notes, "no index was found that could help")
	case f.Indexes == nil:
		f.Notes = append(f.Notes, fmt.Sprintf("no index helps (%d tried)", len(tried)))
	case after.isExcessive(f.limit):
		f.Indexed = after.report()
		f.Notes = append(f.Notes, "the index helps, but not enough")
	default:
		f.Indexed = after.report()
		f.Action = "Add the index in the report."
	}
}

func (c *cost) uses(prefix string) bool {
	return c != nil && slices.ContainsFunc(c.indexes, func(name string) bool { return strings.HasPrefix(name, prefix) })
}

// propose returns the indexes for the costliest table of a call, and then for its other large tables.
func (r *run) propose(f *Finding, c *cost) (proposals []advise.Proposal) {
	for _, t := range c.largeTables() {
		for _, key := range c.unindexedKeysOf(t) {
			proposals = append(proposals, r.proposer.ForColumns(t.OID, key.Columns)...)
		}
		for _, scan := range r.proposer.ConditionsOn(c.plan, t.OID, f.terms) {
			proposals = append(proposals, r.proposer.ForScan(scan)...)
		}
	}
	return proposals
}

// build creates an index, unless an earlier statement needed it too. The server may refuse it, as for keys that are too
// long or have no operator class, and for expressions that are not immutable or fail for some row.
func (r *run) build(ctx context.Context, p advise.Proposal) error {
	if _, exists := r.built[p.Prefix]; exists {
		return nil
	}

	index := builtIndex{Proposal: p}
	_, err := r.owner.Exec(ctx, p.Build)
	refused, ok := errors.AsType[*pgconn.PgError](err)
	if ok && slices.Contains([]string{"0A", "22", "42", "54"}, refused.Code[:2]) {
		r.built[p.Prefix] = index
		return nil
	}
	if err != nil {
		return err
	}

	err = r.owner.QueryRow(ctx, "SELECT sum(pg_relation_size(n)) FROM unnest($1::text[]) n", p.Names).Scan(&index.bytes)
	r.built[p.Prefix] = index
	for _, t := range r.tables {
		t.unindexedKeys = slices.DeleteFunc(t.unindexedKeys, func(k catalog.ForeignKey) bool {
			own := r.proposer.ForColumns(t.OID, k.Columns)
			return len(own) > 0 && own[0].Prefix == p.Prefix
		})
	}
	return err
}
