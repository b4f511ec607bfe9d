package planonly

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"time"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"
)

// maxParameters limits the search for the values of one statement.
const maxParameters = 24

// A choice derives a parameter's value from its column's statistics at some time, so that "the last week" and "the
// most common value" keep their meaning as the table grows. It returns false if there is no such value.
type choice func(c *Column, at time.Time) (string, bool)

// binding holds choices by parameter number. The other parameters are planned as unknown.
type binding map[int]choice

func (b binding) with(number int, c choice) binding {
	out := binding{}
	maps.Copy(out, b)
	out[number] = c
	return out
}

// planner plans statements with the statistics and the clock of one time.
type planner struct {
	*Trial
	Statistics
	tables tablesByName
	ahead  time.Duration // of the server's clock
}

// errValues replaces the server's error, which may quote a value.
var errValues = errors.New("the server rejected the assumed parameter values")

// plan explains a statement with the values of a binding.
func (p planner) plan(ctx context.Context, text string, b binding) (statement.Plan, error) {
	s, err := statement.ParseAhead(text, p.ahead)
	if err != nil {
		return statement.Plan{}, err
	}

	values, unknown := map[int]string{}, 0
	for _, param := range s.Parameters {
		if choose := b[param.Number]; choose != nil {
			_, column := p.columnOf(s, param)
			if value, ok := choose(column, p.At); ok {
				values[param.Number] = quote.Literal(value)
				continue
			}
		}
		unknown++ // PREPARE allows no gap in the numbers
		values[param.Number] = fmt.Sprintf("$%d", unknown)
	}

	plan, err := p.Explain(ctx, statement.Bind(p.freezeClock(s.SQL), values))
	if err != nil && len(b) > 0 && !p.Tx.Conn().IsClosed() {
		return plan, errValues
	}
	return plan, err
}

// shiftedClock matches the usual clock functions as statement.ParseAhead writes them.
var shiftedClock = regexp.MustCompile(`(?i)\((now\(\)|current_timestamp) \+ '`)

// freezeClock replaces the call in a shifted clock with its result. The planner would otherwise charge each filtered row
// for both the call and the shift, and prefer an index sooner than the primary does.
func (p planner) freezeClock(sql string) string {
	clock := p.At.Add(-p.ahead).Format(time.RFC3339Nano)
	return shiftedClock.ReplaceAllLiteralString(sql, "('"+clock+"'::timestamptz + '")
}

// calibrate chooses values with which the planner expects as many rows as a call returns on the primary. The first
// pass gives each parameter its most likely valid value, and the second keeps another one only if it fits clearly better.
func (p planner) calibrate(ctx context.Context, text string, rows float64) binding {
	s, _ := statement.Parse(text) // an invalid statement has no parameters
	best, misfit, choices := binding{}, 0.0, map[int][]choice{}
	try := func(number int, c choice, below float64) bool {
		plan, err := p.plan(ctx, text, best.with(number, c))
		distance := rowDistance(plan, rows)
		if err != nil || distance >= below {
			return false
		}
		best[number], misfit = c, distance
		return true
	}

	for _, param := range s.Parameters {
		if len(best) < maxParameters || param.Place != statement.In {
			choices[param.Number] = p.choices(s, param, rows)
		}
		for _, c := range choices[param.Number] {
			if try(param.Number, c, math.Inf(1)) {
				break
			}
		}
	}

	const margin = 0.2
	for _, param := range s.Parameters {
		for _, c := range choices[param.Number] {
			if rows > 0 && !s.Aggregate && misfit > margin {
				try(param.Number, c, misfit-margin)
			}
		}
	}
	return best
}

// rowDistance returns the logarithm of the factor by which a plan's estimate differs from the rows of a call.
func rowDistance(plan statement.Plan, rows float64) float64 {
	if plan.Type == "ModifyTable" && len(plan.Plans) > 0 {
		plan = plan.Plans[len(plan.Plans)-1]
	}
	return math.Abs(math.Log((plan.PlanRows + 1) / (rows + 1)))
}

