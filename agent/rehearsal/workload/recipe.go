package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"
)

// newRecipe builds the recipe for a statement. oids holds the parameter types that the server inferred.
func (l *load) newRecipe(ctx context.Context, conn *pgconn.PgConn, s statement.Statement, primary Statement,
	oids []uint32) (*recipe, error) {
	r := &recipe{Statement: s, expected: primary.Rows, measured: primary.Measured || primary.Rows > 0,
		now: fmt.Sprintf("(now() + '%d s'::interval)", int64(l.ahead.Seconds()))}
	seen := map[*table]uint64{}
	for _, rel := range s.Relations {
		t := l.tables[relationName(rel)]
		r.mentions = append(r.mentions, &mention{table: t, ordinal: seen[t]})
		seen[t]++
	}

	r.origins()
	renewed := r.renewed()
	for i, oid := range oids {
		p := statement.Parameter{Number: i + 1}
		if at := slices.IndexFunc(s.Parameters, func(p statement.Parameter) bool { return p.Number == i+1 }); at >= 0 {
			p = s.Parameters[at]
		}
		typ, err := l.typeOf(ctx, conn, oid)
		if err != nil {
			return nil, err
		}
		r.choices = append(r.choices, r.complete(p, typ, r.sources(ctx, conn, p, typ, renewed, l.moment)))
	}
	return r, nil
}

// complete adds constants to the sources of a parameter in a condition, as further choices and as fallbacks. A stored
// value has only one source, so that calibration never changes what is written.
func (r *recipe) complete(p statement.Parameter, typ *paramType, sources []source) []source {
	stored := p.Place == statement.Insert || p.Place == statement.Set
	switch {
	case len(sources) == 0:
		r.guessed = append(r.guessed, p.Number)
		if stored {
			return typ.constants[:1]
		}
	case stored || slices.Contains([]statement.Place{statement.Limit, statement.Offset, statement.Field,
		statement.Wildcard, statement.Option}, p.Place):
		return sources
	}
	for i, s := range sources {
		sources[i] = first(s, typ.constants[0])
	}
	if p.Optional {
		sources = append(sources, typ.constants[0], null)
	}
	return append(sources, typ.constants...)
}

// find returns the relation and column of a parameter. For an unqualified name, the first relation with that column is
// correct, because the server would have rejected an ambiguous name.
func (r *recipe) find(p statement.Parameter) (*mention, *column) {
	for _, i := range p.Relations {
		if m := r.mentions[i]; m.table != nil {
			if c := m.table.column(p.Column, p.Ordinal); c != nil {
				return m, c
			}
		}
	}
	return nil, nil
}

// sources lists the sources of a parameter's values, most likely first. It is empty if nothing is known.
func (r *recipe) sources(ctx context.Context, conn *pgconn.PgConn, p statement.Parameter, typ *paramType,
	renewed map[*column]bool, moment int64) []source {
	switch p.Place {
	case statement.Limit:
		return constants(strconv.Itoa(r.limit()), strconv.Itoa(2*r.limit()), strconv.Itoa(10*r.limit()))
	case statement.Offset:
		return []source{r.page, always("0")}
	case statement.Field:
		return constants("day", "hour", "month")
	case statement.Option:
		return constants(p.Example)
	case statement.Wildcard:
		return constants("%", "")
	}

	m, c := r.find(p)
	switch {
	case p.Place == statement.Insert && m != nil && p.Distance == "":
		return []source{r.inserted(m, c, p, renewed, moment)}
	case typ.name == "regconfig":
		return r.languages(ctx, conn)
	case m == nil:
		return nil
	case p.Distance != "":
		return r.distance(m, c, p, typ)
	case p.Place == statement.Part,
		document(c.definition) && !document(typ.name) && p.Expression == "" && p.Place != statement.Set:
		return r.parts(m, c, p, typ)
	}

	name := typ.name
	if p.List {
		name = typ.element
	}

	expression := cmp.Or(p.Expression, quote.Ident(c.name))
	if expression != quote.Ident(c.name) || name != unsized(c.definition) {
		expression = "(" + expression + ")::" + name
		// The cast must succeed for all rows: not every text is a valid number.
		if !m.table.canEvaluate(ctx, conn, expression) {
			return nil
		}
	}
	return r.compared(m, c, p, typ, expression)
}

// compared lists the sources of a parameter that is compared with an expression over a column, or stored in the column.
func (r *recipe) compared(m *mention, c *column, p statement.Parameter, typ *paramType, expression string) []source {
	switch {
	case p.Negated && (p.Place == statement.Equal || p.Place == statement.In):
		p.Element = 0
		value := different(r.fromRow(m, p, expression), m.anyRow(p, expression), typ.constants)
		if p.List {
			return []source{asArray(value)}
		}
		return []source{value}
	case p.List:
		return []source{r.list(m, expression, r.expected), r.list(m, expression, 1), r.list(m, expression, anyNumber)}
	case p.Place == statement.Range:
		return append(r.ranges(m, c.name, expression, expression, r.span(p)), r.fromRow(m, p, expression))
	case p.Place == statement.Set:
		if len(c.unique) == 0 {
			p.Element = unrelatedRow // use another row's value
		}
		return []source{r.fromRow(m, p, expression)}
	}

	other := m.anyRow(p, expression)
	own := first(r.fromRow(m, p, expression), other)
	switch {
	case p.Place == statement.Pattern && p.Negated:
		return patterns(p.Operator, other)
	case p.Place == statement.Pattern:
		return patterns(p.Operator, own)
	}
	return []source{own, other}
}

