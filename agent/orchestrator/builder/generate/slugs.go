package generate

import (
	"context"
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
)

// readSlugs finds the paths and URLs that contain another text of their row, and must change along with it.
func (p *planner) readSlugs(ctx context.Context, t *table) error {
	t.slugs = map[string]*dataset.Column{}
	texts := dataset.Filter(t.Stored(), func(c *dataset.Column) bool {
		return c.IsText() && !c.InPolicy && t.reference(c.Name) == nil && t.lineages[c.Name] == nil &&
			t.paths[c.Name] == path{}
	})
	urls := dataset.Filter(texts, func(c *dataset.Column) bool {
		return c.NameContains("path", "url", "uri", "link", "route", "_slug")
	})
	for _, f := range p.schema.referencesTo(t) { // children compute such a key without the slug
		urls = dataset.Filter(urls, func(c *dataset.Column) bool { return !slices.Contains(f.RefColumns, c.Name) })
	}

	for _, url := range urls {
		for _, slug := range texts {
			mayChange := t.unique[slug.Name] != nil || slug.Name == "slug"
			if slug == url || !mayChange || t.slugs[url.Name] != nil {
				continue
			}
			query := quote.Fill(sqlFile("slug"), quote.Fields{
				"path":      url,
				"slug":      slug,
				"sample":    t.SmallSample(),
				"threshold": inspect.MatchThreshold,
			})
			var found bool
			if err := p.db.Scan(ctx, query, &found); err != nil {
				return fmt.Errorf("find the slug in %s: %w", url.Name, err)
			}
			if !found {
				continue
			}

			t.slugs[url.Name] = slug
			if t.unique[slug.Name] == nil { // it is unique only among siblings, which a copy and its donor may be
				if err := p.keys().makeUnique(ctx, t, slug); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// newURL returns SQL for the donor's path with the new row's slug.
func (r copies) newURL(c *dataset.Column) string {
	slug := r.t.slugs[c.Name]
	fallback := "d." + c.Ident()
	if f := r.t.unique[c.Name]; f != nil {
		fallback = f.copied(fallback)
	}
	return fmt.Sprintf(`coalesce(foreshadow_seed.replace_slug(d.%s::text COLLATE "C", d.%s::text, (%s)::text)::%s, %s)`,
		c, slug, r.value(slug), c.TypeName, fallback)
}
