package orchestrator

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/sql/quote"
)

// maskDecisions returns the approved masking decisions of a source.
func (o *Options) maskDecisions(source string) ([]masking.Decision, error) {
	if o.MaskDecisions == nil {
		return nil, nil
	}
	return o.MaskDecisions(source)
}

// maskRequests returns the value of record.MaskRequests for a build that has not checked its masking plan yet.
func (o *Options) maskRequests(source string) (requests []uint64, err error) {
	all, err := o.maskDecisions(source)
	for _, d := range all {
		requests = append(requests, d.Request)
	}
	return slices.Compact(requests), err
}

// MaskWarning says which masking rules an instance and its copies predate, or returns "".
func (o *Orchestrator) MaskWarning(name string) string {
	i, err := o.lookupReady(name)
	if err != nil {
		return ""
	}
	r := o.recordOf(i)
	all, err := o.opts.maskDecisions(r.Config.Source)
	if err != nil {
		return "could not compare the instance with the masking rules: " + err.Error()
	}
	return r.maskWarning(all)
}

// MaskWarnings returns the warnings that a source's instances would have after proposed decisions.
func (o *Orchestrator) MaskWarnings(source string, proposed []masking.Decision) (warnings []string) {
	for _, i := range o.all() {
		r := o.recordOf(i)
		hasRows := r.State == Ready || r.State == Building
		if !i.isListed() || !hasRows || r.Config.Source != source {
			continue
		}
		if warning := r.maskWarning(proposed); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	slices.Sort(warnings)
	return warnings
}

func (r *record) maskWarning(all []masking.Decision) string {
	plan := r.Config.approvedMasking()
	var columns []string
	for _, d := range plan.Unapplied(all) {
		if !slices.Contains(r.MaskRequests, d.Request) { // otherwise the plan has the column under a newer name
			columns = append(columns, d.Name)
		}
	}
	if len(columns) == 0 {
		return ""
	}

	const maxNames = 5
	names := strings.Join(columns[:min(maxNames, len(columns))], ", ")
	if more := len(columns) - maxNames; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	name := quote.IdentIfNeeded(r.Config.Name)
	remedy := "rebuild it with ALTER PREDICTIVE INSTANCE " + name + " REFRESH"
	if plan.Mode == masking.Off || r.Config.Backtest != nil {
		remedy = "remove it with DROP PREDICTIVE INSTANCE " + name
	}
	return fmt.Sprintf("instance %s predates the mask of %s, so it and its copies keep the earlier values; %s",
		name, names, remedy)
}
