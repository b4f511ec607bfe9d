package advise

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/statement"
)

// Proposer derives indexes from the plan of a single statement, for a caller that builds and measures them. It uses no
// hypothetical indexes, because those require planning the statement in a superuser's session.
type Proposer struct {
	tables        map[[2]string]*table
	trigramSchema string
	ids           map[string]int // by definition
}

// Proposal is an index to try.
type Proposal struct {
	Build  string   // creates it on the copy
	Names  []string // of the created indexes, one for each partition
	Prefix string   // of their unqualified names
	DDL    []string // creates it on the primary
}

// NewProposer returns a Proposer for some tables. trigramSchema is the schema of pg_trgm, or empty.
func NewProposer(tables []catalog.Table, trigramSchema string) *Proposer {
	return &Proposer{partitionTrees(tables, planonly.Statistics{}), trigramSchema, map[string]int{}}
}

// Conditions holds what a plan asks of one scan of a table.
type Conditions struct {
	Scan     statement.Plan
	Filters  []statement.Term // evaluated by the scan
	Joins    []statement.Term // evaluated above it
	SortKeys []statement.Term
}

// ConditionsOn returns the conditions of each scan of a table or its partitions. The plan must be VERBOSE.
func (p *Proposer) ConditionsOn(plan statement.Plan, oid uint32, reader statement.TermReader) (scans []Conditions) {
	for _, n := range plan.Nodes() {
		t := p.tables[[2]string{n.Schema, n.Relation}]
		if t == nil || t.OID != oid || n.Type == "ModifyTable" {
			continue
		}
		isForeign := func(c statement.Term) bool {
			isPartition := t.Kind == "p" && strings.HasPrefix(n.Alias, c.Alias+"_")
			return c.Alias != n.Alias && !isPartition || t.Column(c.Column).Name == ""
		}
		leadingKeys := func(order []statement.Term) []statement.Term {
			return order[:slices.IndexFunc(append(order, statement.Term{}), isForeign)]
		}

		scan := Conditions{Scan: n}
		own, _ := reader.Terms(n)
		scan.Filters = slices.DeleteFunc(own, isForeign)
		for _, other := range plan.Nodes() {
			terms, order := reader.Terms(other)
			if len(order) == 0 {
				_, order = reader.Terms(statement.Plan{SortKey: extremeKey(other, n.Alias)})
			}
			if other.Join != "" {
				scan.Joins = append(scan.Joins, slices.DeleteFunc(terms, isForeign)...)
			}
			if len(scan.SortKeys) == 0 {
				scan.SortKeys = leadingKeys(order)
			}
		}
		if len(scan.SortKeys) == 0 && plan.Type == "Limit" && n.IndexCond == "" { // the index only gives the order
			_, order := statement.Plan{SortKey: t.keysOf(n.Index, n.Alias)}.Terms()
			scan.SortKeys = leadingKeys(order)
		}
		scans = append(scans, scan)
	}
	return scans
}

var extreme = regexp.MustCompile(`^(?:min|max)\((\w+\.)?(\w+)\)$`)

// extremeKey returns the column whose minimum or maximum a node computes, because an index in its order finds that at
// once. The column has no alias if the statement has only one relation.
func extremeKey(n statement.Plan, alias string) []string {
	if n.Type != "Aggregate" || len(n.Output) == 0 {
		return nil
	}
	match := extreme.FindStringSubmatch(n.Output[0])
	if match == nil {
		return nil
	}
	return []string{cmp.Or(match[1], pgquery.Ident(alias)+".") + match[2]}
}

// ForScan returns the indexes that may replace a scan, the most promising first.
func (p *Proposer) ForScan(c Conditions) (proposals []Proposal) {
	t := p.tables[[2]string{c.Scan.Schema, c.Scan.Relation}]
	var equal, ranges []statement.Term
	var where statement.Term
	var searches []*index
	for _, term := range c.Filters {
		switch {
		case strings.Contains(term.Predicate, " IS "): // unlike NOT done, it cannot come from a guessed value
			where = term
		case term.Place == statement.Equal:
			equal = append(equal, term)
		case term.Place == statement.Range:
			ranges = append(ranges, term)
		default:
			searches = append(searches, p.forSearch(t, term)...)
		}
	}

	var all []*index
	if len(equal)+len(ranges) > 0 || where.Column != "" {
		all = append(all, newIndex(t, equal, c.SortKeys, where), newIndex(t, equal, ranges[:min(1, len(ranges))], where))
	}
	if len(equal)+len(ranges) == 0 && where.Column != "" {
		all = append(all, newIndex(t, nil, []statement.Term{where}, where))
	}
	all = append(all, searches...)
	for _, term := range c.Joins {
		all = append(all, newIndex(t, []statement.Term{term}, c.SortKeys, statement.Term{}))
	}
	for _, term := range slices.Concat(equal, ranges) { // for conditions that are combined with OR
		all = append(all, newIndex(t, []statement.Term{term}, nil, statement.Term{}))
	}
	all = append(all, newIndex(t, nil, c.SortKeys, statement.Term{}))

	for _, x := range all {
		if len(x.keys) > 0 && !x.covered() {
			proposals = append(proposals, p.propose(x))
		}
	}
	return proposals
}

// forSearch returns the indexes for a pattern, or for a part of a document or array.
func (p *Proposer) forSearch(t *table, term statement.Term) []*index {
	withClass := func(class string, isInverted bool) *index {
		return &index{table: t, keys: []string{term.Key + class}, columns: []string{term.Column}, isInverted: isInverted}
	}
	switch {
	case term.Place == statement.Part:
		return []*index{withClass("", true)}
	case p.trigramSchema == "":
		return []*index{withClass(" text_pattern_ops", false)}
	}
	return []*index{withClass(" text_pattern_ops", false), withClass(" "+pgquery.Ident(p.trigramSchema)+".gin_trgm_ops", true)}
}

// ForColumns returns the index on some columns of a table, or nothing if it has no partitions.
func (p *Proposer) ForColumns(oid uint32, columns []string) []Proposal {
	for _, t := range p.tables {
		if t.OID != oid {
			continue
		}
		x := &index{table: t, columns: columns}
		for _, column := range columns {
			x.keys = append(x.keys, pgquery.Ident(column))
		}
		return []Proposal{p.propose(x)}
	}
	return nil
}

// propose gives equal indexes the same names.
func (p *Proposer) propose(x *index) Proposal {
	definition := x.on(x.table.Table)
	if p.ids[definition] == 0 {
		p.ids[definition] = len(p.ids) + 1
	}
	x.id = p.ids[definition]

	build, names := x.create()
	return Proposal{Build: build, Names: names, Prefix: x.prefix(), DDL: x.ddl()}
}
