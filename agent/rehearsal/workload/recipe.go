package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"
)

// newRecipe builds the recipe for a statement. oids holds the parameter types that the server inferred.
func (l *load) newRecipe(ctx context.Context, conn *pgconn.PgConn, s statement.Statement, primary Statement,
	oids []uint32) (*recipe, error) {
	r := &recipe{Statement: s, expected: primary.Rows, measured: primary.Measured || primary.Rows > 0,
		isNew: primary.IsNew, now: fmt.Sprintf("(now() + '%d s'::interval)", int64(l.ahead.Seconds()))}
	seen := map[*table]uint64{}
	for _, rel := range s.Relations {
		t := l.tables[relationName(rel)]
		r.mentions = append(r.mentions, &mention{table: t, ordinal: seen[t]})
		seen[t]++
		if t != nil && rel.Written && s.Command == "INSERT" && t.nullAtFirst == nil {
			t.nullAtFirst = primary.NullColumns
		}
	}

	r.origins()
	renewed := r.renewed()
	for i, oid := range oids {
		p := statement.Parameter{Number: i + 1}
		if at := slices.IndexFunc(s.Parameters, func(p statement.Parameter) bool { return p.Number == i+1 }); at >= 0 {
			p = s.Parameters[at]
		}
		if p.Example == statement.RequiredSetting {
			p.Example = cmp.Or(soleCustomSetting(l.o.Settings), p.Example)
		}
		typ, err := l.typeOf(ctx, conn, oid)
		if err != nil {
			return nil, err
		}

		sources := r.sources(ctx, conn, p, typ, renewed, l.moment)
		if state := l.writtenState(ctx, r, p); state != nil && len(sources) > 0 {
			sources = slices.Insert(sources, 0, state)
		}
		if value, ok := primary.Constants[p.Number]; ok && (len(sources) == 0 || r.keepsConstant(ctx, conn, p)) {
			if p.List && !strings.HasPrefix(value, "{") { // IN with one element has become = ANY
				value = quote.Array([]string{value})
			}
			sources = constants(value)
		}
		r.choices = append(r.choices, r.complete(p, typ, sources))
	}
	return r, nil
}

// complete adds constants to the sources of a parameter in a condition, as further choices and as fallbacks. The other
// sources of a stored value are used only if calls fail.
func (r *recipe) complete(p statement.Parameter, typ *paramType, sources []source) []source {
	stored := isStored(p)
	if stored {
		r.stored = append(r.stored, p.Number-1)
	}
	switch {
	case len(sources) == 0:
		r.guessed = append(r.guessed, p.Number)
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

func isStored(p statement.Parameter) bool {
	return p.Place == statement.Insert || p.Place == statement.Set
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
	case r.isNew && m != nil && m.table.isEmpty && isStored(p): // no row can give a value
		return nil
	case p.Place == statement.Insert && m != nil && p.Distance == "":
		sources := []source{r.inserted(m, c, p, renewed, moment)}
		if renewed[c] {
			r.fresh = append(r.fresh, p.Number-1)
		}
		if renewed[c] && c.isInstant() { // a new time may have no partition
			sources = append(sources, r.inserted(m, c, p, nil, moment))
		}
		return sources
	case r.Upsert && p.Place == statement.Set && m != nil && isPlainValue(p) && (len(c.unique) > 0 || c.isInstant()):
		return []source{r.inserted(m, c, p, nil, moment)} // that of the conflicting row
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
		return r.assigned(m, c, p, expression)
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
