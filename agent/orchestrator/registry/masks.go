package registry

import (
	"fmt"
	"slices"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/sql/quote"
)

// MaskDecisions returns the approved masking decisions of a source, oldest first.
type MaskDecisions func(source string) ([]masking.Decision, error)

// MaskRequests returns the value of Record.MaskRequests for a build that has not checked its masking plan yet.
func (g *Registry) MaskRequests(source string) (requests []uint64, err error) {
	all, err := g.maskDecisions(source)
	for _, d := range all {
		requests = append(requests, d.Request)
	}
	return slices.Compact(requests), err
}

// MaskWarning says which masking rules an instance or a copy predates, or returns "".
func (g *Registry) MaskWarning(key string) string {
	i, err := g.Lookup(key)
	if err != nil || i.Record().State != Ready {
		return ""
	}
	r := i.Record()
	all, err := g.maskDecisions(r.Config.Source)
	if err != nil {
		return "could not compare the instance with the masking rules: " + err.Error()
	}

	warning := r.maskWarning(all)
	if warning != "" && r.Copy != nil && g.MaskWarning(r.Copy.Instance) == "" {
		return "the copy predates a masking rule, so it keeps the earlier values; reset or drop it"
	}
	return warning
}

// MaskWarnings returns the warnings that a source's instances would have after proposed decisions.
func (g *Registry) MaskWarnings(source string, proposed []masking.Decision) (warnings []string) {
	for _, i := range g.Entries() {
		r := i.Record()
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

func (r *Record) maskWarning(all []masking.Decision) string {
	approved := r.Config.ApprovedMasking()
	var columns []string
	for _, d := range approved.Unapplied(all) {
		if !slices.Contains(r.MaskRequests, d.Request) { // otherwise the plan has the column under a newer name
			columns = append(columns, d.Name)
		}
	}
	if len(columns) == 0 {
		return ""
	}

	name := quote.IdentIfNeeded(r.Config.Name)
	remedy := "rebuild it with ALTER PREDICTIVE INSTANCE " + name + " REFRESH"
	if approved.Mode == masking.Off || r.Config.Backtest != nil {
		remedy = "remove it with DROP PREDICTIVE INSTANCE " + name
	}
	return fmt.Sprintf("instance %s predates the mask of %s, so it and its copies keep the earlier values; %s",
		name, fidelity.FirstNames(columns), remedy)
}
