package planonly

import (
	"math"
	"time"
)

// Projection holds the expected row counts at a future time.
type Projection struct {
	At time.Time
	// Rows is keyed by schema.table. An unlisted partition grows with its parent; any other unlisted table keeps its
	// rows.
	Rows map[string]float64
}

// Project returns the statistics that ANALYZE would compute at a later time. New rows are assumed to resemble today's,
// with new keys, timestamps up to the horizon, and proportionally many new parents.
func (s Statistics) Project(to Projection) Statistics {
	p := &projector{from: s, to: to, tables: s.byName(), trends: map[[3]string]*columnTrend{}}
	out := Statistics{At: to.At, Settings: s.Settings, Tables: make([]Table, len(s.Tables))}
	for i := range s.Tables {
		out.Tables[i] = p.table(&s.Tables[i])
	}
	return out
}

type projector struct {
	from   Statistics
	to     Projection
	tables tablesByName
	trends map[[3]string]*columnTrend
}

// tablesByName is keyed by schema and name.
type tablesByName map[[2]string]*Table

func (s Statistics) byName() tablesByName {
	all := tablesByName{}
	for i, t := range s.Tables {
		all[[2]string{t.Schema, t.Name}] = &s.Tables[i]
	}
	return all
}

// target returns the table that r refers to, or nil. r may be nil.
func (all tablesByName) target(r *Reference) *Table {
	if r == nil {
		return nil
	}
	return all[[2]string{r.Schema, r.Table}]
}

func (p *projector) rows(t *Table) (now, then float64) {
	now = math.Max(t.Size.Rows, 0)
	if t.Partitioned {
		return p.partitioned(t)
	}
	if given, ok := p.to.Rows[t.Relation()]; ok {
		return now, math.Max(given, 0)
	}
	if parent := p.tables.target(t.Parent); parent != nil {
		if given, ok := p.to.Rows[parent.Relation()]; ok && parent.Size.Rows > 0 {
			return now, now * given / parent.Size.Rows
		}
	}
	return now, now
}

func (p *projector) partitioned(t *Table) (now, then float64) {
	for i := range p.from.Tables {
		if parent := p.from.Tables[i].Parent; parent != nil && parent.Schema == t.Schema && parent.Table == t.Name {
			a, b := p.rows(&p.from.Tables[i])
			now, then = now+a, then+b
		}
	}
	return now, then
}

func (p *projector) growth(t *Table) float64 {
	now, then := p.rows(t)
	if now == 0 {
		return 1
	}
	return then / now
}

func (p *projector) table(t *Table) Table {
	now, then := p.rows(t)
	out := *t
	out.Columns = make([]Column, len(t.Columns))
	for i := range t.Columns {
		out.Columns[i] = p.column(t, &t.Columns[i], now, then)
	}

	if t.Partitioned {
		out.Size.Rows = then
	} else {
		out.Size = heap(t, now, then)
		out.ToastPages = int64(math.Ceil(float64(t.ToastPages) * p.growth(t)))
	}

	out.Indexes = make([]Index, len(t.Indexes))
	for i, x := range t.Indexes {
		x.Expressions = make([]Column, len(x.Expressions))
		for j := range x.Expressions {
			x.Expressions[j] = p.column(t, &t.Indexes[i].Expressions[j], now, then)
		}
		if !t.Partitioned {
			x.Size = indexSize(t, &t.Indexes[i], &out, &x)
		}
		out.Indexes[i] = x
	}

	out.Extended = make([]Extended, len(t.Extended))
	for i, x := range t.Extended {
		out.Extended[i] = x.project(t, &out, then)
	}
	return out
}

// only returns the named tables and their ancestors.
func (s Statistics) only(names map[string]bool) (out []Table) {
	tables, wanted := s.byName(), map[*Table]bool{}
	for key, t := range tables {
		for ; names[key[1]] && t != nil && !wanted[t]; t = tables.target(t.Parent) {
			wanted[t] = true
		}
	}
	for i, t := range s.Tables {
		if wanted[&s.Tables[i]] {
			out = append(out, t)
		}
	}
	return out
}

// heap projects a table's size, preserving the rows per page and the all-visible fraction.
func heap(t *Table, now, then float64) Size {
	if then == now {
		return t.Size
	}
	out := Size{Rows: then, Pages: int64(math.Ceil(then / t.density(now)))}
	if t.Size.Pages > 0 {
		out.AllVisible = int64(float64(out.Pages) * float64(t.Size.AllVisible) / float64(t.Size.Pages))
	}
	return out
}

