package seed

import (
	"context"
	"fmt"
	"maps"
	"slices"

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

// matchThreshold is the fraction of rows that must match for a pattern to be accepted.
const matchThreshold = 0.95

// readPaths finds the columns that contain a table's single-column primary key.
func (p *planner) readPaths(ctx context.Context, t *table) error {
	t.paths = map[string]path{}
	k := t.primaryKey()
	if k == nil || t.reference(k.name) != nil || !integer(k) && k.base != types.UUID {
		return nil
	}
	t.pathKey = k
	candidates, err := p.likelyPaths(ctx, t)
	if err != nil {
		return fmt.Errorf("find paths: %w", err)
	}

	for _, c := range candidates {
		var filled, own, top, below int64
		err := p.db.row(ctx, sqlFile("paths"), k.ident(), c.ident(), t.from(),
			quote.Literal(partOf(k))).Scan(&filled, &own, &top, &below)
		if err != nil {
			return fmt.Errorf("read path %s: %w", c.name, err)
		}
		found := path{own: filled > 1 && float64(own) >= matchThreshold*float64(filled), exact: own == filled}
		found.above = filled > top && float64(below) >= matchThreshold*float64(filled-top) && (found.own || references.NamesHierarchy(c.name))
		if found.own || found.above {
			t.paths[c.name] = found
		}
	}
	return nil
}

// likelyPaths selects candidates by name, or because sampled rows end in their own key.
func (p *planner) likelyPaths(ctx context.Context, t *table) (likely []*column, err error) {
	columns := filter(t.stored(), func(c *column) bool { return c != t.pathKey && t.reference(c.name) == nil && pathLike(c) })
	if len(columns) == 0 {
		return nil, nil
	}
	ends := quote.List(columns, func(c *column) string {
		return fmt.Sprintf("avg((foreshadow_seed.end_key(%s::text, %s::text) > 0)::integer)::float8", c.ident(), t.pathKey.ident())
	})
	var shares []*float64
	// Sample from the middle, because the first rows have small numbers that match by chance.
	err = p.db.scan(ctx, &shares, "SELECT ARRAY[%s] FROM (SELECT * FROM %s OFFSET %d LIMIT 200) s",
		ends, t.from(), max(0, t.n/2-100))
	for i, share := range shares {
		if share != nil && (*share > matchThreshold/2 || references.NamesHierarchy(columns[i].name)) {
			likely = append(likely, columns[i])
		}
	}
	return likely, err
}

func pathLike(c *column) bool {
	return integer(c) || c.is(types.UUID, types.Text, types.Varchar) ||
		slices.Contains([]string{"ltree", "citext", "_int4", "_int8", "_text", "_varchar", "_uuid"}, c.baseName)
}

// partOf returns a pattern that matches a key in a text: digits, or a UUID with optional separators.
func partOf(k *column) string {
	if k.base == types.UUID {
		return "[0-9a-f]{8}[-_]?[0-9a-f]{4}[-_]?[0-9a-f]{4}[-_]?[0-9a-f]{4}[-_]?[0-9a-f]{12}"
	}
	return `\d+`
}

// movePaths creates the SQL function that replaces the keys in a path with the keys of their copies.
func (g *grower) movePaths(ctx context.Context, t *table) error {
	if t.pathKey == nil || t.fresh[t.pathKey.name] == nil || !t.remapsAncestors() {
		return nil
	}
	k := t.pathKey
	key, old := t.fresh[k.name].value("old", "j"), "CASE WHEN length(part) < 19 THEN part::bigint END"
	if k.base == types.UUID {
		old = "replace(part, '_', '')::uuid"
	}
	return g.db.exec(ctx, fmt.Sprintf(`CREATE INDEX ON %s (%s, period); ANALYZE %[1]s;`, t.planName, t.exposed(k.name))+
		fmt.Sprintf(sqlFile("move_path"), t.moveName, quote.Literal(partOf(k)), t.planName, t.exposed(k.name), k.typeName,
			key, old))
}

// remapsAncestors reports whether ancestor keys in paths can be redirected to copies. All self-references must be
// redirected too.
func (t *table) remapsAncestors() bool {
	fixed := func(f *foreignKey) bool { return f.parent == t && !slices.Contains(t.active(), f) }
	return !slices.ContainsFunc(t.fks, fixed) &&
		slices.ContainsFunc(slices.Collect(maps.Values(t.paths)), func(p path) bool { return p.above })
}

func (r copies) movedPath(c *column) string {
	t, p, own := r.t, r.t.paths[c.name], "d."+c.ident()
	key := t.fresh[t.pathKey.name]
	switch {
	case key == nil:
		return own
	case p.above && t.remapsAncestors():
		return fmt.Sprintf(`%s(%s::text, d."fs$period", d."fs$u")::%s`, t.moveName, own, c.typeName)
	case p.own:
		old := "d." + t.pathKey.ident()
		return fmt.Sprintf("foreshadow_seed.replace_last(%s::text, %s::text, %s::text)::%s", own, old,
			key.value(old, `d."fs$j"`), c.typeName)
	}
	return own
}

// lineage is a column that holds the names of a row's ancestors, such as '/home/ann/notes' or an ltree of words. New
// rows derive it from their parents once their own names are final.
type lineage struct {
	path, name *column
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
	for _, path := range t.columns {
		if !textual(path) || path.generated || t.paths[path.name].own || t.paths[path.name].above {
			continue
		}
		for _, name := range t.columns {
			if !textual(name) || name == path || t.reference(name.name) != nil || t.lineages[path.name] != nil {
				continue
			}
			l := &lineage{path: path, name: name, up: up}
			var found, rooted bool
			err := p.db.row(ctx, sqlFile("lineage"), path.ident(), name.ident(), quote.Ident(up.columns[0]),
				quote.Ident(up.refColumns[0]), t.from(), matchThreshold).Scan(&found, &l.separator, &rooted)
			if err != nil {
				return fmt.Errorf("read lineage %s: %w", path.name, err)
			}
			if rooted {
				l.prefix = l.separator
			}
			if found {
				t.lineages[path.name] = l
				l.replaceIn(t.keys)
			}
		}
	}
	return nil
}

// treeReference returns a table's first single-column reference to itself, or nil.
func (t *table) treeReference() *foreignKey {
	return find(t.fks, func(f *foreignKey) bool { return f.parent == t && f.isPlain() })
}

func (l *lineage) replaceIn(keys []*key) {
	for _, k := range keys {
		if len(k.columns) == 1 && k.columns[0] == l.path.name && !k.expression {
			k.columns = []string{l.up.columns[0], l.name.name}
			k.terms, k.nulls = []string{quote.Ident(k.columns[0]), quote.Ident(k.columns[1])}, true
		}
	}
}

func (g *grower) followLineages(ctx context.Context, t *table) error {
	for _, l := range t.lineages {
		if err := g.db.execf(ctx, sqlFile("follow_lineage"), l.path.ident(), l.name.ident(),
			quote.Ident(l.up.columns[0]),
			quote.Ident(l.up.refColumns[0]), t.from(), t.stageName, quote.Literal(l.separator), quote.Literal(l.prefix),
			l.path.typeName); err != nil {
			return fmt.Errorf("write %s of %s: %w", l.path.name, t.label(), err)
		}
	}
	return nil
}

var nestedNames = [][2]string{{"lft", "rgt"}, {"lft", "rght"}, {"_lft", "_rgt"}, {"left", "right"},
	{"left_key", "right_key"}}

// numberNested renumbers nested sets, because each new row shifts the bounds of its neighbors. It runs after the last
// point at which new rows can be rolled back.
func (p *validator) numberNested(ctx context.Context) error {
	for _, t := range p.shape.tables {
		up := t.treeReference()
		if !t.grown || up == nil {
			continue
		}
		for _, names := range nestedNames {
			left, right := t.column(names[0]), t.column(names[1])
			if left == nil || right == nil || !numeric(left) || !numeric(right) {
				continue
			}
			args := []any{left.ident(), right.ident(), quote.Ident(up.columns[0]), quote.Ident(up.refColumns[0]), t.from()}
			var nested bool
			if err := p.db.scan(ctx, &nested, sqlFile("nested"), append(args, t.isNew("c"))...); err != nil {
				return fmt.Errorf("read nested sets of %s: %w", t.label(), err)
			}
			if !nested {
				continue
			}
			if err := p.db.execf(ctx, sqlFile("number_nested"), args...); err != nil {
				return fmt.Errorf("number nested sets of %s: %w", t.label(), err)
			}
		}
	}
	return nil
}
