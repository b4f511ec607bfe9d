package seed

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// copies generates the SQL for a table's new rows.
type copies struct {
	t        *table
	active   []*foreignKey // references that point to new parents
	horizon  time.Time
	dated    bool // the rows get new times instead of their donors' times
	censored bool // events after the horizon are omitted or moved before it
	secured  bool // row security is in use, and policies often treat NULL as visible to all
}

func (r copies) value(c *column) string {
	t, own := r.t, "d."+c.ident()
	switch {
	case t.reference(c.name) != nil:
		return r.newParent(c)
	case t.slugs[c.name] != nil:
		return r.newURL(c)
	case t.fresh[c.name] != nil:
		return t.fresh[c.name].value(own, `d."fs$j"`)
	case t.spans[c.name] != nil:
		return t.spans[c.name].value(t, c)
	case t.paths[c.name] != path{}:
		return r.movedPath(c)
	case len(t.members[c.name]) > 0:
		return r.movedMembers(c)
	case c.part != nil:
		return c.partOf("d", r.value(c.part.source))
	case r.dated && !c.pinned && (t.time != nil || t.dated) && (timed(c) || c.ticks > 0):
		return r.newTime(c)
	}
	return own
}

// newParent returns SQL for a foreign key column. The row refers to a copy of the donor's parent if there is one, and
// otherwise to that parent itself.
func (r copies) newParent(c *column) string {
	own := "d." + c.ident()
	var cases strings.Builder
	for i, f := range r.active {
		n := slices.Index(f.columns, c.name)
		if n < 0 {
			continue
		}
		if number := fmt.Sprintf(`d."fs$p%d"`, i); f.parent.staged && f.parent != r.t {
			fmt.Fprintf(&cases, ` WHEN x%d."fs$j" IS NOT NULL THEN x%[1]d.%s::%s`, i, quote.Ident(f.refColumns[n]), c.typeName)
		} else {
			fmt.Fprintf(&cases, " WHEN %s IS NOT NULL THEN (%s)::%s", number,
				f.parent.fresh[f.refColumns[n]].value(own, number), c.typeName)
		}
		if r.usesHeirs() && f == r.t.subject.foreignKey {
			fmt.Fprintf(&cases, " WHEN heir.key IS NOT NULL THEN heir.key::%s", c.typeName)
		}
		// The reference was set later, like a question's accepted answer, and its target has no copy.
		if r.censored && !r.secured && r.t.dated && f.parent.dated && !c.notNull && len(f.columns) == 1 {
			fmt.Fprintf(&cases, ` WHEN d."fs$later%d" THEN NULL`, i)
		}
	}

	if cases.Len() == 0 {
		return own
	}
	return "CASE" + cases.String() + " ELSE " + own + " END"
}

func (r copies) usesHeirs() bool {
	return r.t.followsHeirs() && slices.Contains(r.active, r.t.subject.foreignKey)
}

// newTime returns SQL for a time in a new row. All times of a row are shifted by the same amount.
func (r copies) newTime(c *column) string {
	t, own, distance := r.t, "d."+c.ident(), `d."fs$shift"`
	if t.staggered {
		distance = `(d."fs$shift" + d."fs$u" * interval '1 microsecond')`
	}
	moved, moves := fmt.Sprintf("(%s + %s)::%s", own, distance, c.typeName), "isfinite("+own+")"
	switch {
	case c.ticks > 0: // values up to 0 mean never
		moved = fmt.Sprintf("(%s + extract(epoch FROM %s) * %d)::%s", own, distance, c.ticks, c.typeName)
		moves = own + " > 0"
	case c.base == types.Date && c != t.time: // shift a due date, but not a birthday
		moves = fmt.Sprintf(`%s BETWEEN d."fs$at" - %s - interval '400 days' AND d."fs$at" - %[2]s + interval '400 days'`,
			own, distance)
	}
	if c != t.time { // the creation time may have to be unique
		moves += " AND " + c.isRealTime(own)
	}

	if limit := c.fromTimestamp(timestamp(r.horizon)); r.censored && c != t.time && c.lastModified {
		moved = fmt.Sprintf("CASE WHEN %s > %s THEN %s ELSE %[1]s END", moved, limit, c.fromTimestamp(`d."fs$at"`))
	} else if r.censored && c != t.time && c.past {
		moved = fmt.Sprintf("least(%s, %s)", moved, limit)
	}
	return fmt.Sprintf("CASE WHEN %s THEN %s ELSE %s END", moves, moved, own)
}

