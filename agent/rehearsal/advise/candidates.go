package advise

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/statement"
)

const (
	maxKeys         = 4
	maxKeyWidth     = 200  // mean bytes; some values of a wider column may not fit in a B-tree
	maxHypothetical = 2000 // indexes in one transaction, each of which holds a lock
)

// table is an ordinary table, which is its own only leaf, or the root of a partition tree.
type table struct {
	*catalog.Table
	stats   *planonly.Table // of the largest leaf
	leaves  []*catalog.Table
	writes  []Write
	counted bool  // whether writes has been read
	unknown error // why it could not be read
}

type term struct {
	statement.Term
	table *table
}

// index is a candidate.
type index struct {
	table         *table
	keys, columns []string // the keys as SQL, and their columns
	where         statement.Term
	isInverted    bool // GIN instead of a B-tree
	id            int
	queries       []*query           // those that mention the first key or the predicate
	costs         map[*query]float64 // their costs with this index and the chosen ones
	bytes         int64
	effects       []effect
	gain          float64 // share of the load's cost or buffers that the index saves
	from          time.Time
	rejected      string // why the index is not advised
}

func partitionTrees(all []catalog.Table, stats planonly.Statistics) map[[2]string]*table {
	roots, out := map[uint32]*table{}, map[[2]string]*table{}
	for i, t := range all {
		if t.Root == t.OID {
			roots[t.OID] = &table{Table: &all[i]}
		}
	}
	for i, t := range all {
		if root := roots[t.Root]; root != nil && t.Kind == "r" {
			out[[2]string{t.Schema, t.Name}], root.leaves = root, append(root.leaves, &all[i])
		}
	}
	for i, s := range stats.Tables {
		if t := out[[2]string{s.Schema, s.Name}]; t != nil && (t.stats == nil || s.Size.Rows > t.stats.Size.Rows) {
			t.stats = &stats.Tables[i]
		}
	}
	return out
}

// propose derives the candidates from the plans, so it also sees through views. The costliest statements come first.
func (r *run) propose(ctx context.Context, t *planonly.Trial, load workload.Options) error {
	var planned []planonly.Change
	var total float64
	proposals := map[*query][]*index{}
	for i, q := range r.queries {
		r.step("plans", int64(i), int64(len(r.queries)), "statements")
		c := planonly.Change{Share: load.Statements[i].Time, Utility: q.Kind > statement.Write}
		if q.cost = cost(ctx, t, q); q.cost < 0 {
			c.Skipped, q.calls, q.cost = "it has no plan", nil, 0
		}
		planned, total = append(planned, c), total+c.Share
		for k, sql := range append([]string{q.SQL}, q.calls[:min(1, len(q.calls))]...) {
			if plan, err := t.Explain(ctx, sql); err == nil && q.calls != nil {
				proposals[q] = append(proposals[q], r.combine(q, plan, k == 0)...)
			}
		}
	}

	if !slices.ContainsFunc(r.queries, func(q *query) bool { return q.calls != nil }) {
		return sqlerr.New(sqlerr.ObjectNotInState, "no statement of the load can be planned").
			WithHint("Check the statements with EXPLAIN in the instance.")
	}
	if r.Empty {
		for i := range planned {
			planned[i].Share /= max(total, 1e-9)
		}
		r.notes = append(r.notes, planonly.Coverage(planned))
	}

	seen, created := map[string]bool{}, 0
	for _, q := range slices.SortedStableFunc(slices.Values(r.queries), func(a, b *query) int {
		return cmp.Compare(b.rate*b.cost, a.rate*a.cost)
	}) {
		for _, x := range proposals[q] {
			if name := x.on(x.table.Table); !seen[name] && q.cost >= minCost && !x.covered() {
				if created += len(x.table.leaves); created > maxHypothetical {
					r.notes = append(r.notes, "there were too many candidates, so those of the cheaper statements were not tried")
					return nil
				}
				x.id, seen[name] = len(r.candidates), true
				x.queries = slices.DeleteFunc(slices.Clone(r.queries), func(q *query) bool { return !x.mentioned(q) })
				r.candidates = append(r.candidates, x)
			}
		}
	}
	return nil
}

// combine returns the candidates for one plan: single keys, and equalities followed by another key or by the sort keys.
// Only a generic plan gives partial indexes, because in another plan a guessed value can turn done = $1 into NOT done.
func (r *run) combine(q *query, plan statement.Plan, generic bool) (out []*index) {
	aliases := map[string]*table{}
	var conditions []statement.Term
	var orders [][]statement.Term
	sorts := slices.ContainsFunc(plan.Nodes(), func(n statement.Plan) bool { return n.SortKey != nil })
	for _, n := range plan.Nodes() {
		if t := r.tables[[2]string{n.Schema, n.Relation}]; t != nil {
			aliases[n.Alias] = t
			if t.Kind == "p" { // the scans of the partitions of o are called o_1, o_2
				aliases[n.Alias[:max(0, strings.LastIndex(n.Alias, "_"))]] = t
			}
			if !slices.Contains(q.tables, t) {
				q.tables = append(q.tables, t)
			}
			if n.Filter != "" && plan.Type == "Limit" && !sorts { // the plan shows no sort keys if an index gives the order
				n.SortKey = t.keysOf(n.Index, n.Alias)
			}
		}
		c, order := n.Terms()
		conditions, orders = append(conditions, c...), append(orders, order)
	}

	for _, t := range q.tables {
		foreign := func(c statement.Term) bool {
			s := t.stats.Column(c.Column)
			isUsable := c.Place <= statement.Range && (s == nil || s.Width <= maxKeyWidth)
			return aliases[c.Alias] != t || t.Column(c.Column).Name == "" || !isUsable
		}

		var equal []statement.Term
		var tails [][]statement.Term
		wheres := []statement.Term{{}}
		for _, c := range slices.DeleteFunc(slices.Clone(conditions), foreign) {
			c.Alias = ""
			if generic && c.Predicate != "" && t.share(c) < 0.5 && !slices.Contains(wheres, c) {
				wheres = append(wheres, c)
			}
			c.Predicate = ""
			if c.Place == statement.Equal && !slices.Contains(equal, c) {
				equal = append(equal, c)
			}
			tails = append(tails, []statement.Term{c})
		}
		for _, order := range orders {
			tails = append(tails, order[:slices.IndexFunc(append(order, statement.Term{}), foreign)])
		}

		heads := append(slices.Collect(slices.Chunk(equal, 1)), nil, equal)
		for _, tail := range tails {
			for _, c := range tail {
				q.terms = append(q.terms, term{c, t})
			}
			for _, head := range heads {
				for _, where := range wheres {
					if x := newIndex(t, head, tail, where); len(x.keys) > 0 && len(x.keys) <= maxKeys {
						out = append(out, x)
					}
				}
			}
		}
	}
	return out
}

