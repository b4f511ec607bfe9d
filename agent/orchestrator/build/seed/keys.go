package seed

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/types"
)

// planKeys plans how unique keys stay unique. Narrow keys come first, because they make wider keys unique too.
func (p inspector) planKeys(ctx context.Context, t *table) error {
	keys := slices.Clone(t.keys)
	slices.SortStableFunc(keys, func(x, y *key) int { return len(x.columns) - len(y.columns) })
	for _, k := range keys {
		if err := p.planKey(ctx, t, k); err != nil {
			return err
		}
		if (k.nulls || k.complex()) && !slices.Contains(t.repairKeys, k) {
			t.repairKeys = append(t.repairKeys, k)
		}
	}
	t.staged = len(t.repairKeys) > 0 || len(t.lineages) > 0
	return p.planLookups(ctx, t)
}

// planLookups generates new values for indexed text columns that are unique without a constraint, such as tokens and
// addresses. Otherwise a lookup would return a donor and all its copies.
func (p inspector) planLookups(ctx context.Context, t *table) error {
	for _, name := range t.lookups {
		c := t.column(name)
		if !textual(c) && c.base != types.UUID || !t.updatable(c) || t.paths[name] != (path{}) || t.lineages[name] != nil {
			continue
		}
		alone, err := p.distinct(ctx, t, c, 20)
		if alone {
			err = p.makeFresh(ctx, t, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// distinct reports whether a column has no duplicates and at least the given number of values.
func (p inspector) distinct(ctx context.Context, t *table, c *column, least int) (distinct bool, err error) {
	err = p.db.scan(ctx, &distinct, "SELECT count(DISTINCT %s) = count(%[1]s) AND count(%[1]s) >= %[2]d FROM %[3]s",
		c.ident(), least, p.opts.sample(t))
	return distinct, err
}

// simple matches index expressions that preserve uniqueness.
var simple = regexp.MustCompile(`^(?:lower|upper)\([^(]*\)$|^(?:lower|upper)\(\([^()]*\)::text\)$`)

// complex reports whether distinct column values may produce equal index entries.
func (k *key) complex() bool {
	return slices.ContainsFunc(k.terms, func(term string) bool {
		return strings.Contains(term, "(") && !simple.MatchString(term)
	})
}

func (p inspector) planKey(ctx context.Context, t *table, k *key) error {
	var refs []*foreignKey
	for _, name := range k.columns {
		if t.fresh[name] != nil || t.spans[name] != nil || t.paths[name].exact && t.fresh[t.pathKey.name] != nil {
			return nil
		}
		if f := t.reference(name); f != nil && !slices.Contains(refs, f) {
			refs = append(refs, f)
		}
	}

	// A key that includes the creation time is unique because new rows have new times.
	dated := t.time != nil && slices.Contains(k.columns, t.time.name) && t.reference(t.time.name) == nil &&
		(t.time.precise() || len(k.columns) > 1)
	own := slices.DeleteFunc(slices.Clone(k.columns), func(name string) bool {
		c := t.column(name)
		return t.reference(name) != nil || !freshable(c) || dated && c == t.time || len(refs) > 0 && preference(c) > 8
	})

	slices.SortStableFunc(own, func(x, y string) int { return preference(t.column(x)) - preference(t.column(y)) })
	var c *column
	var alone bool // the column is unique even without a constraint
	if len(own) > 0 {
		c = t.column(own[0])
	}
	if c != nil && (dated || len(refs) > 0 && numeric(c) && c.base != types.Date) {
		var err error
		if alone, err = p.distinct(ctx, t, c, 2); err != nil {
			return err
		}
	}

	switch {
	case alone:
		return p.makeFresh(ctx, t, c)
	case dated && t.time.precise():
		t.staggered = true
	case dated || c == nil:
		t.repairKeys = append(t.repairKeys, k)
	case ranged(c):
		t.planSpan(k, c)
	case len(refs) > 0 && textual(c):
		return p.planText(ctx, t, c, refs, k)
	case len(refs) > 0 && numeric(c):
		k.number, t.repairKeys = c, append(t.repairKeys, k)
	default:
		if err := p.makeFresh(ctx, t, c); err != nil {
			return err
		}
		t.fresh[c.name].blank = k.predicate != "" && textual(c) && !slices.ContainsFunc(t.keys, func(o *key) bool {
			return o != k && slices.Contains(o.columns, c.name)
		})
	}
	return nil
}

// precise reports whether a column stores microseconds.
func (c *column) precise() bool {
	return c.is(types.Timestamp, types.TimestampTZ) && (c.typmod < 0 || c.typmod >= 6)
}

// renews reports whether pointing f at a new parent changes key k. A tenant column shared with the parent does not
// change.
func (f *foreignKey) renews(k *key) bool {
	for i, name := range f.columns {
		if !slices.Contains(k.columns, name) {
			continue
		}
		above := f.parent.reference(f.refColumns[i])
		if f.parent.fresh[f.refColumns[i]] != nil || above != nil && !above.frozen {
			return true
		}
	}
	return false
}

// planText plans a text column in a key that also has references. A text that is unique on its own gets new values.
// Other texts, such as names of settings or tags, are kept, because the references point to new parents; collisions are
// repaired. If the parents do not change and too few combinations are free, the text gets new values too.
func (p inspector) planText(ctx context.Context, t *table, c *column, refs []*foreignKey, k *key) error {
	var rows, distinct int64
	err := p.db.row(ctx, "SELECT count(%s), count(DISTINCT %[1]s) FROM %s", c.ident(),
		p.opts.sample(t)).Scan(&rows, &distinct)
	if err != nil {
		return err
	}
	places, stay := float64(distinct), true // possible combinations with the existing parents
	for _, f := range refs {
		places *= float64(f.parent.n)
		stay = stay && !f.renews(k)
	}
	if err := p.makeFresh(ctx, t, c); err != nil || distinct == rows || stay && places < float64(t.n+t.m) {
		return err
	}
	k.spare, k.words = t.fresh[c.name], distinct*10 < rows
	delete(t.fresh, c.name)
	t.repairKeys = append(t.repairKeys, k)
	return nil
}
