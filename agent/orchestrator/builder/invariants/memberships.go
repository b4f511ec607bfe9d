package invariants

import (
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
)

// maxMemberships limits the work for a table whose parents have many link tables.
const maxMemberships = 10

// membershipRules returns the candidates that a link table pairs two rows to which a row leads, as the author of an issue is
// a member of its project.
func membershipRules(sh *dataset.Schema, t *dataset.Table) (groups []*group) {
	for _, member := range dataset.Filter(t.ForeignKeys, (*dataset.ForeignKey).IsPlain) {
		for link, toMember := range sh.ReferencesTo(member.Parent) {
			if link == t || link.Sampled || !toMember.EndsLike(member) {
				continue
			}
			for _, toContainer := range link.ForeignKeys {
				if !pairsOnce(link, toMember, toContainer) {
					continue
				}
				for _, container := range pathsTo(t, toContainer, member, link) {
					groups = append(groups, membership{link, member, toMember, toContainer, container}.group(sh, t))
				}
			}
		}
	}
	return groups[:min(len(groups), maxMemberships)]
}

// pairsOnce reports whether a table has a key that includes its references to two different tables.
func pairsOnce(link *dataset.Table, f, g *dataset.ForeignKey) bool {
	includesBoth := func(k *dataset.Key) bool {
		return slices.Contains(k.Columns, f.Columns[0]) && slices.Contains(k.Columns, g.Columns[0])
	}
	return g.IsPlain() && f.Parent != g.Parent && slices.ContainsFunc(link.Keys, includesBoth)
}

// pathsTo returns the paths from a row to the container: its own references, or else those of its other parents.
func pathsTo(t *dataset.Table, toContainer, member *dataset.ForeignKey, link *dataset.Table) (paths []dataset.Path) {
	if own := dataset.Filter(t.ForeignKeys, toContainer.EndsLike); len(own) > 0 {
		for _, f := range own {
			if isLikelierMember(t, member, f) { // the other direction is the same rule
				paths = append(paths, dataset.Path{Last: f})
			}
		}
		return paths
	}

	for _, via := range t.ForeignKeys {
		if last := dataset.Find(via.Parent.ForeignKeys, toContainer.EndsLike); last != nil && via != member && via.Parent != link {
			paths = append(paths, dataset.Path{Via: via, Last: last})
		}
	}
	return paths
}

// isLikelierMember reports whether a row depends less on the reference f than on g, so that a repair should change f.
func isLikelierMember(t *dataset.Table, f, g *dataset.ForeignKey) bool {
	switch {
	case t.InKey(f.Columns[0]) != t.InKey(g.Columns[0]):
		return t.InKey(g.Columns[0])
	case len(f.Parent.ForeignKeys) != len(g.Parent.ForeignKeys):
		return len(f.Parent.ForeignKeys) < len(g.Parent.ForeignKeys)
	case f.Parent.Rows != g.Parent.Rows:
		return f.Parent.Rows > g.Parent.Rows
	}
	return f.Columns[0] > g.Columns[0]
}

// membership relates a row's references to those of a link table.
type membership struct {
	link                  *dataset.Table
	member                *dataset.ForeignKey // of the row
	toMember, toContainer *dataset.ForeignKey // of the link table
	container             dataset.Path
}

func (m membership) group(sh *dataset.Schema, t *dataset.Table) *group {
	reference := t.Column(m.member.Columns[0])
	container := m.container.Key("q")
	r := &rule{column: reference, varies: container,
		text:  fmt.Sprintf("is a member of the row's own %s, according to %s,", m.toContainer.Parent.Label(), m.link.Label()),
		holds: fmt.Sprintf("CASE WHEN ROW(t.%s, %s) IS NOT NULL THEN p.member IS NOT NULL END", reference, container)}
	mayOfferOrphans := m.toMember.Inferred && !m.member.Inferred
	if mayRedirect(sh, t, reference) && m.member.Parent != t && !mayOfferOrphans {
		r.choices = []choice{{reference: reference, table: m.link, key: m.toMember.ColumnIdent(), shared: m.toContainer.ColumnIdent(),
			wanted: container, prefersOld: true}}
	}

	joins := m.container.Join("q") + quote.Fill(` LEFT JOIN (SELECT DISTINCT {to_member} AS member, {to_container} AS container
		FROM {link}) p ON p.member = t.{reference} AND p.container = {container}`, quote.Fields{
		"to_member":    m.toMember.ColumnIdent(),
		"to_container": m.toContainer.ColumnIdent(),
		"link":         m.link,
		"reference":    reference,
		"container":    container,
	})
	return &group{table: t, related: []*dataset.Table{m.link}, joins: joins, rules: []*rule{r}}
}