// keysOf returns the keys of an existing index as sort keys of a plan.
func (t *table) keysOf(index, alias string) (keys []string) {
	for _, leaf := range t.leaves {
		if i := slices.IndexFunc(leaf.Indexes, func(e catalog.Index) bool { return e.Name == index }); i >= 0 {
			for _, column := range leaf.Indexes[i].KeyColumns {
				keys = append(keys, quote.Qualified(alias, column))
			}
		}
	}
	return keys
}

func newIndex(t *table, head, tail []statement.Term, where statement.Term) *index {
	x := &index{table: t, where: where}
	// A backward scan serves sort keys that are all descending.
	backward := !slices.ContainsFunc(tail, func(c statement.Term) bool { return c.Order != " DESC" })
	for _, c := range slices.Concat(head, tail) {
		if backward {
			c.Order = ""
		}
		if !slices.Contains(x.columns, c.Column) {
			x.keys, x.columns = append(x.keys, c.Key+c.Order), append(x.columns, c.Column)
		}
	}
	return x
}

// share estimates the fraction of the rows that satisfy a term's predicate.
func (t *table) share(where statement.Term) float64 {
	c := t.stats.Column(where.Column)
	value := "t"
	switch {
	case where.Predicate == "" || c == nil:
		return 1
	case strings.HasSuffix(where.Predicate, " IS NULL"):
		return c.NullFraction
	case strings.HasSuffix(where.Predicate, " IS NOT NULL"):
		return 1 - c.NullFraction
	case strings.HasPrefix(where.Predicate, "NOT "), strings.HasSuffix(where.Predicate, " IS FALSE"),
		strings.HasSuffix(where.Predicate, " IS NOT TRUE"):
		value = "f"
	}
	if i := slices.Index(c.Common, value); i >= 0 {
		return c.CommonFreqs[i]
	}
	return 0
}

func (x *index) mentioned(q *query) bool {
	return slices.ContainsFunc(q.terms, func(c term) bool {
		return c.table == x.table && (c.Column == x.columns[0] || c.Column == x.where.Column)
	})
}

// covered reports whether every leaf has an index that begins with the candidate's keys.
func (x *index) covered() bool {
	return !slices.ContainsFunc(x.table.leaves, func(leaf *catalog.Table) bool {
		return !slices.ContainsFunc(leaf.Indexes, x.prefixOf)
	})
}

// within reports whether another candidate begins with the same keys and has the same predicate.
func (x *index) within(y *index) bool {
	return x.table == y.table && x.where == y.where && slices.Equal(y.keys[:min(len(y.keys), len(x.keys))], x.keys)
}

func (x *index) prefixOf(e catalog.Index) bool {
	return e.Valid && e.Method == "btree" && !x.isInverted && e.Predicate+x.where.Predicate == "" &&
		slices.Equal(e.Terms[:min(len(e.Terms), len(x.keys))], x.keys)
}

// on returns the part of CREATE INDEX that follows the index's name.
func (x *index) on(t *catalog.Table) string {
	sql := "ON " + quote.Join([]string{t.Schema, t.Name}, ".", pgquery.Ident)
	if x.isInverted {
		sql += " USING gin"
	}
	sql += " (" + strings.Join(x.keys, ", ") + ")"
	if x.where.Predicate != "" {
		sql += " WHERE " + x.where.Predicate
	}
	return sql
}

// name returns the name of the index on a leaf during the search and the measurement.
func (x *index) name(leaf *catalog.Table) string { return fmt.Sprint(x.prefix(), leaf.OID) }

func (x *index) prefix() string { return fmt.Sprintf("foreshadow_advice_%d_", x.id) }

// create returns the statements that create the index on each leaf, and the qualified names of these indexes.
func (x *index) create() (sql string, names []string) {
	for _, leaf := range x.table.leaves {
		sql += fmt.Sprintf("CREATE INDEX IF NOT EXISTS %s %s;", x.name(leaf), x.on(leaf))
		names = append(names, quote.Qualified(leaf.Schema, x.name(leaf)))
	}
	return sql, names
}

// uses reports whether the index depends on a column.
func (x *index) uses(column string) bool {
	return slices.Contains(x.columns, column) || column == x.where.Column
}