// unsized returns a column's type name without its length, in the form that typeSQL returns.
func unsized(definition string) string {
	switch name, _, _ := strings.Cut(definition, "("); name {
	case "character":
		return "bpchar"
	case "bit":
		return `"bit"`
	default:
		return name
	}
}

func (r *recipe) limit() int {
	if r.measured {
		return max(1, int(r.expected+0.99))
	}
	return 20
}

// page draws an OFFSET. Most calls read the first page.
func (r *recipe) page(d draw) []byte {
	page := int(8 * d.share(unrelatedRow) * d.share(unrelatedRow, 1) * d.share(unrelatedRow, 2))
	return strconv.AppendInt(nil, int64(page*r.limit()), 10)
}

// span examines the other conditions on the relation of a range parameter.
func (r *recipe) span(p statement.Parameter) span {
	s := span{lower: strings.HasPrefix(p.Operator, ">")}
	own, _ := r.find(p)
	for _, q := range r.Parameters {
		m, c := r.find(q)
		switch {
		case m == nil || m != own:
		case q.Place == statement.Range && q.Column == p.Column && strings.HasPrefix(q.Operator, ">") != s.lower:
			s.both = true
		case q.Place == statement.Equal && q.Operator == "=" && c.leading:
			s.keyed = true
		}
	}
	return s
}

// distance lists the sources of an offset. For times it is the distance between now and recent rows.
func (r *recipe) distance(m *mention, c *column, p statement.Parameter, typ *paramType) []source {
	if p.Place != statement.Range || c.category != "D" {
		if typ.category == "N" {
			return constants("1")
		}
		return nil
	}
	from, to := r.now, quote.Ident(c.name)
	if p.Distance == "+" {
		from, to = to, from
	}
	switch typ.name {
	case "interval":
		return r.ranges(m, c.name, from+" - "+to, quote.Ident(c.name), r.span(p))
	case "integer", "bigint":
		return r.ranges(m, c.name, from+"::date - "+to+"::date", quote.Ident(c.name), r.span(p))
	case "double precision":
		return constants("1")
	}
	return nil
}

// inserted returns the source of a value in a new row. The value is copied from a recent row, so that foreign key,
// CHECK and NOT NULL constraints hold, except in a key column that needs a new value.
func (r *recipe) inserted(m *mention, c *column, p statement.Parameter, renewed map[*column]bool, moment int64) source {
	s := m.table.sampled(true)
	i := s.of(quote.Ident(c.name))
	element := uint64(p.Element)
	if c.reference && len(c.unique) > 0 {
		element += uint64(i) << 20 // draw references independently, to get new combinations
	}

	donor := func(d draw) []byte { return d.row(s, nil, uint64(m.table.oid), m.ordinal, element).at(i) }
	value := source(donor)
	if renewed[c] {
		value = unusedValues(c, donor, moment)
	}
	if p.List {
		return asArray(value)
	}

	if r.Upsert && renewed[c] { // half of the calls hit an existing row
		return func(d draw) []byte {
			if old := donor(d); old != nil && d.number(unrelatedRow)%2 == 0 {
				return old
			}
			return value(d)
		}
	}
	return value
}

// renewed chooses one column per unique key to receive new values. It chooses none if the statement leaves a column of
// the key to its default.
func (r *recipe) renewed() map[*column]bool {
	given := map[string][]*column{}
	for _, p := range r.Parameters {
		if _, c := r.find(p); c != nil && p.Place == statement.Insert && p.Distance == "" {
			for _, index := range c.unique {
				if !slices.Contains(given[index], c) {
					given[index] = append(given[index], c)
				}
			}
		}
	}

	out := map[*column]bool{}
	for _, m := range r.mentions {
		if m.table == nil {
			continue
		}
		for index, columns := range given {
			key := slices.DeleteFunc(slices.Clone(m.table.columns), func(c *column) bool { return !slices.Contains(c.unique, index) })
			choice := slices.MaxFunc(columns, func(a, b *column) int { return a.renewable() - b.renewable() })
			if len(key) == len(columns) && choice.renewable() > 0 {
				out[choice] = true
			}
		}
	}
	return out
}

// renewable ranks how suitable a column is for new values; 0 means unsuitable.
func (c *column) renewable() int {
	switch {
	case c.reference:
		return 0
	case c.typ == pgtype.UUIDOID:
		return 3
	case c.category == "N":
		return 2
	case c.category == "S":
		return 1
	}
	return 0
}
