package generate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/inspect"
	"foreshadow/sql/quote"
	"foreshadow/sql/references"
	"foreshadow/sql/types"
)

// path describes a column that contains the row's key, such as 'INV-17' or a sort order, or the keys of its ancestors
// in a tree, such as '1/5/17', an ltree, an array, or an undeclared parent key.
type path struct {
	own   bool // ends in the row's own key in nearly all rows
	exact bool // ends in the row's own key in all rows
	above bool // contains keys of other rows of the table
}

// readPaths finds the columns that contain a table's single-column primary key.
func (p *planner) readPaths(ctx context.Context, t *table) error {
	t.paths = map[string]path{}
	k := t.PrimaryKey()
	if k == nil || t.reference(k.Name) != nil || (!k.IsInteger() && k.Base != types.UUID) {
		return nil
	}

	t.pathKey = k
	candidates, err := p.likelyPaths(ctx, t)
	if err != nil {
		return fmt.Errorf("find paths: %w", err)
	}

	for _, c := range candidates {
		query := quote.Fill(sqlFile("paths"), quote.Fields{
			"key":         k,
			"path":        c,
			"table":       t,
			"key_pattern": quote.Literal(keyPattern(k)),
		})
		var filled, own, top, below int64
		if err := p.db.Scan(ctx, query, &filled, &own, &top, &below); err != nil {
			return fmt.Errorf("read path %s: %w", c.Name, err)
		}
		found := path{own: filled > 1 && float64(own) >= inspect.MatchThreshold*float64(filled), exact: own == filled}
		extendsParents := filled > top && float64(below) >= inspect.MatchThreshold*float64(filled-top)
		found.above = extendsParents && (found.own || references.NamesHierarchy(c.Name))
		if found.own || found.above {
			t.paths[c.Name] = found
		}
	}
	return nil
}

// likelyPaths selects candidates by name, or because sampled rows end in their own key.
func (p *planner) likelyPaths(ctx context.Context, t *table) (likely []*dataset.Column, err error) {
	columns := dataset.Filter(t.Stored(), func(c *dataset.Column) bool {
		return c != t.pathKey && t.reference(c.Name) == nil && !t.IsAggregate(c) && pathLike(c)
	})
	if len(columns) == 0 {
		return nil, nil
	}

	ends := quote.List(columns, func(c *dataset.Column) string {
		return quote.Fill(`avg((strpos({column}::text COLLATE "C", {key}::text) > 0 -- spares most calls of the function
			AND foreshadow_seed.end_key({column}::text, {key}::text) > 0)::integer)::float8`,
			quote.Fields{"column": c, "key": t.pathKey})
	})
	var shares []*float64
	// Sample from the middle, because the first rows have small numbers that match by chance.
	err = p.db.Scanf(ctx, &shares, "SELECT ARRAY[%s] FROM (SELECT * FROM %s OFFSET %d LIMIT 200) s", ends, t,
		max(0, t.Rows/2-100))
	for i, share := range shares {
		if share != nil && (*share > inspect.MatchThreshold/2 || references.NamesHierarchy(columns[i].Name)) {
			likely = append(likely, columns[i])
		}
	}
	return likely, err
}

func pathLike(c *dataset.Column) bool {
	return c.IsInteger() || c.Is(types.UUID, types.Text, types.Varchar) ||
		slices.Contains([]string{"ltree", "citext", "_int4", "_int8", "_text", "_varchar", "_uuid"}, c.BaseName)
}

// keyPattern returns a pattern that matches a key in a text: digits, or a UUID with optional separators.
func keyPattern(k *dataset.Column) string {
	if k.Base == types.UUID {
		return "[0-9a-f]{8}[-_]?[0-9a-f]{4}[-_]?[0-9a-f]{4}[-_]?[0-9a-f]{4}[-_]?[0-9a-f]{12}"
	}
	return `\d+`
}

// movePaths creates the SQL function that replaces the keys in a path with the keys of their copies.
func (g *Generator) movePaths(ctx context.Context, t *table) error {
	if t.pathKey == nil || t.unique[t.pathKey.Name] == nil || !t.remapsAncestors() {
		return nil
	}

	k := t.pathKey
	key := t.unique[k.Name].value("old", "j", "created")
	old := "CASE WHEN part::numeric <= 9223372036854775807 THEN part::bigint END"
	if k.Base == types.UUID {
		old = "replace(part, '_', '')::uuid"
	}

	index := fmt.Sprintf(`CREATE INDEX ON %s (%s, period); ANALYZE %s;`, t.planName, t.exposed(k.Name), t.planName)
	return g.db.Run(ctx, index+quote.Fill(sqlFile("move_path"), quote.Fields{
		"function":    t.moveName,
		"key_pattern": quote.Literal(keyPattern(k)),
		"plan":        t.planName,
		"key":         t.exposed(k.Name),
		"key_type":    k.TypeName,
		"new_key":     key,
		"old_key":     old,
	}))
}

