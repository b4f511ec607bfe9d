package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"

	"github.com/jackc/pgx/v5/pgconn"
)

// mention is one occurrence of a relation in a statement.
type mention struct {
	table   *table // nil if the relation does not exist
	ordinal uint64 // distinguishes mentions of the same table
	origin  *origin
}

// origin is the sample from which parameter rows are drawn. All parameters that are compared with columns of one
// relation come from the same row. Parameters of joined relations come from rows that join, such as an order and its
// customer.
type origin struct {
	members []*mention
	joins   []statement.Join // indexes refer to members
	sample  *sample
	filled  []int // expressions that must not be NULL, which equals nothing
}

// of returns the sample column of an expression over the mention's columns.
func (m *mention) of(expression string) int {
	if len(m.origin.members) > 1 {
		expression = fmt.Sprintf("%d:%s", slices.Index(m.origin.members, m), expression)
	}
	return m.origin.sample.of(expression)
}

// row is a row of a sample, or nil if the sample is empty.
type row [][]byte

func (r row) at(column int) []byte {
	if r == nil {
		return nil
	}
	return r[column]
}

// row picks the row that a call targets. Other values of element pick further rows, for lists.
func (m *mention) row(d draw, element uint64) row {
	first := m.origin.members[0]
	return d.row(m.origin.sample, m.origin.filled, uint64(first.table.oid), first.ordinal, element)
}

// row picks a row of a sample, preferring one without NULL in the filled columns.
func (d draw) row(s *sample, filled []int, of ...uint64) (picked row) {
	for range min(8, len(s.rows)) {
		d = draw(d.number(of...))
		picked = s.rows[uint64(d)%uint64(len(s.rows))]
		if !slices.ContainsFunc(filled, func(i int) bool { return picked[i] == nil }) {
			break
		}
	}
	return picked
}

// isLookup reports whether a parameter searches for single values or parts of them.
func isLookup(p statement.Parameter) bool {
	return p.Place == statement.Equal || p.Place == statement.In || p.Place == statement.Pattern ||
		p.Place == statement.Part && searches(p.Operator)
}

// origins assigns an origin to each mention. Relations are joined only if parameters search in more than one of them.
// For a new statement one suffices, because the join shows which key has the most rows.
func (r *recipe) origins() {
	group := make([]int, len(r.mentions))
	for i := range group {
		group[i] = i
	}

	joins := slices.DeleteFunc(slices.Clone(r.Joins), func(j statement.Join) bool {
		return r.mentions[j.Left].table.column(j.LeftColumn, 0) == nil || r.mentions[j.Right].table.column(j.RightColumn, 0) == nil
	})
	for _, j := range joins {
		from, to := group[j.Right], group[j.Left]
		for i := range group {
			if group[i] == from {
				group[i] = to
			}
		}
	}

	asked := map[int][]*mention{}
	for _, p := range r.Parameters {
		if m, _ := r.find(p); m != nil && isLookup(p) {
			g := group[slices.Index(r.mentions, m)]
			if !slices.Contains(asked[g], m) {
				asked[g] = append(asked[g], m)
			}
		}
	}

	sizes := map[int]int{}
	for _, g := range group {
		sizes[g]++
	}
	isJoined := func(g int) bool { return len(asked[g]) > 1 || r.isNew && len(asked[g]) == 1 && sizes[g] > 1 }

	joined := map[int]*origin{}
	for i, m := range r.mentions {
		switch o := joined[group[i]]; {
		case m.table == nil:
		case !isJoined(group[i]):
			m.origin = &origin{members: []*mention{m}, sample: m.table.sampled(false)}
		case o == nil:
			m.origin = &origin{members: []*mention{m}, sample: &sample{}}
			joined[group[i]] = m.origin
		default:
			o.members = append(o.members, m)
			m.origin = o
		}
	}

	for _, j := range joins {
		if l, m := r.mentions[j.Left], r.mentions[j.Right]; l.origin != nil && l.origin == m.origin {
			j.Left, j.Right = slices.Index(l.origin.members, l), slices.Index(l.origin.members, m)
			l.origin.joins = append(l.origin.joins, j)
		}
	}
	for _, o := range joined {
		r.joined = append(r.joined, o)
	}
}

// read fills the sample of joined relations. If the inner join is empty or exceeds the timeout, it uses an outer join,
// which finds its rows sooner.
func (o *origin) read(ctx context.Context, conn *pgconn.PgConn, timeout time.Duration) {
	query(ctx, conn, fmt.Sprintf("SET statement_timeout = %d", timeout.Milliseconds()))
	o.sample.rows = query(ctx, conn, o.query(" JOIN "))
	if len(o.sample.rows) == 0 {
		query(ctx, conn, fmt.Sprintf("SET statement_timeout = %d", max(timeout, ProbeTimeout).Milliseconds()))
		o.sample.rows = query(ctx, conn, o.query(" LEFT JOIN "))
	}
	query(ctx, conn, "RESET statement_timeout")
}

// query joins a uniform sample of the largest relation, assumed to be the referencing one, to the others.
func (o *origin) query(join string) string {
	largest := 0
	for i, m := range o.members {
		if m.table.rows > o.members[largest].table.rows {
			largest = i
		}
	}

	values, parts := make([]string, len(o.sample.expressions)), make([][]string, len(o.members))
	for i, e := range o.sample.expressions {
		var member int
		before, expression, _ := strings.Cut(e, ":")
		_, _ = fmt.Sscan(before, &member)
		values[i] = fmt.Sprintf("m%d.e%d", member, i)
		parts[member] = append(parts[member], fmt.Sprintf("%s AS e%d", expression, i))
	}
	for i, j := range o.joins {
		parts[j.Left] = append(parts[j.Left], fmt.Sprintf("%s AS j%d", quote.Ident(j.LeftColumn), i))
		parts[j.Right] = append(parts[j.Right], fmt.Sprintf("%s AS j%d", quote.Ident(j.RightColumn), i))
	}

	placed := []int{largest}
	from := o.part(largest, parts, true)
	for len(placed) < len(o.members) {
		next, on := o.next(placed)
		from += join + o.part(next, parts, false) + " ON " + strings.Join(on, " AND ")
		placed = append(placed, next)
	}
	return fmt.Sprintf("SELECT %s FROM %s LIMIT %d", strings.Join(values, ", "), from, sampleRows)
}

func (o *origin) part(member int, parts [][]string, some bool) string {
	from := o.members[member].table.name
	if some {
		from = o.members[member].table.from()
	}
	return fmt.Sprintf("(SELECT %s FROM %s) m%d", strings.Join(parts[member], ", "), from, member)
}

// next returns a member that joins to the placed ones, with its join conditions.
func (o *origin) next(placed []int) (int, []string) {
	for member := range o.members {
		var on []string
		for i, j := range o.joins {
			if j.Left == member && slices.Contains(placed, j.Right) || j.Right == member && slices.Contains(placed, j.Left) {
				on = append(on, fmt.Sprintf("m%d.j%d = m%d.j%d", j.Left, i, j.Right, i))
			}
		}
		if !slices.Contains(placed, member) && len(on) > 0 {
			return member, on
		}
	}
	return 0, nil // unreachable: the joins connect all members
}
