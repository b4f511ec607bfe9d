package risk

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// RowReader runs a SELECT in PostgreSQL's dialect on the real database and returns the rows in COPY text format. It stops
// after the row that reaches the byte limit.
type RowReader func(ctx context.Context, sql string, bytes int) (string, error)

// WholeTable is the largest row count at which a table is copied entirely for a trial run. From a larger table, the
// rows most likely to make the script fail are copied.
const WholeTable = 100_000

// A table with at most smallTableRows rows is always copied if it fits. wholeBytes limits one table, and allBytes all
// tables of a script.
const (
	smallTableRows = 5000
	wholeBytes     = 32 << 20
	allBytes       = 2 * wholeBytes
)

// filling holds the state of copying rows for a script.
type filling struct {
	catalog *Catalog
	script  *Script
	ask     RowReader
	whole   int
	left    int // remaining byte budget
	tables  []*filled
}

// filled is a table with its selected rows.
type filled struct {
	*Relation
	names []string // columns, except generated ones
	lines []string
	part  bool // the table has more rows
	full  bool // the byte limit was reached
}

// Fill copies rows of the tables that a script touches, and of the tables that they reference, into the scratch
// database. Tables that the login may not read are marked in the catalog. A table with more than whole rows is copied
// partly.
func (s *Script) Fill(ctx context.Context, db Scratch, c *Catalog, whole int, ask RowReader) error {
	f := &filling{catalog: c, script: s, ask: ask, whole: whole, left: allBytes}
	for _, r := range c.Relations {
		if r.Kind != kindTable || r.Table != nil {
			continue
		}
		stored := where(r.Columns, func(c Column) bool { return !c.Generated })
		t := &filled{Relation: r, names: collect(stored, func(c Column) string { return quote.Ident(c.Name) })}
		if err := f.choose(ctx, t); err != nil {
			return err
		}
		f.tables = append(f.tables, t)
	}
	if err := f.parents(ctx); err != nil {
		return err
	}

	// A table with an excluded column cannot be copied, but the constraints on its other columns can be checked.
	c.unverified = map[string]bool{}
	if slices.ContainsFunc(f.tables, func(t *filled) bool { return t.Unread != "" }) {
		for _, check := range s.RowChecks(c) {
			if violated, known := check.Search(ctx, ask); violated || !known && !check.IsCast {
				c.unverified[check.Statement] = true
			}
		}
	}

	var copies [][2]string
	var after []string
	for _, t := range f.tables {
		t.Filled = len(t.lines)
		if t.part {
			t.Copied = t.Filled
		}
		if len(t.lines) > 0 {
			copies = append(copies,
				[2]string{fmt.Sprintf("COPY %s (%s) FROM STDIN", t.quoted(), strings.Join(t.names, ", ")),
					strings.Join(t.lines, "")})
		}
		after = append(after, t.sequences()...)
	}

	for _, r := range c.Relations {
		if r.Kind == kindMaterializedView && r.Name != hidden {
			after = append(after,
				"DO "+quote.Literal("BEGIN REFRESH MATERIALIZED VIEW "+r.quoted()+"; EXCEPTION WHEN OTHERS THEN NULL; END"))
		}
	}
	return db.Fill(ctx, copies, after)
}

// choose selects all rows of a small table. For a large one, it selects a sample and the rows relevant to the script.
func (f *filling) choose(ctx context.Context, t *filled) error {
	if t.Name == hidden {
		t.Unread = "you may not read it"
	}
	if t.Unread != "" || len(t.names) == 0 {
		return nil
	}

	least := smallTableRows
	if _, err := f.add(ctx, t, "", smallTableRows+1); err != nil || len(t.lines) <= smallTableRows && !t.full {
		return err
	}
	if f.whole > smallTableRows && !t.full {
		f.drop(t, 0)
		if _, err := f.add(ctx, t, "", f.whole+1); err != nil || len(t.lines) <= f.whole && !t.full {
			return err
		}
		least = len(t.lines)
	}

	t.part = true
	f.drop(t, sample)
	for _, where := range f.failureConditions(t.Relation) {
		if _, err := f.add(ctx, t, where, sample); err != nil {
			return err
		}
	}

	unread := t.Unread
	changed, exact := f.changed(t.Relation)
	for i, where := range slices.Concat(changed, f.matchingConstants(t.Relation)) {
		n, err := f.add(ctx, t, where, maxConstants)
		if err != nil {
			return err
		}
		exact = exact && (i >= len(changed) || n < maxConstants && t.Unread == unread && !t.full)
		t.Unread = unread // a condition may fail because it needs the script's new objects
	}
	if exact {
		t.Least = least
	}
	return nil
}

// drop discards all but the first keep rows.
func (f *filling) drop(t *filled, keep int) {
	keep = min(keep, len(t.lines))
	for _, line := range t.lines[keep:] {
		f.left += len(line)
	}
	t.lines, t.full = t.lines[:keep], false
}

// add reads the rows that match a condition, keeps the new ones and returns the number read. An error is recorded in
// Unread, since the shadow may not have the table or the login may not read it.
func (f *filling) add(ctx context.Context, t *filled, where string, limit int) (n int, err error) {
	room, from := min(wholeBytes, f.left), t.quoted()
	if len(t.Children) > 0 {
		from = "ONLY " + from
	}

	sql := fmt.Sprintf("SELECT %s FROM %s%s LIMIT %d", strings.Join(t.names, ", "), from, where, limit)
	text, err := f.ask(ctx, sql, room)
	if err != nil {
		if ctx.Err() != nil {
			return 0, err
		}
		t.Unread = sqlerr.From(err).Message
		return 0, nil
	}
	t.full = t.full || len(text) >= room
	had := map[string]bool{}
	for _, line := range t.lines {
		had[line] = true
	}

	for line := range strings.Lines(text) {
		n++
		if !had[line] {
			t.lines = append(t.lines, line)
			f.left -= len(line)
		}
	}
	return n, nil
}

func (r *Relation) ident() string { return identOf(r.Name) }

// identOf formats schema.name, quoting where necessary.
func identOf(name string) string { return quote.Join(strings.SplitN(name, ".", 2), ".", ident) }

// quoted returns the relation's fully quoted name.
func (r *Relation) quoted() string { return quote.Qualified(strings.SplitN(r.Name, ".", 2)...) }

// sequences returns statements that advance the table's sequences past its values.
func (r *Relation) sequences() (out []string) {
	for _, s := range r.Sequences {
		if column := r.names([]int16{s.Column}); column != nil && r.Unread == "" {
			schema, name, _ := strings.Cut(s.Name, ".")
			out = append(out, fmt.Sprintf("SELECT pg_catalog.setval(%s, m) FROM (SELECT max(%s) AS m FROM %s) AS t WHERE m > 0",
				quote.Literal(quote.Qualified(schema, name)), quote.Ident(column[0]), r.quoted()))
		}
	}
	return out
}
