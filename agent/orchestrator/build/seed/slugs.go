package seed

import (
	"context"
	"fmt"
	"slices"
)

// readSlugs finds the paths and URLs that contain another text of their row, and must change along with it.
func (p *planner) readSlugs(ctx context.Context, t *table) error {
	t.slugs = map[string]*column{}
	texts := filter(t.stored(), func(c *column) bool {
		return textual(c) && !c.inPolicy && t.reference(c.name) == nil && t.lineages[c.name] == nil && t.paths[c.name] == path{}
	})
	urls := filter(texts, func(c *column) bool { return containsAny(c.name, "path", "url", "uri", "link", "route", "_slug") })
	for _, f := range p.shape.referencesTo(t) { // children compute such a key without the slug
		urls = filter(urls, func(c *column) bool { return !slices.Contains(f.refColumns, c.name) })
	}

	for _, url := range urls {
		for _, slug := range texts {
			if slug == url || t.fresh[slug.name] == nil && slug.name != "slug" || t.slugs[url.name] != nil {
				continue
			}
			var found bool
			if err := p.db.scan(ctx, &found, sqlFile("slug"), url.ident(), slug.ident(), p.opts.sample(t),
				matchThreshold); err != nil {
				return fmt.Errorf("find the slug in %s: %w", url.name, err)
			}
			if !found {
				continue
			}

			t.slugs[url.name] = slug
			if t.fresh[slug.name] == nil { // it is unique only among siblings, which a copy and its donor may be
				if err := p.inspector.makeFresh(ctx, t, slug); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// newURL returns SQL for the donor's path with the new row's slug.
func (r copies) newURL(c *column) string {
	slug, fallback := r.t.slugs[c.name], "d."+c.ident()
	if f := r.t.fresh[c.name]; f != nil {
		fallback = f.value(fallback, `d."fs$j"`)
	}
	return fmt.Sprintf(`coalesce(foreshadow_seed.replace_slug(d.%s::text COLLATE "C", d.%s::text, (%s)::text)::%s, %s)`,
		c.ident(), slug.ident(), r.value(slug), c.typeName, fallback)
}
