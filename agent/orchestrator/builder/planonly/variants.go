package planonly

import (
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/sql/statement"
)

const (
	maxStates   = 12 // a column with more values is treated as a key
	maxVariants = 25 // for one statement

	otherGuessLabel = " (for other likely values)"
)

// variant is a statement with one set of parameter values.
type variant struct {
	index  int // in Outlook.Statements
	values binding
	label  string // describes the values, and must not contain them; empty for the typical ones

	weight   float64 // the probability that these are the usual values; 0 for an alternative
	decisive bool    // its change alone dates the statement
	err      error   // why it could not be planned on some day

	now, then statement.Plan
	flipsAt   time.Time
	changed   bool // at any checkpoint so far
	reverted  bool // today's plan has returned, and then is the last other one
}

// variants returns the likeliest guess for a statement, its alternatives, and the other guesses, with today's plans.
func (p planner) variants(ctx context.Context, of Statement, start variant) []*variant {
	s, _ := statement.Parse(of.Text) // it has been planned
	seen := p.newEvidence(s, of, start.now)
	guesses := p.guessValues(ctx, of, start, seen)
	typical := guesses[0]
	all := []*variant{typical}

	for _, v := range p.alternatives(s, typical.values) {
		plan, err := p.plan(ctx, of.Text, v.values)
		if err != nil { // the application cannot be using a value that the statement rejects
			continue
		}
		v.now = plan

		// A few busy keys can hide in a low mean, but a high mean shows that ordinary keys do little of the work.
		isTooSmall := plan.Cost < typical.now.Cost && seen.fit(plan) < minOdds*seen.fit(typical.now)
		v.decisive = v.decisive && !isTooSmall
		all = append(all, v)
	}

	for _, v := range guesses[1:] {
		v.label = otherGuessLabel
		all = append(all, v)
	}
	return all
}

// alternatives varies one parameter of the typical values at a time: a state takes each of its values, and a key its
// most common value and an ordinary one.
func (p planner) alternatives(s statement.Statement, typical binding) (all []*variant) {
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
				all = append(all, &variant{values: typical.with(param.Number, choose), label: label, decisive: !isState})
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
