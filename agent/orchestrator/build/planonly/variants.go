package planonly

import (
	"fmt"
	"slices"
	"time"

	"foreshadow/sql/statement"
)

const (
	maxStates   = 12 // a column with more values is treated as a key
	maxVariants = 25 // for one statement
)

// variant is a statement with one set of parameter values.
type variant struct {
	index  int // in Outlook.Statements
	values binding
	label  string // describes the values, and must not contain them; empty for the typical ones
	// otherState means that the statement may never use these values, because many queries name a fixed state.
	otherState bool

	now, then statement.Plan
	flipsAt   time.Time
	changed   bool // at any checkpoint so far
	reverted  bool // today's plan has returned, and then is the last other one
}

// alternatives varies one parameter of the typical values at a time: a state takes each of its values, and a key its
// most common value and an ordinary one.
func (p planner) alternatives(text string, typical binding) (all []*variant) {
	s, _ := statement.Parse(text) // it has been planned
	for _, param := range s.Parameters {
		_, column := p.columnOf(s, param)
		isEquality := param.Place == statement.Equal || param.Place == statement.In && param.Element == 0
		if !isEquality || typical[param.Number] == nil || len(column.Common) == 0 {
			continue
		}

		usual, _ := typical[param.Number](column, p.At)
		isState := len(column.Common)+len(column.Histogram) <= maxStates
		add := func(choose choice, kind string) {
			if value, _ := choose(column, p.At); value != usual && len(all) < maxVariants {
				label := fmt.Sprintf(" (for %s of %s)", kind, column.Name)
				all = append(all, &variant{values: typical.with(param.Number, choose), label: label, otherState: isState})
			}
		}

		add(commonValue(0), "the most common value")
		if !isState {
			add(ordinaryKey(column, 0), "an ordinary value")
			continue
		}
		for _, state := range slices.Concat(column.Common[1:], column.Histogram) {
			add(constant(state), "a less common value")
		}
	}
	return all
}

// record notes the plan at the next checkpoint, and reports whether it is the first that differs from today's.
func (v *variant) record(plan statement.Plan) (first bool) {
	differs := difference(v.now, plan) != ""
	first = differs && !v.changed
	v.reverted = v.changed && !differs
	v.changed = v.changed || differs
	if !v.reverted {
		v.then = plan
	}
	return first
}

// summary describes the change of the plan, or else a notable change of its cost.
func (v *variant) summary() string {
	factor := v.then.Cost / max(v.now.Cost, 0.01)
	switch {
	case v.reverted:
		return "temporarily " + difference(v.now, v.then)
	case v.changed:
		return difference(v.now, v.then)
	case factor > notableFactor || factor < 1/notableFactor:
		return fmt.Sprintf("%.3g times the cost", factor)
	}
	return ""
}