// from returns the FROM item d of the new rows, ordered by row number. It has the columns of the donors query, the copy
// number fs$u (from 0), the row number fs$j, and for each reference i the number fs$p<i> of the new parent, or NULL.
//
// A row's other references follow the copy of its closest parent, so that a comment and its post get the same copy of
// their project. OFFSET 0 keeps the planner from evaluating an expression again for each column that uses it.
func (r copies) from() string {
	var closest []string
	var numbers, stages strings.Builder
	for i, f := range r.active {
		if copies := fmt.Sprintf(`d."fs$u" %% nullif(d."fs$copies%d", 0)`, i); f.parent == r.t {
			closest = slices.Insert(closest, 0, copies)
		} else if slices.Contains(r.t.owners, f) {
			closest = append(closest, copies)
		}
	}
	lead := "coalesce(" + strings.Join(append(closest, `d."fs$u"`), ", ") + ")"
	for i, f := range r.active {
		fmt.Fprintf(&numbers, `, d."fs$before%d" + 1 + %s %% nullif(d."fs$copies%[1]d", 0) AS "fs$p%[1]d"`, i, lead)
		if f.parent.staged && f.parent != r.t {
			fmt.Fprintf(&stages, ` LEFT JOIN %s x%d ON x%[2]d."fs$j" = d."fs$p%[2]d"`, f.parent.stageName, i)
			for _, name := range f.shared {
				fmt.Fprintf(&stages, " AND x%d.%s = d.%s", i, quote.Ident(f.refColumns[slices.Index(f.columns,
					name)]), quote.Ident(name))
			}
		}
	}
	if r.usesHeirs() {
		stages.WriteString(r.t.subject.joinHeir("d", `d."fs$shift"`, `d."fs$u" % d."fs$heirs"`))
	}

	order := ""
	if r.t.staggered { // store the rows in time order
		order = ` ORDER BY d."fs$at", d."fs$u", d."fs$j"`
	} else if stages.Len() > 0 && !r.t.staged { // a hash join that exceeds work_mem returns its rows batch by batch
		order = ` ORDER BY d."fs$j"`
	}
	return fmt.Sprintf(`(SELECT d.*, d."fs$before" + 1 + d."fs$u" AS "fs$j"%s
		FROM (SELECT d.*, generate_series(0, d."fs$copies" - 1) AS "fs$u" FROM (%s) d) d OFFSET 0) d%s%s`,
		numbers.String(), r.donors(), stages.String(), order)
}

// donors returns a query for the rows that get copies, with the columns of their plan and their parents' plans.
func (r copies) donors() string {
	t := r.t
	var columns, joins strings.Builder
	for i, f := range r.active {
		plan := fmt.Sprintf("p%d", i)
		fmt.Fprintf(&columns, `, %s.copies AS "fs$copies%d", %[1]s.before AS "fs$before%[2]d",
			%[1]s.copies = 0 AND %[1]s.at > p.at AS "fs$later%[2]d"`, plan, i)
		fmt.Fprintf(&joins, " LEFT JOIN %s %s ON %s", f.parent.planName, plan, f.inPlan(plan))
		if t.dated && f.parent.dated {
			fmt.Fprintf(&joins, " AND %s.shift = p.shift", plan)
			continue
		}
		fmt.Fprintf(&joins, " AND %s.period = %d", plan, f.parent.periods)
		if f.parent != t && t.time != nil && f.parent.time != nil && !t.moved { // a row must not precede its parent
			fmt.Fprintf(&joins, " AND %s.at <= p.at", plan)
		}
	}
	if r.usesHeirs() {
		columns.WriteString(`, heir.heirs AS "fs$heirs"`)
		joins.WriteString(t.subject.joinHeir("t", "p.shift", "0"))
	}

	shift := "p.shift"
	if t.time != nil && t.shifts == nil {
		shift = fmt.Sprintf("CASE WHEN isfinite(%s) THEN p.at - %[1]s ELSE p.shift END", t.time.at("t"))
	}
	return fmt.Sprintf(`SELECT t.*, p.period AS "fs$period", %s AS "fs$shift", p.at AS "fs$at", p.copies AS "fs$copies",
		p.before AS "fs$before"%s FROM %s t JOIN %s p ON %s AND p.copies > 0%s ORDER BY p.r OFFSET 0`,
		shift, columns.String(), t.from(), t.planName, isDonor("p"), joins.String())
}