// remapsAncestors reports whether ancestor keys in paths can be redirected to copies. All self-references must be
// redirected too.
func (t *table) remapsAncestors() bool {
	fixed := func(f *foreignKey) bool { return f.parent == t && !slices.Contains(t.active(), f) }
	return !slices.ContainsFunc(t.fks, fixed) &&
		slices.ContainsFunc(slices.Collect(maps.Values(t.paths)), func(p path) bool { return p.above })
}

func (r copies) movedPath(c *dataset.Column) string {
	t := r.t
	p := r.t.paths[c.Name]
	own := "d." + c.Ident()
	key := t.unique[t.pathKey.Name]
	switch {
	case key == nil:
		return own
	case p.above && t.remapsAncestors():
		return fmt.Sprintf(`%s(%s::text, d."fs$period", d."fs$u")::%s`, t.moveName, own, c.TypeName)
	case p.own:
		old := "d." + t.pathKey.Ident()
		return fmt.Sprintf("foreshadow_seed.replace_last(%s::text, %s::text, %s::text)::%s", own, old,
			key.copied(old), c.TypeName)
	}
	return own
}

// lineage is a column that holds the names of a row's ancestors, such as '/home/ann/notes' or an ltree of words. New
// rows derive it from their parents once their own names are final.
type lineage struct {
	path, name *dataset.Column
	up         *foreignKey
	separator  string
	prefix     string // the separator if the path begins with one
}

// readLineages finds lineage columns in self-referencing tables. In unique keys, the parent and the name replace the
// path.
func (p *planner) readLineages(ctx context.Context, t *table) error {
	up := t.treeReference()
	if up == nil {
		return nil
	}

	paths, err := p.likelyLineages(ctx, t, up)
	if err != nil {
		return fmt.Errorf("find lineages: %w", err)
	}

	for _, path := range paths {
		for _, name := range t.Columns {
			if !name.IsText() || name == path || t.reference(name.Name) != nil || t.lineages[path.Name] != nil {
				continue
			}
			l := &lineage{path: path, name: name, up: up}
			query := quote.Fill(sqlFile("lineage"), quote.Fields{
				"path":      path,
				"name":      name,
				"reference": up.ColumnIdent(),
				"key":       up.KeyIdent(),
				"table":     t,
				"threshold": inspect.MatchThreshold,
			})
			var found, rooted bool
			if err := p.db.Scan(ctx, query, &found, &l.separator, &rooted); err != nil {
				return fmt.Errorf("read lineage %s: %w", path.Name, err)
			}
			if rooted {
				l.prefix = l.separator
			}
			if found {
				t.lineages[path.Name] = l
				l.replaceIn(t.keys)
			}
		}
	}
	return nil
}

// likelyLineages returns the texts that often extend those of a row's parent.
func (p *planner) likelyLineages(ctx context.Context, t *table, up *foreignKey) (likely []*dataset.Column, err error) {
	texts := dataset.Filter(t.Stored(), func(c *dataset.Column) bool {
		return c.IsText() && !t.paths[c.Name].own && !t.paths[c.Name].above
	})
	if len(texts) == 0 {
		return nil, nil
	}

	tests := quote.List(texts, func(c *dataset.Column) string {
		return quote.Fill(`(avg((starts_with(t.{path}::text COLLATE "C", p.{path}::text COLLATE "C")
			AND length(t.{path}::text) > length(p.{path}::text))::integer) > 0.5) IS TRUE`, quote.Fields{"path": c})
	})

	var extends []bool
	err = p.db.Scanf(ctx, &extends, "SELECT ARRAY[%s]::boolean[] FROM %s JOIN %s p ON %s", tests, t.Sample(), t, up.On("p", "t"))
	for i, isLikely := range extends {
		if isLikely {
			likely = append(likely, texts[i])
		}
	}
	return likely, err
}

// treeReference returns a table's first single-column reference to itself, or nil.
func (t *table) treeReference() *foreignKey {
	return dataset.Find(t.fks, func(f *foreignKey) bool { return f.parent == t && f.IsPlain() })
}

func (l *lineage) replaceIn(keys []*key) {
	for _, k := range keys {
		if len(k.Columns) == 1 && k.Columns[0] == l.path.Name && !k.Expression {
			k.Columns = []string{l.up.Columns[0], l.name.Name}
			k.Terms = []string{quote.Ident(k.Columns[0]), quote.Ident(k.Columns[1])}
			k.NullsEqual = true
		}
	}
}

func (g *Generator) followLineages(ctx context.Context, t *table) error {
	for _, l := range t.lineages {
		statement := quote.Fill(sqlFile("follow_lineage"), quote.Fields{
			"path":      l.path,
			"name":      l.name,
			"reference": l.up.ColumnIdent(),
			"key":       l.up.KeyIdent(),
			"table":     t,
			"stage":     t.stageName,
			"separator": quote.Literal(l.separator),
			"prefix":    quote.Literal(l.prefix),
			"type":      l.path.TypeName,
		})
		if err := g.db.Run(ctx, statement); err != nil {
			return fmt.Errorf("write %s of %s: %w", l.path.Name, t.Label(), err)
		}
	}
	return nil
}