// density returns the number of rows in a full page. For a small table the row width is the better guide, because its
// last page is partly empty.
func (t *Table) density(rows float64) float64 {
	width := rowHeader
	for _, c := range t.Columns {
		if !c.Inherited {
			width += float64(c.Width) * (1 - c.NullFraction)
		}
	}
	if len(t.Columns) == 0 {
		width += unknownWidth
	}
	byWidth := (pageSize - headerSize) / (align(width) + linePointerLen)
	pages := float64(t.Size.Pages)
	if rows == 0 || pages == 0 {
		return byWidth
	}
	measured := rows / pages
	if pages > 1 {
		return math.Max(measured, math.Min(byWidth, rows/(pages-1)))
	}
	return math.Max(measured, byWidth)
}

const (
	rowHeader    = 24.0
	unknownWidth = 64.0 // row width of a table without column statistics
)

// indexSize projects an index size from the space of its keys, which depends on the number of duplicates.
func indexSize(t *Table, x *Index, then *Table, xThen *Index) Size {
	now := float64(t.Size.Rows)
	out := Size{Rows: x.Size.Rows}
	if now > 0 {
		out.Rows = x.Size.Rows * then.Size.Rows / now
	} else if rows := then.Size.Rows; rows > 0 && x.Method != "brin" {
		// An empty table has no statistics, so assume a B-tree of distinct keys with 8 bytes per column.
		bytes := rows * leafBytes(8*float64(len(x.Columns)), 1, false)
		return Size{Rows: rows, Pages: max(x.Size.Pages, 1+int64(math.Ceil(bytes/(0.9*pageSize))))}
	}
	if out.Rows == x.Size.Rows {
		return x.Size
	}
	if x.Method != "btree" {
		out.Pages = int64(math.Ceil(float64(x.Size.Pages) * out.Rows / math.Max(x.Size.Rows, 1)))
		if x.Method == "brin" {
			out.Pages = max(x.Size.Pages, out.Pages/8)
		}
		return out
	}

	// Only the growth is modeled. Otherwise the model's error for a small index would change plans on the first day.
	added := math.Ceil(btreePages(then, xThen, out.Rows)) - math.Ceil(btreePages(t, x, x.Size.Rows))
	out.Pages = max(x.Size.Pages+int64(math.Round(t.Bloat(x)*added)), min(x.Size.Pages, 2))
	return out
}

// Bloat returns the size of a B-tree index as a multiple of its size after REINDEX. It returns 1 for other indexes and
// for very small ones.
func (t *Table) Bloat(x *Index) float64 {
	if x.Method != "btree" || x.Size.Pages <= 10 || x.Size.Rows == 0 {
		return 1
	}
	return float64(x.Size.Pages) / btreePages(t, x, x.Size.Rows)
}

// btreePages returns the size of a newly built index: the metapage, leaves filled to 90%, and the internal pages.
func btreePages(t *Table, x *Index, rows float64) float64 {
	if rows == 0 {
		return 1
	}
	width := t.keyWidth(x)
	leaves := math.Ceil(rows * t.rowBytes(x, rows, width) / (0.9*pageSize - headerSize - specialSize))
	if leaves == 1 { // the leaf is the root
		return 2
	}
	return 1 + leaves*(1+(align(8+width)+linePointerLen)/(0.7*pageSize))
}

// rowBytes returns the mean leaf space per row. The common values of a single column are deduplicated separately.
func (t *Table) rowBytes(x *Index, rows, width float64) float64 {
	columns, distinct := append(t.keyColumns(x), x.Expressions...), 1.0
	for _, c := range columns {
		distinct *= math.Max(1, c.count(t.Size.Rows))
	}
	distinct = math.Max(1, math.Min(distinct, rows))
	var common []float64
	if len(columns) == 1 && len(x.Columns) == 1 {
		common = columns[0].CommonFreqs
	}
	var bytes, share float64
	for _, f := range common {
		bytes += f * leafBytes(width, f*rows, x.Deduplicated)
		share += f
	}
	rest := math.Max(0, 1-share)
	return bytes + rest*leafBytes(width, rest*rows/math.Max(1, distinct-float64(len(common))), x.Deduplicated)
}

// keyColumns returns the statistics of an index's key columns, without its expressions.
func (t *Table) keyColumns(x *Index) (columns []Column) {
	for _, name := range x.Columns {
		if c := t.Column(name); c != nil && name != "" {
			columns = append(columns, *c)
		}
	}
	return columns
}

// keyWidth is the average size of an index's keys in bytes.
func (t *Table) keyWidth(x *Index) float64 {
	var width float64
	for _, c := range t.keyColumns(x) {
		width += float64(c.Width) * (1 - c.NullFraction)
	}
	for _, c := range x.Expressions {
		width += float64(c.Width)
	}
	return width
}

// Column returns a column's statistics. It uses inherited statistics only if there are no others.
func (t *Table) Column(name string) *Column {
	var found *Column
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Name == name && (found == nil || !c.Inherited) {
			found = c
		}
	}
	return found
}

func (c *Column) count(rows float64) float64 {
	if c.Distinct < 0 {
		return -c.Distinct * rows
	}
	return c.Distinct
}
