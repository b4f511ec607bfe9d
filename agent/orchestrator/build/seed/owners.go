package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// ownership measures how many rows of a table a reference would tie to new parents.
type ownership struct {
	refs    []*foreignKey // several for a polymorphic reference
	filled  int64         // rows in which the reference is not NULL
	rows    int64         // rows whose parent is a donor
	parents int64         // number of those parents
	donors  int64         // all donors of the parent tables
	copies  float64       // new rows that the table would get by following these parents
}

// chooseOwners finds the reference through which most of a table's donors point to donors of another table, for example
// a line item's order rather than its product. A parent that grows much less than the table cannot own its rows.
func (p *planner) chooseOwners(ctx context.Context, t *table) error {
	refs := slices.DeleteFunc(slices.Clone(t.fks), func(f *foreignKey) bool {
		return f.frozen || f.parent == t || f.parent.donors == 0 || t.shifts != nil && !f.parent.dated
	})
	if slices.ContainsFunc(refs, func(f *foreignKey) bool { return f.parent.dated }) {
		refs = slices.DeleteFunc(refs, func(f *foreignKey) bool { return !f.parent.dated })
	}
	if len(refs) == 0 {
		return nil
	}

	found, err := p.readOwnerships(ctx, t, refs)
	if err != nil {
		return fmt.Errorf("count recent parents: %w", err)
	}

	var best ownership
	for _, o := range found {
		if s := t.subject; s != nil && o.refs[0] == s.foreignKey {
			s.late = s.late && s.parent.hasHeirs
			if s.late || s.foreignKey == t.inheritance() {
				best = *o
				break
			}
		}

		expected := o.copies
		if t.shifts != nil {
			expected *= float64(t.rows) / float64(max(1, o.rows))
		} else if 2*o.filled < t.n {
			continue
		}
		if o.rows > best.rows && 3*expected >= float64(t.m) {
			best = *o
		}
	}

	t.owners, t.needed = best.refs, float64(best.parents) >= matchThreshold*float64(best.donors)
	if i := slices.IndexFunc(refs, func(f *foreignKey) bool { return f.parent.tenant }); i >= 0 && t.shifts != nil {
		t.tenantRef = refs[i]
		t.owners = append(refs[i:i+1:i+1], slices.DeleteFunc(t.owners, func(f *foreignKey) bool { return f == refs[i] })...)
	}
	return nil
}

// findTenants marks tenant tables: parents that a row shares with another of its parents, as a task and its assignee
// share an account. All rows of a tenant are copied with it. Otherwise a copy could reference a row of the donor's
// tenant.
func (p *planner) findTenants(ctx context.Context, t *table) error {
	for _, own := range t.fks {
		for _, f := range t.fks {
			i := slices.IndexFunc(f.parent.fks, func(g *foreignKey) bool {
				return g.parent == own.parent && g.tag == "" && g.asText == own.asText &&
					slices.Equal(g.refColumns, own.refColumns)
			})
			if i < 0 || own.parent.tenant || own.parent == t || own.parent == f.parent || own.tag != "" ||
				len(own.columns) > 1 {
				continue
			}
			if err := p.db.scan(ctx, &own.parent.tenant, `SELECT coalesce(avg((t.%s = p.%s)::integer) >= %g, false)
				FROM %s JOIN %s p ON %s`, quote.Ident(own.columns[0]), quote.Ident(f.parent.fks[i].columns[0]), matchThreshold, p.opts.sample(t),
				f.parent.from(), f.on("p", "t")); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *planner) readOwnerships(ctx context.Context, t *table, refs []*foreignKey) ([]*ownership, error) {
	var counts []string
	var joins strings.Builder
	for i, f := range refs {
		plan := fmt.Sprintf("o%d", i)
		counts = append(counts, fmt.Sprintf("count(t.%s), count(%s.r), count(DISTINCT %[2]s.r)",
			quote.Ident(f.columns[0]), plan))
		fmt.Fprintf(&joins, " LEFT JOIN %s %s ON %s AND %[2]s.period = %[4]d", f.parent.planName, plan, f.inPlan(plan),
			f.parent.periods)
	}

	if t.shifts != nil {
		joins.WriteString(" WHERE " + t.inWindow())
	}
	var values []int64
	if err := p.db.scan(ctx, &values, "SELECT ARRAY[%s] FROM %s t%s", strings.Join(counts, ", "), t.from(),
		joins.String()); err != nil {
		return nil, err
	}

	var out []*ownership
	for i, f := range refs {
		at := slices.IndexFunc(out, func(o *ownership) bool { return f.tag != "" && o.refs[0].tag == f.tag })
		if at < 0 {
			at, out = len(out), append(out, &ownership{filled: values[3*i]})
		}
		o, rows := out[at], values[3*i+1]
		o.refs, o.rows, o.parents, o.donors = append(o.refs, f), o.rows+rows, o.parents+values[3*i+2], o.donors+f.parent.donors
		o.copies += float64(rows) * float64(f.parent.m) / float64(f.parent.donors)
	}
	return out, nil
}
