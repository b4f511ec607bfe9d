package policy

import (
	"cmp"
	"maps"
	"slices"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
)

// Merge returns the complete policy statement that results from an ALTER. Omitted clauses keep their values, and limits
// that no longer apply are dropped.
func Merge(d Definition, st ast.AlterPolicy) (ast.CreatePolicy, error) {
	out := ast.CreatePolicy{Name: d.Name, When: st.When, Every: st.Every, TimeZone: st.TimeZone,
		Do: st.Do, Action: st.Action, Notice: st.Notice}
	if out.Every != "" {
		out.TimeZone = cmp.Or(st.TimeZone, d.TimeZone)
	}
	if st.When == nil && st.Every == "" {
		out.Every, out.TimeZone = d.Every, d.TimeZone
		if c := d.When; c != nil {
			out.When = &ast.Condition{Kind: c.Kind, Object: c.Object, Measure: c.Measure, Value: c.Value,
				Within: span(c.Within)}
		}
	}
	if st.Do == "" {
		var err error
		out.Do = d.Do
		if out.Action, out.Notice, err = parse.Action(d.Do); err != nil {
			return out, err
		}
	}
	limits := maps.Clone(d.With)
	if out.When == nil {
		delete(limits, "pause")
	}
	if kind, _ := kindOf(out.Action); kind != state.CreateInstance || isSuccessor(out.Action) {
		maps.DeleteFunc(limits, func(name, _ string) bool { return slices.Contains(instanceLimits, name) })
	}
	for _, p := range st.Params {
		limits[p.Name] = p.Value
	}
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		out.Params = append(out.Params, ast.Param{Name: name, Value: limits[name]})
	}
	return out, nil
}