// choices lists the values to try for a parameter, the most likely first.
func (p planner) choices(s statement.Statement, param statement.Parameter, rows float64) (all []choice) {
	table, column := p.columnOf(s, param)
	endsRange := !isLowerBound(param) && slices.ContainsFunc(s.Parameters, func(other statement.Parameter) bool {
		return other.Column == param.Column && slices.Equal(other.Relations, param.Relations) && isLowerBound(other)
	})

	switch {
	case param.Place == statement.Limit && rows > 0 && !s.Aggregate:
		return []choice{constant(fmt.Sprintf("%.0f", math.Ceil(rows)))}
	case param.Place == statement.Limit:
		return []choice{constant("20")}
	case param.Place == statement.Offset:
		return []choice{constant("0")}
	case table == nil || param.List:
		return nil
	case param.Place == statement.Range && scales[column.Type].layout != "":
		return timeChoices(param, endsRange)
	case param.Expression != "" || param.Distance != "":
		return nil
	case param.Place == statement.Range && endsRange:
		return []choice{tail(column, 0, true, false)}
	case param.Place == statement.Range:
		for _, share := range []float64{0.01, 0.0001, 0.001, 0.003, 0.03, 0.1, 0.3, 0.9} {
			all = append(all, tail(column, share, isLowerBound(param), table.unique(column.Name)))
		}
	case param.Place == statement.Equal || param.Place == statement.In:
		all = append(all, ordinaryKey(column, param.Element))
		for _, rank := range []int{mcvLength, 30, 10, 3, 2, 1, 0} {
			all = append(all, commonValue(rank+param.Element))
		}
	}
	return all
}

func isLowerBound(p statement.Parameter) bool { return p.Operator == ">" || p.Operator == ">=" }

func constant(value string) choice {
	return func(*Column, time.Time) (string, bool) { return value, true }
}

// commonValue chooses by frequency. Rank 0 is the most common value.
func commonValue(rank int) choice {
	return func(c *Column, _ time.Time) (string, bool) {
		if len(c.Common) == 0 {
			return "", false
		}
		return c.Common[min(rank, len(c.Common)-1)], true
	}
}

// ordinaryValue chooses a value that is not among the most common ones, if there is one.
func ordinaryValue(offset int) choice {
	return func(c *Column, at time.Time) (string, bool) {
		if n := len(c.Histogram); n > 0 {
			return c.Histogram[(n/2+offset)%n], true
		}
		return commonValue(len(c.Common)/2+offset)(c, at)
	}
}

// ordinaryKey keeps today's ordinary value unless it is a time. A key that moved to another hash partition would look
// like a plan change.
func ordinaryKey(today *Column, offset int) choice {
	choose := ordinaryValue(offset)
	if value, ok := choose(today, time.Time{}); ok && scales[today.Type].layout == "" {
		return constant(value)
	}
	return choose
}

// tail chooses the bound of the highest or lowest share of today's rows. A range of keys keeps its width over time, and
// any other range its share.
func tail(today *Column, share float64, highest, key bool) choice {
	first, last := today.values().bounds()
	return func(c *Column, _ time.Time) (string, bool) {
		values, above := c.values(), share
		if low, high := values.bounds(); key && high > low {
			above *= (last - first) / (high - low)
		}
		if !highest {
			above = 1 - above
		}
		bound, _ := values.youngest(max(above, 1e-9), 1).bounds()
		return scales[c.Type].format(bound), !math.IsInf(bound, 0)
	}
}

// timeChoices lists recent periods. They end at the newest value in the statistics, which lag behind the clock.
func timeChoices(param statement.Parameter, endsRange bool) (all []choice) {
	periods := []float64{7, 1, 30, 1.0 / 24, 90, 365} // in days
	if endsRange {
		periods = []float64{0}
	}
	for _, days := range periods {
		all = append(all, func(c *Column, at time.Time) (string, bool) {
			now := float64(at.Unix())
			start := now - days*86400
			if newest := c.highest(); newest < now && !math.IsInf(newest, 0) {
				start -= now - newest
			}
			if param.Distance != "" {
				return fmt.Sprintf("%.3f days", (now-start)/86400), true
			}
			return scales[c.Type].format(start), true
		})
	}

	if param.Distance != "" { // an operand that is no interval: a number of days, or the application's clock
		all = append(all, constant("7"), func(_ *Column, at time.Time) (string, bool) {
			return at.Format(time.RFC3339), true
		})
	}
	return all
}

func (c *Column) highest() float64 {
	_, high := c.values().bounds()
	return high
}

// columnOf finds the statistics for a parameter. Without any, the table is nil and the column is empty. Autovacuum does
// not analyze partitioned tables, so the partition with the highest values can stand for its parent.
func (s Statistics) columnOf(of statement.Statement, param statement.Parameter) (table *Table, column *Column) {
	named := func(schema, name string) bool {
		return slices.ContainsFunc(param.Relations, func(i int) bool {
			r := of.Relations[i]
			return r.Name == name && (r.Schema == "" || r.Schema == schema)
		})
	}

	column = &Column{}
	for i := range s.Tables {
		t := &s.Tables[i]
		if named(t.Schema, t.Name) || t.Parent != nil && named(t.Parent.Schema, t.Parent.Table) {
			if c := t.Column(param.Column); c != nil && (table == nil || c.highest() > column.highest()) {
				table, column = t, c
			}
		}
	}
	return table, column
}
