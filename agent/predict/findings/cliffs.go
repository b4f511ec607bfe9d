package findings

import (
	"context"
	"math"
	"slices"
	"time"

	"foreshadow/sql/statement"
)

// Plans is the result of planning the primary's statements on an approved instance. It lacks the rare values that the
// last ANALYZE missed, and does not show whether the application prepares a statement.
type Plans struct {
	Instance string // empty if there is none
	WhatIf   bool   // its row counts override the forecast
	Cliffs   []statement.Cliff
	Err      error
}

// cliff adds the primary's current settings to what an instance has shown.
type cliff struct {
	subject
	Name, Column string  // as SQL
	Target       float64 // the highest statistics target of the table, which determines the size of its sample
	CustomPlans  bool    // they are forced for the database or a role

	Found statement.Cliff `json:"-"`
	Plans Plans           `json:"-"`
}

func checkCliffs(ctx context.Context, f *finder) error {
	if f.Plans.Instance == "" {
		f.list.gaps++ // neither checked nor failed
	}
	for _, found := range f.Plans.Cliffs {
		matches, err := query[cliff](ctx, f.db, script("cliffs"), found.Schema, found.Table, found.Column)
		if err != nil {
			return err
		}
		for _, c := range matches {
			c.Found, c.Plans = found, f.Plans
			c.judge(f)
		}
	}
	return f.Plans.Err
}

func (c *cliff) judge(f *finder) {
	found := &c.Found
	kind, table := string(found.Kind), found.Schema+"."+found.Table
	about := privateSubject(kind, statementObject(table, found.QueryID), Warning, 0)
	if found.Kind == statement.GenericPlan && c.CustomPlans {
		return
	}

	if found.Kind == statement.UnstablePlan {
		const defaultTarget, analyzeGrowth = 100, 1.1
		if found.Chance == 0 { // the column may really be empty
			about.severity = Info
		} else if found.Chance = math.Pow(found.Chance, c.Target/defaultTarget); found.Chance < 0.005 {
			return
		}
		f.dateAs(&about, f.tableGrowth(table, analyzeGrowth))
	}
	if !found.By.IsZero() {
		about.Limit.P10, about.Limit.P50 = found.After, found.After.Add(found.By.Sub(found.After)/2)
		about.Limit.P90 = found.By
		if c.Plans.WhatIf || about.severity == Info { // an assumption must not raise an alarm
			about.severity, about.Limit.P10 = Info, time.Time{}
		}
	}

	// The instance knows more than the counters, unless these gave a warning or an index.
	f.list.Findings = slices.DeleteFunc(f.list.Findings, func(o Finding) bool {
		return o.Kind == kind && o.Object == about.Limit.Object && o.Severity == Info && o.Cleanup == ""
	})
	if !f.list.has(kind, about.Limit.Object) {
		f.add(kind, c, about)
	}
}
